//go:build simulation

package simulation

import (
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
)

// finalDeclines are the codes with which a provider says that it can never make a refund, and that the buyer has not
// got the money in another way.
var finalDeclines = map[string][]string{
	alipay:   {"ACQ.TRADE_HAS_FINISHED", "ACQ.TRADE_NOT_ALLOW_REFUND"},
	wechat:   {"TRADE_OVERDUE", "USER_ACCOUNT_ABNORMAL"},
	stripe:   {"charge_not_refundable"},
	twoctwop: {"54"},
}

func (w *world) listFinalDeclines() (codes []string) {
	for _, provider := range w.providers {
		codes = append(codes, finalDeclines[provider]...)
	}
	return codes
}

// rejectedRefundsSQL finds the payments that must go back, whose refund was rejected, and whose order has no case that
// is open or that staff have closed. Its last column says why the payment must go back.
const rejectedRefundsSQL = `
SELECT ARRAY[o.merchant, o.order_id, CASE WHEN o.paid_charge_id = c.movement_id THEN 'refused order'
                                          WHEN o.paid_charge_id IS NULL THEN 'late payment'
                                          ELSE 'second payment' END]::text[]
  FROM payments.orders AS o
  JOIN payments.movements AS c ON c.merchant = o.merchant AND c.order_id = o.order_id
  JOIN payments.movements AS r ON r.merchant = o.merchant AND r.order_id = o.order_id AND r.of_id = c.movement_id,
       LATERAL (SELECT r.status = 'failed' OR r.origin = 'automatic' AND r.status IN ('processing', 'in_doubt')
                       AND r.failure_code IS NOT NULL) AS s (is_rejected)
 WHERE c.status = 'succeeded' AND (o.refused_at IS NOT NULL OR o.paid_charge_id IS DISTINCT FROM c.movement_id)
   AND NOT EXISTS (SELECT FROM payments.cases AS k
                    WHERE k.order_id = o.order_id AND (k.resolved_at IS NULL OR k.resolved_by IS NOT NULL))
 GROUP BY o.merchant, o.order_id, o.paid_charge_id, c.movement_id, c.amount
HAVING bool_or(r.kind = 'refund' AND s.is_rejected)
   AND c.amount > coalesce(sum(r.amount) FILTER (WHERE NOT s.is_rejected), 0)
 ORDER BY 1`

// checkOwed requires that a buyer whose refund is rejected is in the owed list, or has a case (invariant 11).
func (w *world) checkOwed() {
	for _, in := range w.installations {
		for _, found := range queryAll[[]string](in.db, rejectedRefundsSQL) {
			merchant, id, why := found[0], found[1], found[2]
			query := operator.Query{State: operator.StateOwed, Merchant: merchant, Limit: 100}
			owed, err := in.db.desk.Orders(w.t.Context(), query)
			require.NoError(w.t, err)
			w.count("rejected refund without a case:", why)
			if !slices.ContainsFunc(owed.Rows, func(row operator.OrderLine) bool { return row.ID == id }) {
				w.violatef("owed/unlisted", "order %s has a rejected refund (%s), and is not listed as owed", id, why)
			}
		}
	}
}

// checkFinalDeclines requires that a refused order's refund is not tried again after a final decline (invariant 11).
func (w *world) checkFinalDeclines(o *order) {
	const sql = `
		SELECT count(*) FROM payments.returns AS r JOIN payments.journal AS j USING (order_id)
		 WHERE r.order_id = $1 AND j.event = 'refund_failed' AND j.detail ->> 'refund_id' = r.refund_id
		   AND j.detail ->> 'failure_code' = ANY ($2)`
	if declines := queryAll[int](o.shop.installation.db, sql, o.id, w.listFinalDeclines())[0]; declines > 1 {
		w.violatef("owed/impossible_refund_retried", "the refund of %s got %d final declines", o, declines)
	}
}
