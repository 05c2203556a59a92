package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestOrdersErase(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	pgtest.RunScript(t, db.Conn(t), `
		INSERT INTO payments.orders (merchant, order_id, amount, currency, status, metadata, created_at, updated_at)
		VALUES ('shop', '1001', 100, 'CNY', 'pending', '{"email": "mei@example.com"}', now(), now());
		SELECT payments.update_summaries()`)
	run := func(stdin string, want int, args ...string) string {
		t.Helper()
		text, code := command(t, stdin, append(append([]string{"orders"}, args...), "--database-url", db.URL)...)
		require.Equal(t, want, code, text)
		return text
	}
	run("no\n", exitRefused, "erase", "1001", "--reason", "ticket 4711")
	run("", exitRefused, "erase", "1002", "--reason", "ticket 4711", "--yes")
	require.Contains(t, run("", 0, "find", "mei@example.com"), "1001")
	run("yes\n", 0, "erase", "1001", "--reason", "ticket 4711", "--actor", "Ann")
	run("", exitRefused, "find", "mei@example.com")
	require.NotContains(t, run("", 0, "show", "1001", "--json"), "mei@")
	require.Contains(t, run("", 0, "show", "1001"), "The order's personal data was erased by Ann: ticket 4711.")

	text, code := command(t, "", "serve", "--erase-after", "90m", "--database-url", db.URL)
	require.Equal(t, exitFailed, code)
	require.Contains(t, text, "--erase-after is 1h30m0s, but must be at least 24h")
}
