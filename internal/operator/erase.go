package operator

import (
	"context"

	"github.com/payonce/payonce/internal/guard"
)

// Erase erases an order's personal data, and journals the actor and the reason. It returns the outcome payments.Erased,
// ChargeInProgress or OrderUnknown. If the order stays locked, it returns an error.
func (d *Desk) Erase(ctx context.Context, order Order, actor, reason string) (guard.Outcome, error) {
	var outcome guard.Outcome
	err := d.db.QueryRow(ctx, `
		SELECT payments.erase_order(p_merchant => $1::text, p_order_id => $2::text, p_actor => $3::text, p_reason => $4::text)`,
		order.Merchant, order.ID, actor, reason).Scan(&outcome)
	return outcome, wrapError("erase order "+order.ID, err)
}
