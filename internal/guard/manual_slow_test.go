//go:build slow

package guard_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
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

// The session that opens sql/README.md must be what psql prints, and its columns must exist.
func TestManualsSessionRunsAsPrinted(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../sql/README.md")
	require.NoError(t, err)
	readBlock := func(name string) string {
		_, rest, found := strings.Cut(string(page), "<!-- "+name+" -->\n```text\n")
		require.True(t, found, name)
		block, _, _ := strings.Cut(rest, "```")
		return block
	}
	session, typed := readBlock("session"), regexp.MustCompile(`(?m)^[=-]> (.*\n)`)
	var input strings.Builder
	for _, line := range typed.FindAllStringSubmatch(session, -1) {
		input.WriteString(line[1])
	}
	db := pgtest.New(t)
	command := exec.CommandContext(t.Context(), "psql", "-XqAt", "--echo-all", "-v", "ON_ERROR_STOP=1", "-d", db.URL)
	command.Stdin = strings.NewReader(input.String())
	output, err := command.CombinedOutput()
	require.NoError(t, err, "%s", output)
	require.Equal(t, typed.ReplaceAllString(session, "$1"), string(output))

	for line := range strings.Lines(readBlock("columns")) {
		columns, _, _ := strings.Cut(line, "  ")
		_, err := db.Conn(t).Exec(t.Context(), "SELECT "+columns+" FROM guard.idempotency_keys")
		require.NoError(t, err)
	}
}
