//go:build slow

package cli

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg"
)

// While `payonce dev` is running, the other commands need no --database-url.
func TestCommandsFindTheRunningDatabase(t *testing.T) {
	// PostgreSQL's OS user must be able to traverse this folder, which t.TempDir does
	// not allow.
	dir, err := os.MkdirTemp("", "payonce-running-")
	require.NoError(t, err)
	require.NoError(t, os.Chmod(dir, 0o755))
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	t.Setenv("PAYONCE_DATA_DIR", dir)
	text, code := command(t, "", "keys", "list")
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "--database-url (PAYONCE_DATABASE_URL) is needed: no `payonce dev` runs with its database in "+dir)

	private, err := localpg.Start(t.Context(), localpg.Options{DataDir: dir})
	require.NoError(t, err)
	t.Cleanup(func() { _ = private.Stop(context.WithoutCancel(t.Context())) })
	for _, args := range []string{"migrate", "apikey create --merchant shop", "keys list", "doctor"} {
		text, code = command(t, "", strings.Fields(args)...)
		require.Zero(t, code, text)
	}
}
