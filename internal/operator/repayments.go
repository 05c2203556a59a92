package operator

import "context"

// OriginManual is the Origin of a repayment that was made outside the provider.
const OriginManual = "manual"

// MaxRepaymentReference limits the reference of a repayment, in characters.
const MaxRepaymentReference = 64

// Repayment is money that went back to a buyer outside the provider, such as by bank transfer.
type Repayment struct {
	// Reference identifies the repayment within its order, so that a repeated call records it only once.
	Reference string
	// ChargeID is the payment that was repaid. If it is empty, that is the only payment with a debt or a
	// write-off, or else the order's own.
	ChargeID string
	// Amount is in minor units of the order's currency.
	Amount        int64
	Actor, Reason string
	// Reversals is Order.CountReversals at the time of the operator's decision, or nil. It tells a new decision from a
	// late repeat of an old one.
	Reversals *int
}

// CountReversals returns how many of the order's repayments with this reference were reversed.
func (o Order) CountReversals(reference string) (count int) {
	for _, refund := range o.Refunds {
		if refund.Origin == OriginManual && refund.Status == "failed" && orEmpty(refund.TradeNo) == reference {
			count++
		}
	}
	return count
}

// RepaymentResult is the result of RecordRepayment or ReverseRepayment. The SQL functions that they call document the
// outcomes.
type RepaymentResult struct {
	Outcome  string `json:"outcome"`
	RefundID string `json:"refund_id,omitempty"`
	ChargeID string `json:"charge_id,omitempty"`
	// Pending is the total of that payment's unfinished refunds. If they succeed, the buyer gets that money in addition
	// to this repayment.
	Pending int64 `json:"pending,omitempty"`
}

// IsRecorded reports whether the change is stored, either by this call or by an earlier one.
func (r RepaymentResult) IsRecorded() bool { return r.Outcome == "recorded" || r.Outcome == "exists" }

const recordRepaymentSQL = `
	SELECT payments.operator_record_repayment(p_merchant => $1::text, p_order_id => $2::text, p_reference => $3::text,
	       p_amount => $4::bigint, p_actor => $5::text, p_reason => $6::text, p_reversals => $7::int,
	       p_charge_id => nullif($8::text, ''), p_dry_run => $9::boolean, p_seen => $10::text)`

// RecordRepayment stores a repayment as a successful refund of one of the order's payments. It moves no money.
func (d *Desk) RecordRepayment(ctx context.Context, order Order, r Repayment) (RepaymentResult, error) {
	return storeDecision[RepaymentResult](ctx, d, "record the repayment", recordRepaymentSQL,
		order.Merchant, order.ID, r.Reference, r.Amount, r.Actor, r.Reason, r.Reversals, r.ChargeID, false, d.seen)
}

// CheckRepayment returns the outcome that RecordRepayment would have now, and changes nothing.
func (d *Desk) CheckRepayment(ctx context.Context, order Order, r Repayment) (result RepaymentResult, err error) {
	err = d.db.QueryRow(ctx, recordRepaymentSQL,
		order.Merchant, order.ID, r.Reference, r.Amount, r.Actor, r.Reason, r.Reversals, r.ChargeID, true, d.seen).
		Scan(&result)
	return result, wrapError("check the repayment", err)
}

// ReverseRepayment records that a repayment did not reach the buyer. It does not use r.Amount.
func (d *Desk) ReverseRepayment(ctx context.Context, order Order, r Repayment) (RepaymentResult, error) {
	return storeDecision[RepaymentResult](ctx, d, "reverse the repayment", `
		SELECT payments.operator_reverse_repayment(p_merchant => $1::text, p_order_id => $2::text, p_reference => $3::text,
		       p_actor => $4::text, p_reason => $5::text, p_reversals => $6::int, p_seen => $7::text)`,
		order.Merchant, order.ID, r.Reference, r.Actor, r.Reason, r.Reversals, d.seen)
}
