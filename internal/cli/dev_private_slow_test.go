//go:build slow

package cli

import (
	"context"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
)

// welcomeWriter reports that payonce dev is ready when it prints its welcome text.
type welcomeWriter func(_, text string) error

func (w welcomeWriter) Write(text []byte) (int, error) { return len(text), w("", string(text)) }

func TestDevWorksTheSameTheSecondTime(t *testing.T) {
	t.Parallel()
	folder, err := os.MkdirTemp("", "payonce's $dev")
	require.NoError(t, err)
	t.Cleanup(func() { _ = os.RemoveAll(folder) })
	require.NoError(t, os.Chmod(folder, 0o755)) // under root, PostgreSQL runs as another user
	for round, flag := range []string{"--fresh", "--fresh", "--fresh=false"} {
		text, stop, err := runUntilStopped(t, func(ctx context.Context, ready func(_, _ string) error) error {
			root := newRoot() //nolint:contextcheck // the command gets its context when it runs
			root.SetOut(welcomeWriter(ready))
			root.SetArgs([]string{"dev", flag, "--data-dir", folder, "--listen=127.0.0.1:0", "--sim-listen=127.0.0.1:0"})
			return root.ExecuteContext(ctx)
		})
		require.NoError(t, err)
		printed := regexp.MustCompile(`(?s)API (\S+), PSP simulator (\S+)\..*\n(export .+?)\n`).FindStringSubmatch(text)
		require.NotNil(t, printed, text)
		appURL, err := exec.CommandContext(t.Context(), "sh", "-ec", printed[3]+`; printf %s "$DATABASE_URL"`).Output()
		require.NoError(t, err)
		config, err := pgx.ParseConfig(string(appURL))
		require.NoError(t, err)
		require.NotContains(t, text, config.Password)
		api := apiclient.Client{URL: printed[1], APIKey: "sk_dev_payonce"}
		require.Equal(t, http.StatusCreated, api.Post(t.Context(), "/v1/charges", "k", cardCharge("order1")).Status)
		if flag == "--fresh" {
			ledger := apiclient.Client{URL: printed[2]}.Send(t.Context(), http.MethodGet, "/ledger", "", "")
			require.Contains(t, ledger.Body, `"kind":"charge"`)
			require.NotContains(t, text, earlierOrders)
		} else {
			require.Contains(t, text, earlierOrders)
		}
		require.NoError(t, withConnection(t.Context(), string(appURL), func(conn *pgx.Conn) error {
			const kept = `SELECT count(*)::text FROM pg_database WHERE datname LIKE 'payonce\_%'`
			require.Equal(t, []string{"0", "1", "1"}[round], one(t, conn, kept))
			return nil
		}))
		require.NoError(t, stop())
	}
}
