package operator

import (
	"slices"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
)

// StateOwed selects the orders whose buyers are owed money, as payments.list_owed_orders defines them.
const StateOwed = "owed"

// AwaitsAcceptance reports whether m is the automatic refund of an extra payment, and its provider has yet to accept
// it. payonce keeps sending such a refund, whatever else the buyer is repaid.
func (m Movement) AwaitsAcceptance() bool {
	return m.Origin == "automatic" && (m.Status == "processing" || m.Status == "in_doubt")
}

// SumAwaitedRefunds adds up the automatic refunds that await their provider's acceptance.
func (o Order) SumAwaitedRefunds() (sum int64) {
	for _, refund := range o.Refunds {
		if refund.AwaitsAcceptance() {
			sum += refund.Amount
		}
	}
	return sum
}

// SumOwedByCases adds up what is known to remain of the extra payments that have an open case. It leaves out the
// amounts of SumAwaitedRefunds.
func (o Order) SumOwedByCases() (sum int64) {
	for _, c := range o.Cases {
		if c.State != nil && c.State.Extra != "" && c.Detail["cause"] != "refunded" {
			sum += max(c.State.OrderAmount-c.State.Refunded-c.State.Disputed, 0)
		}
	}
	return sum
}

// KnowsRemainder reports whether payonce knows what is left of the order's own payment. It does not once the provider
// has reported a refund without its amount.
func (o Order) KnowsRemainder() bool {
	return o.UndeliverableReason != "unconfirmed" &&
		!slices.ContainsFunc(o.Cases, func(c Case) bool { return c.Kind == "refunded_at_provider" })
}

// DecideRefundRemedy returns the remedy for the order's latest refund, if that has failed and nothing has replaced it.
// Otherwise it returns psp.RetryRefund.
//
// It leaves out a refund that has a case, open or resolved, because the case already tells the operator what to do.
// Not every failed refund has one: payonce opens no case when its API response told the client of the failure.
func (o Order) DecideRefundRemedy() psp.RefundRemedy {
	if len(o.Refunds) == 0 {
		return psp.RetryRefund
	}
	last := o.Refunds[len(o.Refunds)-1]
	if last.Status != "failed" || last.ChargeID != orEmpty(o.PaidChargeID) || last.Amount > o.Refundable ||
		slices.ContainsFunc(o.Cases, func(c Case) bool { return c.Detail["refund_id"] == last.RefundID }) {
		return psp.RetryRefund
	}
	return providers.Describe(last.Provider).DecideRefundRemedy(orEmpty(last.FailureCode))
}
