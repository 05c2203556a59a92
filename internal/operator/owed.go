package operator

import "slices"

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
