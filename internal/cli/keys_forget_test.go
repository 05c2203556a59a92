package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestKeysForget(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	run(t, conn, `SELECT guard.once(scope, key) FROM (VALUES ('shop', 'a'), ('shop', 'b'), ('shop', 'c'), ('other', 'a')) AS v (scope, key)`)
	claimed(t, conn, "running", "1 hour")
	forget := func(input string, args ...string) (string, int) {
		return command(t, input, append([]string{"keys", "forget", "--database-url", db.URL, "--reason", "wrong 404", "--actor", "ann"}, args...)...)
	}
	const keys = `SELECT string_agg(scope || '/' || key, ' ' ORDER BY scope, key) FROM guard.idempotency_keys`
	before := one(t, conn, keys)

	for _, args := range [][]string{{"shop"}, {"shop", "a", "--all"}, {"shop", ""}} {
		text, code := forget("yes\n", args...)
		require.Equal(t, 1, code, text)
	}
	text, code := forget("no\n", "shop", "--all")
	require.Equal(t, exitRefused, code, text)
	text, code = forget("yes\n", "shop", "running")
	require.Equal(t, exitRefused, code, text)
	require.Contains(t, text, "kept: 1")
	require.Equal(t, before, one(t, conn, keys))

	text, code = forget("yes\n", "shop", "a")
	require.Zero(t, code, text)
	require.Equal(t, "other/a shop/b shop/c shop/running", one(t, conn, keys))
	text, code = command(t, "", "keys", "show", "--database-url", db.URL, "shop", "a")
	require.Zero(t, code, text)
	require.Contains(t, text, "wrong 404")

	text, code = forget("", "shop", "--all", "--yes", "--json")
	require.Zero(t, code, text)
	require.JSONEq(t, `{"forgotten": 2, "unfinished": 1}`, text)
	require.Equal(t, "other/a shop/running", one(t, conn, keys))
}
