//go:build slow

package cli

import (
	"net"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// If the port is in use, the error names both the flag and the environment variable for the address. A user who starts
// payonce with `make run` passes no flags, and so needs the variable.
func TestAddressInUseNamesTheSetting(t *testing.T) {
	t.Parallel()
	taken, err := (&net.ListenConfig{}).Listen(t.Context(), "tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = taken.Close() })
	db := pgtest.New(t)
	for flag, args := range map[string][]string{
		"listen":     {"--sim-listen", "127.0.0.1:0", "--listen", taken.Addr().String()},
		"sim-listen": {"--sim-listen", taken.Addr().String()},
	} {
		text, code := command(t, "", append([]string{"dev", "--data-dir", t.TempDir(), "--database-url", db.URL}, args...)...)
		require.Equal(t, exitFailed, code)
		require.Contains(t, text, ": listen tcp "+taken.Addr().String()+": bind: address already in use")
		require.Contains(t, text, "(choose another address with --"+flag+" or PAYONCE_")
	}
}
