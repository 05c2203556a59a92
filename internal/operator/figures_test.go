package operator_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// addHistory stores one order with one charge for each i from first to last. Order i is created at until - i*step. Its
// metadata has a unique email address and the shared value "website". The charge is pending if i is a multiple of 10.
// Otherwise it has failed if i is a multiple of 7, and has succeeded if not.
func addHistory(t *testing.T, conn *pgx.Conn, until time.Time, step time.Duration, first, last int) {
	t.Helper()
	pgtest.RunScript(t, conn, fmt.Sprintf(`
		CREATE TEMPORARY TABLE seed AS
		SELECT i, 'order-' || i AS order_id, (ARRAY['shop', 'tea'])[1 + i %% 2] AS merchant, t,
		       'ch_' || lpad(to_hex((extract(epoch FROM t) * 1000)::bigint), 12, '0') || '8' || substr(md5(i::text), 1, 19) AS charge_id,
		       CASE WHEN i %% 10 = 0 THEN 'pending' WHEN i %% 7 = 0 THEN 'failed' ELSE 'succeeded' END AS status,
		       jsonb_build_object('email', 'buyer' || i || '@example.com', 'channel', 'website') AS metadata
		  FROM generate_series(%d, %d, -1) AS i, LATERAL (SELECT to_timestamp(%d) - i * interval '%d milliseconds') AS at (t);
		INSERT INTO payments.orders (order_id, merchant, amount, currency, status, paid_charge_id, open_charge_id, fast_path, metadata, created_at, updated_at)
		SELECT order_id, merchant, i, 'CNY', CASE status WHEN 'succeeded' THEN 'paid' WHEN 'pending' THEN 'processing' ELSE 'pending' END,
		       CASE status WHEN 'succeeded' THEN charge_id END, CASE status WHEN 'pending' THEN charge_id END, status <> 'failed', metadata, t, t FROM seed;
		INSERT INTO payments.movements (movement_id, order_id, merchant, idempotency_key, fence, provider, number, direct, amount, currency, status,
		                                trade_no, failure_kind, failure_code, metadata, subject, due_at, created_at, updated_at)
		SELECT charge_id, order_id, merchant, 'key-' || i, 0, 'alipay', order_id, false, i, 'CNY', status, 'T' || i, CASE status WHEN 'failed' THEN 'closed' END,
		       CASE status WHEN 'failed' THEN 'closed' END, metadata, 'Tea', CASE WHEN status = 'pending' AND i <= 3500 THEN t END, t, t FROM seed;
		DROP TABLE seed`, last, first, until.Unix(), step.Milliseconds()))
}

// runBatches calls the SQL function of a background job until it reports that no work is left. It returns the number
// of calls.
func runBatches(t *testing.T, conn *pgx.Conn, call string) (calls int) {
	t.Helper()
	for more := true; more; calls++ {
		require.NoError(t, conn.QueryRow(t.Context(), "SELECT payments."+call).Scan(&more))
	}
	return calls
}

func findOrders(t *testing.T, desk *operator.Desk, text string) (ids []string) {
	t.Helper()
	found, _, err := desk.Find(t.Context(), text, 100)
	require.NoError(t, err)
	for _, one := range found {
		ids = append(ids, one.OrderID)
	}
	return ids
}

