//go:build slow && manual

package operator_test

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

var yearOrders = flag.Int("orders", 10_000_000, "the larger number of orders in TestPagesOfAYear; the smaller is a hundredth of it")

// addYear stores a year of orders, each with one charge and its own email address. 10% of the orders also have the
// metadata value "website", 10% have a failed charge, 5% have a refund, and 0.1% have a case.
//
// To load faster, it makes the tables unlogged and builds their indexes last. It also stores the email addresses and
// metadata only in payments.search_terms, not in the orders.
func addYear(t *testing.T, conn *pgx.Conn, until time.Time, orders int) {
	t.Helper()
	pgtest.RunScript(t, conn, fmt.Sprintf(`
		SET maintenance_work_mem = '1GB';
		SET jit = off;
		CREATE TEMPORARY TABLE dropped AS
		SELECT indexname, indexdef FROM pg_indexes WHERE schemaname = 'payments' AND tablename IN ('orders', 'movements', 'search_terms');
		ALTER TABLE payments.orders DROP CONSTRAINT orders_pkey CASCADE;
		ALTER TABLE payments.movements DROP CONSTRAINT movements_pkey CASCADE;
		ALTER TABLE payments.search_terms DROP CONSTRAINT search_terms_pkey;
		DO $$DECLARE v text; BEGIN FOR v IN SELECT indexname FROM dropped LOOP EXECUTE 'DROP INDEX IF EXISTS payments.' || v; END LOOP; END$$;
		ALTER TABLE payments.movements SET UNLOGGED;
		ALTER TABLE payments.orders SET UNLOGGED;
		ALTER TABLE payments.search_terms SET UNLOGGED;
		CREATE TEMPORARY VIEW seed AS
		SELECT i, 'order-' || (10000000 + i)::text AS order_id, to_timestamp(ms / 1000::float8) AS t, 'ch_0' || to_hex(ms) || '80000000000000000000' AS charge_id,
		       i %% 10 = 3 AS failed, i %% 20 = 1 AS refunded
		  FROM (SELECT i, %[1]d - (%[2]d - i) * %[3]d::bigint AS ms FROM (SELECT generate_series(1, %[2]d) AS i) AS s) AS s;
		INSERT INTO payments.orders (order_id, merchant, amount, currency, status, paid_charge_id, refunded, fast_path, created_at, updated_at)
		SELECT order_id, 'shop', 1000, 'CNY', CASE WHEN failed THEN 'closed' WHEN refunded THEN 'partially_refunded' ELSE 'paid' END,
		       CASE WHEN NOT failed THEN charge_id END, refunded::int, NOT failed, t, t FROM seed;
		INSERT INTO payments.movements (movement_id, kind, of_id, order_id, merchant, idempotency_key, fence, provider, number, amount, currency, status,
		                                trade_no, failure_kind, created_at, updated_at)
		SELECT CASE n WHEN 0 THEN charge_id ELSE 'rf-' || order_id END, CASE n WHEN 0 THEN 'charge' ELSE 'refund' END, CASE n WHEN 1 THEN charge_id END,
		       order_id, 'shop', order_id, 0, 'alipay', order_id, 1000 - 999 * n, 'CNY', CASE WHEN failed THEN 'failed' ELSE 'succeeded' END,
		       'T' || order_id, CASE WHEN failed THEN 'closed' END, t, t
		  FROM (SELECT *, generate_series(0, refunded::int) AS n FROM seed) AS s;
		INSERT INTO payments.search_terms (order_id, merchant, term, started_at)
		SELECT order_id, 'shop', substr(sha256(convert_to(CASE n WHEN 0 THEN 'buyer' || i::text || '@example.com' ELSE 'website' END, 'UTF8')), 1, 12), t
		  FROM (SELECT *, generate_series(0, (i %% 10 = 0)::int) AS n FROM seed) AS s;
		INSERT INTO payments.cases (merchant, kind, order_id, event_key, detail, opened_at, resolved_at)
		SELECT 'shop', 'oversold', order_id, '', '{}', t, CASE WHEN i > 10000 THEN t END FROM seed WHERE i %% 1000 = 0;
		DO $$DECLARE v text; BEGIN FOR v IN SELECT indexdef FROM dropped LOOP EXECUTE v; END LOOP; END$$;
		ANALYZE;
		SELECT payments.count_periods(payments.period_of(now() - interval '31 days'), payments.period_of(now() + interval '1 hour'));
		ANALYZE payments.summaries`, until.UnixMilli(), orders, (365*24*time.Hour/time.Duration(orders)).Milliseconds()))
}

func TestPagesOfAYear(t *testing.T) {
	now := time.Now()
	measure := func(orders int) map[string]int {
		db := pgtest.New(t)
		conn, desk := db.Conn(t), deskOf(t, db)
		addYear(t, conn, now, orders)
		require.Equal(t, []string{"order-10000077"}, findOrders(t, desk, "buyer77@example.com"))
		for _, text := range []string{"website", "ORDER-1", "ch_01"} {
			require.Len(t, findOrders(t, desk, text), 100, text)
		}
		t.Logf("%d orders are loaded after %s", orders, time.Since(now))
		return countPages(t, conn, now)
	}
	few, many := measure(*yearOrders/100), measure(*yearOrders)
	for _, name := range slices.Sorted(maps.Keys(few)) {
		t.Logf("%s: %d pages, then %d", name, few[name], many[name])
	}
}
