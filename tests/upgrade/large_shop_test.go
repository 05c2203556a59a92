//go:build slow

package upgrade

import (
	"fmt"
	"io/fs"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

// addOrdersSQL runs on the tables of 0.11.0. Of a hundred orders, five are refunded, one has a rejected refund,
// and one has a failed refund with an open case.
const addOrdersSQL = `
SET session_replication_role = replica;
CREATE TEMP TABLE many AS SELECT 'many-' || n AS id, n %% 100 AS lot, now() - n * interval '1 minute' AS at
  FROM generate_series(1, %d) AS n;
INSERT INTO payments.orders (merchant, order_id, amount, currency, status, paid_charge_id, lane, uneventful, created_at,
                             updated_at)
SELECT 'many', id, 1000, 'USD', 'paid', id, 'paid stripe', lot > 6, at, at FROM many;
INSERT INTO payments.movements (merchant, movement_id, order_id, of_id, kind, idempotency_key, fence, provider, amount,
                                currency, status, failure_kind, created_at, updated_at)
SELECT 'many', id, id, NULL, 'charge', id, 0, 'stripe', 1000, 'USD', 'succeeded', NULL, at, at FROM many
UNION ALL
SELECT 'many', 'r-' || id, id, id, 'refund', id, 0, 'stripe', 300, 'USD',
       CASE WHEN lot < 2 THEN 'failed' ELSE 'succeeded' END, CASE WHEN lot < 2 THEN 'refused' END, at, at
  FROM many WHERE lot <= 6;
INSERT INTO payments.outbox (merchant, order_id, kind, created_at, due_at, delivered_at)
SELECT 'many', id, 'order_confirmation', at, at, at FROM many WHERE lot <= 6;
INSERT INTO payments.cases (merchant, order_id, charge_id, kind, event_key, detail, opened_at)
SELECT 'many', id, id, 'refund_failed', 'r-' || id, jsonb_build_object('refund_id', 'r-' || id, 'amount', 300), at
  FROM many WHERE lot = 0;
RESET session_replication_role;
ANALYZE payments.orders, payments.movements, payments.cases, payments.outbox`

func restoreLargeShop(t *testing.T, orders int) *pgtest.DB {
	db := pgtest.Empty(t)
	require.NoError(t, findLastReleaseWithoutAccounts().Restore(t.Context(), db.Conn(t)))
	pgtest.RunScript(t, db.Conn(t), fmt.Sprintf(addOrdersSQL, orders))
	return db
}

// The migrations hold their locks until they end, so their time must not grow with the orders that were only paid.
// With -v and -orders, this also times them.
func TestMigrationsReadNoOrderThatWasOnlyPaid(t *testing.T) {
	t.Parallel()
	conn := restoreLargeShop(t, *listedOrders).Conn(t)
	files, err := fs.Glob(migrations.Files, "*.sql")
	require.NoError(t, err)
	began := time.Now()
	pgtest.RunScript(t, conn, "BEGIN")
	for _, file := range files[findLastReleaseWithoutAccounts().Schema:] {
		script, err := fs.ReadFile(migrations.Files, file)
		require.NoError(t, err)
		pgtest.RunScript(t, conn, string(script))
	}
	const listReads = `SELECT relname || ' ' || seq_tup_read + coalesce(idx_tup_fetch, 0) FROM pg_stat_xact_user_tables
		WHERE seq_tup_read + coalesce(idx_tup_fetch, 0) >= %d`
	t.Logf("%s for these rows: %q", time.Since(began), queryStrings(t, conn, fmt.Sprintf(listReads, 100)))
	require.Empty(t, queryStrings(t, conn, fmt.Sprintf(listReads, *listedOrders)))
}

// With -v and -orders, this also times the whole upgrade.
func TestOwedListOfAnUpgradedShopReadsTheSameForEachRow(t *testing.T) {
	t.Parallel()
	const list = "SELECT payments.operator_orders(p_status => 'owed', p_merchant => 'many', p_limit => 5)"
	measure := func(orders int) int {
		m := migrations.Migrator{Conn: restoreLargeShop(t, orders).Conn(t)}
		began := time.Now()
		_, err := m.Upgrade(t.Context())
		require.NoError(t, err)
		upgraded := time.Now()
		require.NoError(t, m.Finish(t.Context()))
		t.Logf("%d orders: %s for the upgrade, %s for its steps", orders, upgraded.Sub(began), time.Since(upgraded))
		require.Equal(t, []string{fmt.Sprint(orders / 100 * 300)},
			queryStrings(t, m.Conn, "SELECT sum(owed)::text FROM payments.returns WHERE merchant = 'many'"))
		// The upgrade leaves old versions of rows, which the list would read until autovacuum removes them.
		pgtest.RunScript(t, m.Conn, "VACUUM payments.returns, payments.orders")
		return pgtest.Pages(t, m.Conn, list)
	}
	small, large := measure(*listedOrders/10), measure(*listedOrders)
	t.Logf("five debts read %d and then %d buffers", small, large)
	require.LessOrEqual(t, large, small*3/2)
}
