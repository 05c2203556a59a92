package operator

import (
	"context"
	"fmt"
)

// Hold describes the debt or hold of an order's own payment, which an operator can end by delivering the order.
type Hold struct {
	CaseID int64 `json:"case_id"`
	// Amount is what is left of the payment, if Order.KnowsRemainder. Otherwise it is an upper limit.
	Amount int64 `json:"amount"`
	// Owed is the promise that delivering withdraws. Under a hold, the buyer may have some of it already.
	Owed int64 `json:"owed"`
}

// OrderOutcome is the result of DeliverOrder or RefuseOrder. Their SQL functions document the other values.
type OrderOutcome string

// The results that leave the order as the operator wanted it. OrderUnchanged means that this call changed nothing.
const (
	OrderDelivered OrderOutcome = "delivered"
	OrderRefused   OrderOutcome = "refused"
	OrderUnchanged OrderOutcome = "exists"
)

// DeliverOrder withdraws the debt of an order's own payment and ends its hold, so that its shop is told to deliver.
// seen is Order.Hold as the operator saw it.
func (d *Desk) DeliverOrder(ctx context.Context, order Order, seen Hold, actor, reason string) (OrderOutcome, error) {
	return storeDecision[OrderOutcome](ctx, d, "deliver the order", `
		SELECT payments.operator_deliver_order(p_merchant => $1::text, p_order_id => $2::text, p_actor => $3::text,
		       p_reason => $4::text, p_case_id => $5::bigint, p_amount => $6::bigint, p_owed => $7::bigint,
		       p_seen => $8::text)`,
		order.Merchant, order.ID, actor, reason, seen.CaseID, seen.Amount, seen.Owed, d.seen)
}

// RefuseOrder records for good that an order will not be delivered. The reconciler then refunds its payment.
func (d *Desk) RefuseOrder(ctx context.Context, order Order, actor, reason string) (OrderOutcome, error) {
	return storeDecision[OrderOutcome](ctx, d, "refuse the order", `
		SELECT payments.operator_refuse_order(p_merchant => $1::text, p_order_id => $2::text, p_actor => $3::text,
		       p_reason => $4::text, p_seen => $5::text)`,
		order.Merchant, order.ID, actor, reason, d.seen)
}

// addDeliveries says for each order of a page whether it is deliverable.
func (d *Desk) addDeliveries(ctx context.Context, orders []OrderLine) error {
	merchants, ids := make([]string, len(orders)), make([]string, len(orders))
	for i, order := range orders {
		merchants[i], ids[i] = order.Merchant, order.ID
	}
	var reasons []string
	const sql = `SELECT payments.operator_deliveries(p_merchants => $1::text[], p_order_ids => $2::text[])`
	if err := d.pool.QueryRow(ctx, sql, merchants, ids).Scan(&reasons); err != nil {
		return fmt.Errorf("read which orders are deliverable: %w", err)
	}
	for i, reason := range reasons {
		orders[i].Deliverable, orders[i].UndeliverableReason = reason == "", reason
	}
	return nil
}

// FormatDelivery returns a table's cell for the order: "yes", or "no" with the reason.
func (o OrderLine) FormatDelivery() string {
	if o.Deliverable {
		return "yes"
	}
	return "no: " + o.UndeliverableReason
}