func TestSummariesFollowHistoryAndLateChanges(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn, app, desk := db.Conn(t), db.AppConn(t), deskOf(t, db)
	now := time.Now()
	addHistory(t, conn, now, 100*time.Second, 1, 3500)
	// Use Kathmandu's time zone, whose days start at 18:15 UTC, to test bounds that are not whole hours.
	zone := time.FixedZone("", (5*60+45)*60)
	from, _, err := operator.Day(now.In(zone).AddDate(0, 0, -9).Format(time.DateOnly), zone)
	require.NoError(t, err)
	requireEqual := func() {
		t.Helper()
		for day := from; day.Before(now); day = day.AddDate(0, 0, 1) {
			for _, merchant := range []string{"", "tea"} {
				want, got := map[string]operator.Sum{}, map[string]operator.Sum{}
				rows, err := conn.Query(t.Context(), `
					SELECT status::text, count(*), sum(amount)::bigint FROM payments.movements
					 WHERE created_at >= $1 AND created_at < $2 AND $3 IN ('', merchant) GROUP BY 1`, day, day.AddDate(0, 0, 1), merchant)
				require.NoError(t, err)
				var status string
				var sum operator.Sum
				_, err = pgx.ForEachRow(rows, []any{&status, &sum.Count, &sum.Amount}, func() error {
					want[status] = sum
					return nil
				})
				require.NoError(t, err)
				found, err := desk.Summaries(t.Context(), merchant, []time.Time{day, day.AddDate(0, 0, 1)})
				require.NoError(t, err)
				for _, row := range found.Rows {
					got[row.Status] = row.Sum
				}
				require.Equal(t, want, got, "%s of %q", day, merchant)
			}
		}
	}
	require.Greater(t, runBatches(t, app, "update_summaries(p_batch => 333)"), 10)
	requireEqual()
	for _, i := range []string{"1", "333", "334", "3500"} {
		require.Equal(t, []string{"order-" + i}, findOrders(t, desk, "buyer"+i+"@example.com"))
	}
	require.Equal(t, []string{"order-1", "order-2"}, findOrders(t, desk, "website")[:2], "the newest of many")

	// Two charges are paid days after they started. The charge of order 2002 had already been closed.
	for _, i := range []int{3000, 2002} {
		_, err := conn.Exec(t.Context(), `
			SELECT payments.record_evidence(p_merchant => 'shop', p_order_id => $1, p_movement_id => $2,
			       p_evidence => jsonb_build_object('source', 'query', 'result', 'succeeded', 'amount', $3::int, 'currency', 'CNY', 'mark', $2::text))`,
			fmt.Sprint("order-", i), chargeOf(t, desk, fmt.Sprint("order-", i)).ChargeID, i)
		require.NoError(t, err)
		require.Equal(t, "succeeded", chargeOf(t, desk, fmt.Sprint("order-", i)).Status)
		runBatches(t, app, "update_summaries()")
		requireEqual()
	}

	totals, err := desk.Totals(t.Context(), operator.ListPayments, operator.Query{From: from})
	require.NoError(t, err)
	require.False(t, totals.AsOf.IsZero(), "too long to read")
	var all operator.Sum
	for _, row := range totals.Rows {
		all.Add(row.Sum)
	}
	require.Equal(t, operator.Sum{Count: 3500, Amount: 3500 * 3501 / 2}, all)
	totals, err = desk.Totals(t.Context(), operator.ListPayments, operator.Query{From: from, Amounts: operator.AmountRange{Min: 1}})
	require.NoError(t, err)
	require.Equal(t, operator.Totals{}, totals, "no partial sum")
}

func chargeOf(t *testing.T, desk *operator.Desk, orderID string) operator.Movement {
	t.Helper()
	order, err := desk.Order(t.Context(), "", orderID)
	require.NoError(t, err)
	return order.Charges[0]
}

func TestRetentionErasesByAge(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn, app, desk := db.Conn(t), db.AppConn(t), deskOf(t, db)
	addHistory(t, conn, time.Now().Add(30*time.Minute), time.Hour, 1, 200)
	_, err := conn.Exec(t.Context(), `
		INSERT INTO payments.movements (movement_id, kind, of_id, order_id, merchant, idempotency_key, fence, provider, number, amount, currency, status, created_at, updated_at)
		VALUES ('r1', 'refund', $1, 'order-198', 'shop', 'r1', 0, 'alipay', 'r1', 1, 'CNY', 'succeeded', now() - interval '50 hours', now())`,
		chargeOf(t, desk, "order-198").ChargeID)
	require.NoError(t, err)
	runBatches(t, app, "update_summaries()")
	countKept := func() (kept int) {
		require.NoError(t, conn.QueryRow(t.Context(), `
			SELECT count(*) FROM payments.orders AS o JOIN payments.movements AS m USING (merchant, order_id)
			 WHERE m.kind = 'charge' AND num_nonnulls(o.metadata, m.metadata, m.subject) > 0`).Scan(&kept))
		return kept
	}
	require.Greater(t, runBatches(t, app, "erase_old_orders('100 hours', p_batch => 20)"), 3)
	require.Equal(t, 100+1, countKept())
	require.Equal(t, []string{"order-198"}, findOrders(t, desk, "buyer198@example.com"), "its refund is recent")
	require.Empty(t, findOrders(t, desk, "buyer101@example.com"))
	runBatches(t, app, "erase_old_orders('30 hours')")
	require.Equal(t, 30, countKept())
	require.Len(t, findOrders(t, desk, "website"), 30)
}

func TestADayStartsAfterASkippedMidnight(t *testing.T) {
	t.Parallel()
	zone, err := time.LoadLocation("America/Santiago")
	require.NoError(t, err)
	from, until, err := operator.Day("2024-09-08", zone)
	require.NoError(t, err)
	require.Equal(t, "2024-09-08 01:00:00", from.Format(time.DateTime))
	require.Equal(t, 23*time.Hour, until.Sub(from))
}
