package migrations_test

import (
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/sql"
	"github.com/payonce/payonce/tests/upgrade"
)

// An upgrade backfills the merchant columns, and then fails. A server of the old release creates another order before
// the upgrade is run again. That order's rows must get their merchant too, although the backfill is over.
func TestUpgradeGivesEveryRowItsMerchant(t *testing.T) {
	t.Parallel()
	for _, release := range upgrade.Releases[:2] {
		db, dump := pgtest.Empty(t), release.Name()
		require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
		conn, server := db.Conn(t), db.AppConn(t)
		createOrder := func(merchant string) {
			_, err := server.Exec(t.Context(), `SELECT payments.create_order($1, 'k', 'POST /v1/orders', sha256('x'), 'of-' || $1, 100, 'CNY',
				'{"(tea,1)"}', 201, '{}', 'x')`, merchant)
			require.NoError(t, err, "%s: %s", dump, merchant)
		}
		createOrder("before")
		_, err := conn.Exec(t.Context(), `INSERT INTO payments.journal (order_id, event, at) SELECT 'of-before', 'notified', now() FROM generate_series(1, 2500)`)
		require.NoError(t, err)
		broken := upgrade.Copy(sql.Files)
		broken["payments/zzz.sql"] = &fstest.MapFile{Data: []byte("SELECT 1 / 0;")}
		require.ErrorContains(t, migrations.ApplyFiles(t.Context(), conn, migrations.Files, broken), "division by zero")
		createOrder("between")
		requireMerchants := func() {
			for _, table := range []string{"journal", "outbox", "cases", "order_items"} {
				var right bool
				require.NoError(t, conn.QueryRow(t.Context(), `SELECT bool_and(t.merchant = coalesce(o.merchant, ''))
					FROM payments.`+table+` AS t LEFT JOIN payments.orders AS o USING (order_id)`).Scan(&right))
				require.True(t, right, "%s: %s", dump, table)
			}
		}
		requireMerchants()
		var files []uint32
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT array_agg(relfilenode) FROM pg_class").Scan(&files))
		require.NoError(t, migrations.Apply(t.Context(), conn))
		// TestLargeTablesAreIndexedAfterTheUpgrade covers the indexes that this query leaves out.
		var rebuilt []string
		require.NoError(t, conn.QueryRow(t.Context(), `SELECT array_agg(relname::text) FROM pg_class
			WHERE relname ~ '^(orders|movements|journal|outbox|once_per|cases_pkey|order_items)' AND relfilenode <> ALL ($1)
			  AND relname !~ '^(orders_lanes|movements_(listed(_back)?|automatic_due)|outbox_undelivered)$'`, files).Scan(&rebuilt))
		require.Empty(t, rebuilt, "%s: built while the tables were locked", dump)
		createOrder("after")
		requireMerchants()
		_, err = conn.Exec(t.Context(), "UPDATE payments.journal SET merchant = 'other'")
		require.ErrorContains(t, err, "IK102")
	}
}
