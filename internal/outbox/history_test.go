package outbox_test

import (
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// openHistory returns a database with 30,000 events, one for each of the seconds before 2026. The planner's statistics
// are those of the empty table. position is the SQL for the feed position of event n.
func openHistory(t *testing.T, position string) *pgx.Conn {
	t.Helper()
	conn := pgtest.Unused(t).Conn(t)
	pgtest.RunScript(t, conn, `
		ALTER TABLE payments.outbox SET (autovacuum_enabled = off);
		ANALYZE payments.outbox;
		INSERT INTO payments.outbox (merchant, order_id, kind, snapshot, created_at, due_at, feed_position)
		SELECT 'shop', 'order-' || n, 'order_closed', '{}', at, at, `+position+`
		  FROM generate_series(1, 30000) AS n,
		       LATERAL (SELECT timestamptz '2026-01-01 00:00+00' - (30001 - n) * interval '1 second') AS t (at)`)
	return conn
}

func countUndelivered(t *testing.T, conn *pgx.Conn) (count int, oldest *time.Time) {
	t.Helper()
	const backlog = "SELECT undelivered, oldest_effect FROM payments.backlog()"
	require.NoError(t, conn.QueryRow(t.Context(), backlog).Scan(&count, &oldest))
	return count, oldest
}

func requireFewPages(t *testing.T, conn *pgx.Conn, statement string, most int) {
	t.Helper()
	if pgtest.OnCitus() { // the workers read the pages
		return
	}
	pages := pgtest.Pages(t, conn, statement)
	t.Logf("%d pages: %s", pages, statement)
	require.LessOrEqual(t, pages, most, statement)
}

func TestPolledEventsAreNotReadAgainButReachALaterEndpoint(t *testing.T) {
	t.Parallel()
	conn := openHistory(t, "n")
	count, oldest := countUndelivered(t, conn)
	require.Zero(t, count)
	require.Nil(t, oldest)
	requireFewPages(t, conn, "SELECT payments.backlog()", 30)
	requireFewPages(t, conn, "SELECT payments.operator_events(NULL, NULL, 100)", 30)
	requireFewPages(t, conn, "SELECT payments.list_events('shop', 30000, 100)", 30)

	var claimed []map[string]any
	const claim = "SELECT payments.claim_events('shop', true, 1)"
	require.NoError(t, conn.QueryRow(t.Context(), claim).Scan(&claimed))
	require.Len(t, claimed, 1)
	require.Equal(t, "order-1", claimed[0]["order_id"])
	count, _ = countUndelivered(t, conn)
	require.Equal(t, 1, count, "an event counts again once its delivery has begun")
	requireFewPages(t, conn, claim, 100)
}

func TestEventsThatNobodyTakesAreEstimated(t *testing.T) {
	t.Parallel()
	conn := openHistory(t, "NULL")
	count, oldest := countUndelivered(t, conn)
	require.GreaterOrEqual(t, count, 10000)
	require.Equal(t, time.Date(2026, 1, 1, 0, 0, -30000, 0, time.UTC), oldest.UTC())
	requireFewPages(t, conn, "SELECT payments.backlog()", 300)

	pgtest.RunScript(t, conn, "ANALYZE payments.outbox")
	count, _ = countUndelivered(t, conn)
	require.Equal(t, 30000, count)
	requireFewPages(t, conn, "SELECT payments.backlog()", 300)
	requireFewPages(t, conn, "SELECT payments.list_events('shop', 0, 1)", 100)

	pgtest.RunScript(t, conn, "UPDATE payments.outbox SET withdrawn_at = now() WHERE order_id <> 'order-7'")
	count, _ = countUndelivered(t, conn)
	require.Equal(t, 1, count, "an outdated estimate is not used")
}
