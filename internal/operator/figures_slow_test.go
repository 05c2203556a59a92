//go:build slow

package operator_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// countPages runs each query behind the console's start page and its search, and returns how many database pages each
// query reads.
func countPages(t *testing.T, conn *pgx.Conn, now time.Time) map[string]int {
	t.Helper()
	pages := map[string]int{}
	for name, call := range map[string]string{
		"figures":      fmt.Sprintf(`operator_summaries(ARRAY[to_timestamp(%d) - interval '30 days', now()])`, now.Unix()),
		"open cases":   `operator_case_list(p_state => 'open', p_limit => 5)`,
		"one buyer":    `operator_search('buyer77@example.com', 'metadata')`,
		"common value": `operator_search('website', 'metadata')`,
		"prefix":       `operator_search('ORDER-1', 'prefix')`,
		"charge ID":    `operator_search('ch_01', 'prefix')`,
		"whole ID":     `operator_find(ARRAY['order-10000077', 'order-77'])`,
		"no such ID":   `operator_find(ARRAY['buyer77@example.com'])`,
	} {
		// The first query that is planned on a table also reads a page of each of its indexes.
		pgtest.RunScript(t, conn, "SELECT payments."+call)
		pages[name] = pgtest.Pages(t, conn, "SELECT payments."+call)
	}
	return pages
}

func TestFiguresAndSearchReadFewPages(t *testing.T) {
	t.Parallel()
	now := time.Now()
	// measure spreads the given number of orders over one day, and counts the database pages that the queries read.
	// The summaries table has rows for each quarter of an hour that has orders. Both runs below have orders in every
	// quarter of an hour, so that table is the same size in both.
	measure := func(orders int) map[string]int {
		conn := pgtest.Unused(t).Conn(t)
		addHistory(t, conn, now, 24*time.Hour/time.Duration(orders), 1, orders)
		runBatches(t, conn, "update_summaries()")
		// If a search finds no ID, it looks for the text among the idempotency keys of the 5,000 newest refunds. Add
		// one refund per charge, so that both runs have at least that many.
		pgtest.RunScript(t, conn, `
			INSERT INTO payments.movements (movement_id, kind, of_id, order_id, merchant, idempotency_key, fence, provider, number, amount, currency,
			                                status, created_at, updated_at)
			SELECT 'rf-' || order_id, 'refund', movement_id, order_id, merchant, 'rf-' || order_id, 0, provider, 'rf-' || order_id, 1, currency,
			       'failed', created_at, created_at FROM payments.movements ORDER BY created_at;
			ANALYZE`)
		return countPages(t, conn, now)
	}
	few, many := measure(5000), measure(50_000)
	for name := range few {
		t.Logf("%s: %d pages, then %d", name, few[name], many[name])
		// Allow a few more pages for ten times the orders, because an index may be one level deeper.
		require.LessOrEqual(t, many[name], few[name]*3/2+5, name)
	}
}
