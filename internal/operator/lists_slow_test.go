//go:build slow

package operator_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// Every list page and every search is served by an index.
func TestListsNeverScan(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	_, err := conn.Exec(t.Context(), strings.Replace(manyOrders, "3000", "30000", 1))
	require.NoError(t, err)
	_, err = conn.Exec(t.Context(), "ANALYZE")
	require.NoError(t, err)
	for question, scans := range map[string]bool{
		"payments.operator_orders()": false, "payments.operator_orders(p_status => 'refunded')": false, "payments.operator_orders(p_status => 'disputed')": false,
		"payments.operator_movements('charge', p_status => 'disputed')": false, "payments.operator_purchases(ARRAY['shop'], ARRAY['order-77'])": false,
		"payments.operator_orders(p_provider => 'alipay', p_until => '2026-02-01')": false, "payments.operator_orders(p_merchant => 'small')": false,
		"payments.operator_movements('charge')": false, "payments.operator_movements('charge', p_status => 'failed')": false,
		"payments.operator_movements('refund')": false, "payments.operator_movements('charge', p_from => '2026-02-01', p_until => '2026-02-02')": false,
		"payments.operator_find(ARRAY['ORDER-77'])": false, "payments.operator_find(ARRAY['T77'])": false, "payments.operator_find(ARRAY['key-77'])": false,
		"count(updated_at) FROM payments.orders": true,
	} {
		tx, err := conn.Begin(t.Context())
		require.NoError(t, err)
		before := scanned(t, tx) // includes earlier scans that are not in the statistics yet
		_, err = tx.Exec(t.Context(), "SELECT "+question)
		require.NoError(t, err)
		read := scanned(t, tx) - before
		require.NoError(t, tx.Rollback(t.Context()))
		require.Equal(t, scans, read > 0, "%s read %d rows one after another", question, read)
	}
}
