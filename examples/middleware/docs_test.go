//go:build slow

package middleware_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/lab/pgtest"
)

// TestDocsCommands follows docs/middleware.md as a new user does, from an empty
// database to a guarded endpoint. Only the database's address and the port differ.
func TestDocsCommands(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../docs/middleware.md")
	require.NoError(t, err)
	parts := regexp.MustCompile("(?s)<!-- run by .*?```sh\nexport DATABASE_URL=\\S+\n(.*?)```").FindSubmatch(page)
	require.NotNil(t, parts)
	root, err := filepath.Abs("../..")
	require.NoError(t, err)
	bin, clone := t.TempDir(), t.TempDir()
	run(t, root, "go", "build", "-o", bin, "./cmd/payonce")
	require.NoError(t, os.Symlink(filepath.Join(root, "examples"), filepath.Join(clone, "examples")))

	port := freePort(t)
	commands := strings.ReplaceAll(string(parts[1]), "8000", port)
	shell := exec.CommandContext(t.Context(), "bash", "-euo", "pipefail", "-c", "trap 'kill $(jobs -p)' EXIT\n"+commands)
	shell.Dir = clone
	shell.Env = append(os.Environ(), "PATH="+bin+":/usr/bin:"+os.Getenv("PATH"), "DATABASE_URL="+pgtest.Empty(t).URL, "PYTHONUNBUFFERED=1")
	shell.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	output, err := shell.CombinedOutput()
	require.NoError(t, err, "%s", output)
	said := string(output)
	require.Equal(t, 2, strings.Count(said, "HTTP/1.1 201 Created"), said)
	require.Equal(t, 2, strings.Count(said, `{"order_id":"1","paid":true}`), said)
	require.Equal(t, 1, strings.Count(said, "idempotency-replayed: true"), said)
	require.Equal(t, 1, strings.Count(said, "charging 1"), said)
}
