package migrations_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/tests/upgrade"
)

// requireTrueLists compares each filtered list of the merchant "shop" with its orders and their charges.
func requireTrueLists(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	const filters = ` FROM unnest('{NULL,pending,processing,paid,partially_refunded,refunded,closed}'::text[]) AS s,
		unnest('{NULL,alipay,wechat,stripe,2c2p}'::text[]) AS p, `
	const name = "SELECT concat_ws(' ', s, p, o.order_id)"
	want := listTexts(t, conn, name+filters+`payments.orders AS o
		WHERE o.merchant = 'shop' AND o.status = coalesce(s, o.status) AND (p IS NULL OR o.order_id IN (
		      SELECT m.order_id FROM payments.movements AS m WHERE m.kind = 'charge' AND m.provider = p
		         AND to_jsonb(m) ->> 'held' IS NULL))`)
	require.NotEmpty(t, want)
	require.ElementsMatch(t, want, listTexts(t, conn,
		name+filters+"payments.list_orders('shop', p_status => s, p_provider => p, p_limit => 1000) AS o"))
}

func TestUpgradeFillsEveryOrder(t *testing.T) {
	t.Parallel()
	for _, release := range upgrade.Releases {
		t.Run(release.Name(), func(t *testing.T) {
			db := pgtest.Empty(t)
			require.NoError(t, release.Restore(t.Context(), db.Conn(t)))
			conn := db.Conn(t)
			require.NoError(t, migrations.Apply(t.Context(), conn))
			require.Empty(t, listTexts(t, conn,
				"SELECT order_id FROM payments.orders WHERE (lane ~ '^[a-z]' AND uneventful IS NOT NULL) IS NOT TRUE"))
			requireTrueLists(t, conn)
			const plain = "SELECT o.order_id FROM payments.orders AS o WHERE payments.is_plainly_paid(o)"
			require.Empty(t, listTexts(t, conn,
				plain+" AND (payments.get_account(o.merchant, o.paid_charge_id)).reason IS NOT NULL"))
			if release.Schema >= 26 { // The first dump with this order.
				require.Contains(t, listTexts(t, conn, plain), "saved")
			}

			pgtest.RunScript(t, conn, "SELECT payments.detach_copy()")
			requireTrueLists(t, conn)
		})
	}
}

// restoreBeforeFill returns the dump of 0.11.0, the last release whose orders may be unfilled.
func restoreBeforeFill(t *testing.T, changes string) *pgtest.DB {
	db := pgtest.Empty(t)
	require.NoError(t, upgrade.Releases[10].Restore(t.Context(), db.Conn(t)))
	pgtest.RunScript(t, db.Conn(t), changes)
	return db
}

func TestUpgradeListsTheProcessingOrdersOfADetachedCopy(t *testing.T) {
	t.Parallel()
	conn := restoreBeforeFill(t, "SELECT payments.detach_copy()").Conn(t)
	require.NoError(t, migrations.Apply(t.Context(), conn))
	requireTrueLists(t, conn)
}

func TestUpgradeLimitsStoredExpiries(t *testing.T) {
	t.Parallel()
	conn := restoreBeforeFill(t, fmt.Sprintf(`
		UPDATE payments.orders SET expires_at = %[1]s WHERE order_id IN ('new', 'waiting');
		UPDATE payments.orders SET due_at = %[1]s WHERE order_id = 'new';
		UPDATE payments.movements SET payable_until = %[1]s WHERE order_id = 'waiting'`, "'9999-12-31 23:59:59+00'")).Conn(t)
	require.NoError(t, migrations.Apply(t.Context(), conn))
	pgtest.RunScript(t, conn, "SET timezone = 'Asia/Shanghai'")
	require.Equal(t, []string{"9999-12-31 08:00:00+08"}, listTexts(t, conn, `
		SELECT expires_at::text FROM payments.orders WHERE order_id IN ('new', 'waiting')
		UNION SELECT due_at::text FROM payments.orders WHERE order_id = 'new'
		UNION SELECT payable_until::text FROM payments.movements WHERE order_id = 'waiting' AND held IS NULL`))
}

// A batch that waited for a lock could deadlock with an operator's command.
func TestTheFillMakesWayForALockedOrder(t *testing.T) {
	t.Parallel()
	db := restoreBeforeFill(t, "SELECT")
	require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
	pgtest.RunScript(t, db.Conn(t), `UPDATE payments.orders SET lane = '?', uneventful = NULL;
		UPDATE `+migrations.VersionTable+` SET is_filled = false`)
	conn, refunder, migrator := db.Conn(t), db.Conn(t), db.Conn(t)
	pgtest.RunScript(t, refunder, `BEGIN;
		SELECT payments.operator_record_repayment('shop', 'saved', 't', 1, 'ann', 'asked')`)
	migrated := make(chan error, 1)
	go func() { migrated <- migrations.Apply(t.Context(), migrator) }()
	const lastQuery = "SELECT query FROM pg_stat_activity WHERE pid = $1"
	require.Eventually(t, func() bool {
		var query string
		return conn.QueryRow(t.Context(), lastQuery, migrator.PgConn().PID()).Scan(&query) == nil && query == "rollback"
	}, time.Minute, 10*time.Millisecond, "a batch makes way for the locked order")
	require.Empty(t, migrated)
	pgtest.RunScript(t, refunder, "COMMIT")
	require.NoError(t, <-migrated)
	requireTrueLists(t, db.Conn(t))
	require.Equal(t, []string{"false"},
		listTexts(t, db.Conn(t), "SELECT uneventful::text FROM payments.orders WHERE order_id = 'saved'"))
}

func TestAProgramStartsOnlyAfterTheFill(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	require.NoError(t, upgrade.Releases[7].Restore(t.Context(), db.Conn(t)))
	conn := db.Conn(t)
	check := func() error {
		installed, err := migrations.Inspect(t.Context(), conn)
		require.NoError(t, err)
		return installed.Check()
	}
	pgtest.RunScript(t, conn, "ALTER TABLE payments.orders ADD CONSTRAINT planted CHECK (order_id <> 'parted') NOT VALID")
	require.ErrorContains(t, migrations.Apply(t.Context(), conn), "update the stored orders")
	require.ErrorContains(t, check(), "the upgrade of the database is not finished")
	pgtest.RunScript(t, conn, "ALTER TABLE payments.orders DROP CONSTRAINT planted")
	require.NoError(t, migrations.Apply(t.Context(), conn))
	require.NoError(t, check())
	requireTrueLists(t, conn)
}
