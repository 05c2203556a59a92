package cli

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// misplaced are secrets in a setting that wants a path, or a value of another form.
var misplaced = []string{
	"sk_live_hush", "/hush+hush/hush==", "-----BEGIN PRIVATE KEY-----\nhush\n-----END PRIVATE KEY-----",
	"https://ann:hush%@[shop/?token=hush", strings.Repeat("hush", 2000),
}

func requireNoSecret(t *testing.T, text, setting string) {
	t.Helper()
	require.Contains(t, text, setting)
	require.NotContains(t, text, "hush", setting)
}

// This test is not parallel, because it sets environment variables.
func TestNoErrorPrintsASecretFlag(t *testing.T) {
	everyFlag(newRoot(), func(cmd *cobra.Command, flag *pflag.Flag) {
		if flag.Annotations[secretFlag] == nil {
			return
		}
		name := variable(flag) + "_FILE"
		for _, value := range misplaced {
			t.Setenv(name, value)
			err := fromEnvironment(cmd)
			require.Error(t, err, name)
			requireNoSecret(t, err.Error(), name)
		}
		t.Setenv(name, "")
	})
	closed := "postgres://" + freeport.Closed() + "/shop"
	for _, value := range misplaced {
		for says, args := range map[string][]string{
			"--database-url":         {"keys", "list", "--database-url", value},
			"--console-database-url": {"serve", "--database-url", closed, "--console-database-url", value},
			"--outbox-url":           {"serve", "--database-url", closed, "--outbox-url", value},
			"--outbox-secret": {
				"serve", "--database-url", closed, "--outbox-url", "http://" + freeport.Closed(), "--outbox-secret", value,
			},
			"--url":                              {"verify", "stripe", "--url", value},
			"PAYONCE_CONSOLE_PASSWORD_FILE":      {"console", "--console-password-file", value},
			"PAYONCE_CONSOLE_READ_PASSWORD_FILE": {"console", "--console-read-password-file", value},
		} {
			text, code := command(t, "", args...)
			require.Equal(t, exitFailed, code)
			requireNoSecret(t, text, says)
		}
		s := settings{listen: "127.0.0.1:0", tlsCert: "secrets_test.go", tlsKey: value}
		_, err := s.openListener(t.Context(), slog.New(slog.DiscardHandler))
		requireNoSecret(t, err.Error(), "--tls-key")
	}
	text, _ := command(t, "", "serve", "--merchants", "merchants: {tea: {providers: {stripe: {secret_key: hush}}}}")
	requireNoSecret(t, text, "--merchants")
}

func TestNoErrorPrintsAProvidersSecret(t *testing.T) {
	t.Parallel()
	valid := psptest.Keys(t).Environment("http://"+freeport.Closed(), "https://pay.example")
	for _, provider := range providers.All() {
		for _, setting := range provider.Settings {
			if !setting.Secret {
				continue
			}
			name := providers.Variable(provider.Name, setting.Key)
			for _, value := range misplaced {
				for _, wrong := range []string{name, name + "_FILE"} {
					_, err := providers.Configured(func(variable string) string {
						if variable == name || variable == name+"_FILE" {
							return map[string]string{wrong: value}[variable]
						}
						return valid[variable]
					}, nil)
					if err != nil {
						require.NotContains(t, err.Error(), "hush", wrong)
					}
				}
			}
		}
	}
}

func TestNoCommandPrintsAMalformedDatabaseURL(t *testing.T) {
	t.Parallel()
	closed := freeport.Closed()
	for _, url := range []string{
		"postgres://ann:hush/hush@" + closed + "/shop", "postgres://ann:hush%hush@" + closed + "/shop",
		"postgres://" + closed + "/hush@db/shop", "postgres://" + closed + "/shop?password=a&hush",
		"host=127.0.0.1 password=hush hush", "host=127.0.0.1 password='hush hush",
	} {
		for _, line := range []string{
			"migrate", "doctor", "console", "keys list", "orders list", "stock list", "recover", "apikey list",
			"proxy " + proxyRoutes + " --upstream http://" + closed,
		} {
			text, code := command(t, "", append(strings.Fields(line), "--database-url", url)...)
			require.Equal(t, exitFailed, code, text)
			requireNoSecret(t, text, "password")
		}
	}
}
