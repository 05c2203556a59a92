package main

import (
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/lab/pgtest"
)

func writeOrders(t *testing.T, content string) string {
	t.Helper()
	path := t.TempDir() + "/orders.txt"
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func TestRecoverOpensAndEndsAWindow(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	require.NoError(t, apikeys.Store(t.Context(), db.Pool(t), "sk_test_shop", "shop", ""))
	orders := writeOrders(t, "a\nb\na\n")
	for _, step := range []struct {
		args string
		code int
		want string
	}{
		{"--since yesterday", exitFailed, "within the past year"},
		{"--since -1h", exitFailed, "within the past year"},
		{"--automatic maybe", exitFailed, "on or off"},
		{"--end --dry-run", exitFailed, "none of the others"},
		{"--dry-run", exitFailed, "needs --since or --orders"},
		{"--orders " + orders, exitFailed, "add --since"},
		{"--since 1h --merchant typo --orders " + orders, exitFailed, "needs --merchant"},
		{"", 0, "No recovery window is open"},
		{"--since 1h --orders " + orders, 0, "0 checked, 2 waiting. No server"},
		{"--wait 1ms", exitFound, "still waiting"},
		{"--end", exitRefused, "not confirmed"},
		{"--json", 0, `"ended_at": null`},
		{"--end --yes", 0, "API key revocations"},
		{"--automatic off", 0, "The last one ended"},
		{"", 0, "Automatic recovery is off"},
	} {
		text, code := command(t, "no\n", append([]string{"recover", "--database-url", db.URL}, strings.Fields(step.args)...)...)
		require.Equal(t, step.code, code, text)
		require.Contains(t, text, step.want, step.args)
	}
}

func TestOrdersFileInAnyTextForm(t *testing.T) {
	t.Parallel()
	for _, content := range []string{"a\nb", "\ufeffb\r\n\r\n a \r\n", "a\rb\r", "\xff\xfea\x00\n\x00b\x00"} {
		ids, err := readOrderIDs(writeOrders(t, content))
		require.NoError(t, err)
		require.Equal(t, []string{"a", "b"}, ids)
	}
	for _, content := range []string{"", "\n", "a\t1000\n", "a\x00\x01", strings.Repeat("a", 65)} {
		_, err := readOrderIDs(writeOrders(t, content))
		require.Error(t, err, "%q", content)
	}
}

func TestOrdersFileMayBeACSVExport(t *testing.T) {
	t.Parallel()
	ids, err := readOrderIDs(writeOrders(t, "\"a-1\"\nb-2,10.00\nc-3;10,00\n"))
	require.NoError(t, err)
	require.Subset(t, ids, []string{"a-1", "b-2", "c-3", "b-2,10.00"})
}
