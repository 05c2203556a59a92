package migrations_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/tests/upgrade"
)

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
		requireMerchants := func() {
			for _, table := range []string{"journal", "outbox", "cases", "order_items"} {
				var right bool
				require.NoError(t, conn.QueryRow(t.Context(), `SELECT bool_and(t.merchant = coalesce(o.merchant, ''))
					FROM payments.`+table+` AS t LEFT JOIN payments.orders AS o USING (order_id)`).Scan(&right))
				require.True(t, right, "%s: %s", dump, table)
			}
		}
		require.NoError(t, migrations.Apply(t.Context(), conn))
		createOrder("after")
		requireMerchants()
		_, err = conn.Exec(t.Context(), "UPDATE payments.journal SET merchant = 'other'")
		require.ErrorContains(t, err, "IK102")
	}
}

// The next upgrade takes over the indexes of an interrupted one, so it must not leave one of them invalid.
func TestUpgradeRebuildsAnInvalidIndex(t *testing.T) {
	t.Parallel()
	conn := pgtest.Empty(t).Conn(t)
	require.NoError(t, upgrade.Releases[1].Restore(t.Context(), conn))
	pgtest.RunScript(t, conn, `CREATE INDEX movements_order_8 ON payments.movements (order_id, merchant COLLATE "C");
		UPDATE pg_index SET indisvalid = false WHERE indexrelid = 'payments.movements_order_8'::regclass`)
	require.NoError(t, migrations.Apply(t.Context(), conn))
	require.Empty(t, listTexts(t, conn, "SELECT indexrelid::regclass::text FROM pg_index WHERE NOT indisvalid"))
}
