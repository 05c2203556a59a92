package operator

import (
	"context"

	"github.com/payonce/payonce/internal/guard"
)

// ChargeEnded is the only outcome of EndCharge that changes anything. The SQL function payments.operator_end_charge
// documents the other outcomes.
const ChargeEnded guard.Outcome = "ended"

// EndCharge records that a charge was closed without payment. It does not call the provider. It reads only the fields
// Actor, Reason and Force of the guard.Operation.
func (d *Desk) EndCharge(ctx context.Context, order Order, chargeID string, o guard.Operation) (guard.Outcome, error) {
	var outcome guard.Outcome
	err := d.db.QueryRow(ctx, `
		SELECT payments.operator_end_charge(p_merchant => $1::text, p_order_id => $2::text, p_charge_id => $3::text,
		       p_actor => $4::text, p_reason => $5::text, p_force => $6::boolean)`,
		order.Merchant, order.ID, chargeID, o.Actor, o.Reason, o.Force).Scan(&outcome)
	return outcome, wrapError("end charge "+chargeID, err)
}
