package cli

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSettingsAreReadAsTyped(t *testing.T) {
	serve, _, err := newRoot().Find([]string{"serve"})
	require.NoError(t, err)
	t.Setenv("PAYONCE_KEY_TTL", "7d\n")
	t.Setenv("PAYONCE_LISTEN", "127.0.0.1:81\r\n")
	t.Setenv("PAYONCE_AUTO_MIGRATE", "true\n")
	t.Setenv("PAYONCE_OUTBOX_SECRET", "whsec_a\n")
	require.NoError(t, fromEnvironment(serve))
	for name, want := range map[string]string{
		"key-ttl": "168h0m0s", "listen": "127.0.0.1:81", "auto-migrate": "true", "outbox-secret": "whsec_a",
	} {
		require.Equal(t, want, serve.Flag(name).Value.String())
	}
	for name, want := range map[string]string{
		"lease": "such as 10s", "max-connections": "must be an integer", "auto-migrate": "true or false",
	} {
		err := serve.Flags().Set(name, "1.5")
		require.ErrorContains(t, err, "--"+name)
		require.ErrorContains(t, err, want)
	}
}
