package cli

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestOrdersEndCharge(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, `
		SELECT payments.finish_attempt('shop', o, r.fence, o, 'ch_' || o, '{"result": "pending"}', 'pending', 201)
		  FROM unnest('{stuck,live}'::text[]) AS o,
		       payments.start_charge('shop', o, 'POST /v1/charges', sha256('a'), o, 'ch_' || o, 'stripe', 100, 'USD', o, o, false) AS r;
		UPDATE payments.movements SET stalled_since = now() - interval '2 days' WHERE merchant = 'shop' AND order_id = 'stuck';
		SELECT payments.record_evidence('shop', 'stuck', 'ch_stuck', '{"source": "query", "result": "unknown"}')`)
	run := func(stdin string, want int, args ...string) string {
		t.Helper()
		text, code := command(t, stdin, append(args, "--database-url", db.URL)...)
		require.Equal(t, want, code, text)
		return text
	}
	end := func(want int, args ...string) string {
		t.Helper()
		return run("", want, append([]string{"orders", "end-charge", "--reason", "sandbox", "--actor", "Ann", "--yes"}, args...)...)
	}
	require.Contains(t, run("", 0, "orders", "show", "stuck"), "Charge is stuck")
	run("no\n", exitRefused, "orders", "end-charge", "stuck", "--reason", "sandbox")
	require.Contains(t, end(exitRefused, "stuck", "ch_live"), "does not belong to this order")
	require.Contains(t, end(0, "stuck"), "ended charge ch_stuck")
	require.Contains(t, end(exitRefused, "stuck"), "already has a final status")
	require.Contains(t, run("", 0, "orders", "show", "stuck"), "Ann recorded that the charge is unpaid: sandbox.")
	require.Contains(t, end(exitRefused, "live"), "--force")
	end(0, "live", "--force")

	var open int
	require.NoError(t, conn.QueryRow(t.Context(), `SELECT (SELECT count(*) FROM payments.cases WHERE resolved_at IS NULL)
		+ (SELECT count(*) FROM payments.movements WHERE due_at IS NOT NULL)`).Scan(&open))
	require.Zero(t, open)
}
