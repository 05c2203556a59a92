//go:build slow

package checkouts

import (
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const root, testdata = "../../..", "tests/packages/checkouts/testdata/"

func readFile(t *testing.T, path string) string {
	content, err := os.ReadFile(filepath.Join(root, path))
	require.NoError(t, err)
	return string(content)
}

// run runs a command in the repository's root, and returns its output.
func run(t *testing.T, command ...string) string {
	output, err := process.Run(t.Context(), root, command...)
	require.NoError(t, err)
	return output
}

// listBlocks returns a page's code blocks in one language. With a label, it returns only those after that comment.
func listBlocks(t *testing.T, page, label, language string) (blocks []string) {
	if label != "" {
		label = "<!-- " + regexp.QuoteMeta(label) + " -->\n"
	}
	for _, block := range regexp.MustCompile("(?s)"+label+"```"+language+"\n(.*?)```").FindAllStringSubmatch(page, -1) {
		blocks = append(blocks, block[1])
	}
	require.NotEmpty(t, blocks, label+language)
	return blocks
}

func joinBlocks(t *testing.T, page, label, language string) string {
	return strings.Join(listBlocks(t, page, label, language), "\n")
}

func writeFiles(t *testing.T, files map[string]string) (folder string) {
	folder = t.TempDir()
	for name, content := range files {
		require.NoError(t, os.WriteFile(filepath.Join(folder, name), []byte(content), 0o600))
	}
	return folder
}

// findPython returns the command that starts Python with this repository's package, and with the libraries that a
// script installs.
func findPython(t *testing.T, installer string) []string {
	libraries := run(t, installer)
	clients, err := filepath.Abs(root + "/clients/python")
	require.NoError(t, err)
	return []string{"env", "PYTHONPATH=" + clients + ":" + libraries, filepath.Join(libraries, "../bin/python")}
}

// database has the guard's SQL, and an application's tables.
type database struct {
	url  string
	conn *pgx.Conn
}

func newDatabase(t *testing.T, tables string) database {
	db := pgtest.Empty(t)
	d := database{db.URL, db.Conn(t)}
	d.exec(t, "SET search_path = public")
	d.exec(t, readFile(t, "clients/guard.sql"))
	d.exec(t, tables)
	return d
}

func (d database) exec(t *testing.T, statement string, args ...any) {
	t.Helper()
	_, err := d.conn.Exec(t.Context(), statement, args...)
	require.NoError(t, err)
}

// list returns the first column of a query's rows.
func (d database) list(t *testing.T, query string, args ...any) (values []string) {
	t.Helper()
	rows, _ := d.conn.Query(t.Context(), query, args...)
	defer rows.Close()
	for rows.Next() {
		values = append(values, string(rows.RawValues()[0]))
	}
	require.NoError(t, rows.Err())
	return values
}

// ageKeys lets time pass for the keys that have a note.
func (d database) ageKeys(t *testing.T, interval string) {
	d.exec(t, "UPDATE guard.idempotency_keys SET "+pgtest.Backdate(interval,
		"locked_at", "lease_until", "created_at", "completed_at", "expires_at", "deadline", "due_at")+
		" WHERE note IS NOT NULL; UPDATE guard.renewals SET "+pgtest.Backdate(interval, "lease_until"))
}

// ageAllKeys lets time pass for every key.
func (d database) ageAllKeys(t *testing.T, interval string) {
	d.exec(t, "UPDATE guard.idempotency_keys SET "+pgtest.Backdate(interval,
		"locked_at", "lease_until", "created_at", "completed_at", "expires_at")+
		"; UPDATE guard.renewals SET "+pgtest.Backdate(interval, "lease_until"))
}

// startServer starts an application on the database. It listens at the port in PORT.
func (d database) startServer(t *testing.T, command []string, env ...string) *process.Server {
	address, err := freeport.Address(t.Context())
	require.NoError(t, err)
	_, port, _ := net.SplitHostPort(address)
	server := &process.Server{
		Command: command, Listen: address, LogFile: filepath.Join(t.TempDir(), "log"), StartTimeout: 3 * time.Minute,
		Env: append(append(os.Environ(), env...), "PORT="+port, "DATABASE_URL="+d.url, "NO_PROXY=127.0.0.1"),
	}
	t.Cleanup(func() {
		if server.Kill(); t.Failed() {
			t.Log(server.ReadLog())
		}
	})
	require.NoError(t, server.Start(t.Context()))
	return server
}
