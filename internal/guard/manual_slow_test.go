//go:build slow

package guard_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestManualsTransactionStoresItsResponse(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/reference/sql-calls.md")
	require.NoError(t, err)
	_, rest, _ := strings.Cut(string(page), "<!-- own transaction -->\n```sql\n")
	script, _, _ := strings.Cut(rest, "```")
	file, db := filepath.Join(t.TempDir(), "manual.sql"), pgtest.New(t)
	require.NoError(t, os.WriteFile(file, []byte(script), 0o600))
	for _, want := range []string{"completed\n", "replay 201\n"} {
		output, err := exec.CommandContext(t.Context(), "psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-d", db.URL, "-f", file).CombinedOutput()
		require.NoError(t, err, "%s", output)
		require.Equal(t, want, string(output))
	}
	require.Equal(t, []string{"the response"}, rows(t, db.Conn(t), "SELECT encode(response_body, 'escape') FROM guard.idempotency_keys"))
}

func TestManualsChargeIsReplayed(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/sql.md")
	require.NoError(t, err)
	_, rest, _ := strings.Cut(string(page), "<!-- charge -->\n```sql\n")
	script, _, _ := strings.Cut(rest, "```")
	command := exec.CommandContext(t.Context(), "psql", "-Xq", "-v", "ON_ERROR_STOP=1", "-d", pgtest.New(t).AppURL)
	command.Stdin = strings.NewReader(script + script)
	output, err := command.CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.Regexp(t, `^Charge .* [0-9a-f-]{36}\n201 .*"paid": true}\n201 .*Replayed.*"paid": true}\n$`, string(output))
}
