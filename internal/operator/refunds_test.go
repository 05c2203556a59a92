//go:build slow

package operator_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// manyRefunds creates 6,000 orders with about eight charges each. Every tenth order has a refund, and six of those
// refunds have failed.
const manyRefunds = `
INSERT INTO payments.orders (order_id, merchant, amount, currency, status, fast_path, created_at, updated_at)
SELECT 'order-' || i, 'shop', 1000, 'CNY', 'pending', false, at, at
  FROM generate_series(1, 6000) AS i, LATERAL (SELECT timestamptz '2026-01-01' + i * interval '1 minute') AS t (at);
INSERT INTO payments.movements (movement_id, kind, of_id, order_id, merchant, idempotency_key, fence, provider, number, amount, currency, status,
                                failure_kind, created_at, updated_at)
SELECT CASE WHEN n.back THEN 'refund-' || n.i ELSE payments.charge_id_at(o.created_at) || lpad(n.i::text, 20, '0') END,
       CASE WHEN n.back THEN 'refund' ELSE 'charge' END, CASE WHEN n.back THEN 'ch_' END, o.order_id, 'shop', '', 0, 'alipay', n.i::text, 1000, 'CNY',
       CASE WHEN n.failed THEN 'failed' ELSE 'succeeded' END, CASE WHEN n.failed THEN 'closed' END, o.created_at, o.created_at
  FROM payments.orders AS o
 CROSS JOIN LATERAL (SELECT split_part(o.order_id, '-', 2)::int * 10 + a, a = 1 AND split_part(o.order_id, '-', 2)::int % 10 = 0,
                            a = 2 OR a = 1 AND split_part(o.order_id, '-', 2)::int % 1000 = 0
                       FROM generate_series(0, 7) AS a) AS n (i, back, failed)
 ORDER BY o.created_at;
VACUUM ANALYZE payments.orders;
VACUUM ANALYZE payments.movements`

// Few movements are refunds, and few refunds have failed. Listing the failed refunds must not scan all the other rows:
// it may read only a few database pages.
func TestFailedRefundsReadLittle(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	conn := db.Conn(t)
	for statement := range strings.SplitSeq(manyRefunds, ";\n") {
		_, err := conn.Exec(t.Context(), statement)
		require.NoError(t, err)
	}
	const question = "SELECT payments.operator_movements('refund', p_status => 'failed')"
	read := pgtest.Pages(t, conn, question)
	t.Logf("%d pages", read)
	require.Less(t, read, 200)
	var found int
	var more bool
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT jsonb_array_length(l -> 'rows'), l ->> 'next' IS NOT NULL FROM ("+question+" AS l) AS l").Scan(&found, &more))
	require.Equal(t, 6, found)
	require.False(t, more, "all of them at once")

	// A call reads one year of refunds, and the next call goes on from there.
	_, err := conn.Exec(t.Context(), `
		UPDATE payments.movements SET created_at = created_at + (created_at - '2026-01-01') * 500 WHERE kind = 'refund'`)
	require.NoError(t, err)
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT jsonb_array_length(l -> 'rows') FROM ("+question+" AS l) AS l").
		Scan(&found))
	require.Less(t, found, 6)
	failed := operator.Query{State: "failed"}
	require.Equal(t,
		[]string{"order-6000", "order-5000", "order-4000", "order-3000", "order-2000", "order-1000"},
		all(t, deskOf(t, db).Refunds, failed, func(r operator.PaymentLine) string { return r.OrderID }))
}
