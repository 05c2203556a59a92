package chaos

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/pspsim"
)

// Exemption is one place in one order where the checker accepted what an invariant otherwise forbids.
type Exemption struct {
	Rule    string `json:"rule"`
	OrderID string `json:"order_id"`
	Detail  string `json:"detail"`
}

// The rules. Each needs a fact that payonce did not supply: from the providers, or from the run's own record of its faults.
const (
	// ruleCase accepts a payment that its order cannot take, if the provider still has it and an open case names it.
	ruleCase = "excess payment with a case"
	// ruleDeclined accepts a second_payment case for a code or link, if the provider declined a refund of that payment.
	ruleDeclined = "automatic refund declined"
	// ruleOutage accepts an unverified_payment case for a charge that began before a crash or failover and ended after
	// it. A refund of it could have been lost.
	ruleOutage = "charge across a database outage"
	// ruleRefundFailed accepts a refund_failed webhook for each attempt of a refund of the order, if the provider
	// declined one, or the refund is recorded as failed.
	ruleRefundFailed = "webhook about a failed refund"
	// ruleLostCommits accepts a violation in an order that was active while commits were lost. It never covers money
	// that moved twice.
	ruleLostCommits = "order in lost commits"
)

// period is a time during which something happened to the database.
type period struct{ from, until time.Time }

func (p period) overlaps(from, until time.Time) bool {
	return !from.After(p.until) && !until.Before(p.from)
}

// reviewCase is a case with the payment that it is about.
type reviewCase struct {
	kind, orderID string
	open          bool
	// tradeNo is the provider's transaction ID of that payment, and empty if the case names none.
	tradeNo string
	// paysOrder means that the order took this payment, so the case cannot be a report of an excess.
	paysOrder, direct bool
	// charge lasts from the start of the payment's charge until the case opened.
	charge period
}

// excessKinds are the cases that tell an operator that a payment has to go back, or may have to.
var excessKinds = []string{
	"second_payment", "paid_after_close", "unverified_payment", "unknown_order", "unknown_charge", "refund_failed", "refund_undelivered",
}

// exempt records that a rule was used, and returns true.
func (e *evidence) exempt(rule, orderID, format string, args ...any) bool {
	if e.exemptions == nil {
		e.exemptions = map[Exemption]bool{}
	}
	e.exemptions[Exemption{Rule: rule, OrderID: orderID, Detail: fmt.Sprintf(format, args...)}] = true
	return true
}

// listExemptions never returns nil, which in a report means that they were not recorded.
func (e *evidence) listExemptions() []Exemption {
	used := slices.AppendSeq([]Exemption{}, maps.Keys(e.exemptions))
	slices.SortFunc(used, func(a, b Exemption) int {
		return cmp.Or(strings.Compare(a.Rule, b.Rule), strings.Compare(a.OrderID, b.OrderID), strings.Compare(a.Detail, b.Detail))
	})
	return used
}

// isKept reports whether the buyer paid the trade and has not got all of it back.
func isKept(t pspsim.Trade) bool {
	var net int64
	for _, entry := range t.Entries {
		if entry.Kind == "charge" {
			net += entry.Amount
		} else {
			net -= entry.Amount
		}
	}
	return net > 0
}

// excuseExcess reports whether an open case leaves this very payment to an operator.
func (e *evidence) excuseExcess(t pspsim.Trade) bool {
	for _, c := range e.cases {
		if c.open && c.tradeNo == t.TradeNo && !c.paysOrder && slices.Contains(excessKinds, c.kind) && isKept(t) {
			return e.exempt(ruleCase, orderOf(t.OutTradeNo), "%s payment %s, case %s", t.Provider, t.TradeNo, c.kind)
		}
	}
	return false
}

// sumHeld adds up the excess payments of an order that are left to an operator.
func (e *evidence) sumHeld(orderID string) (held int64) {
	for _, payment := range e.excess[orderID] {
		if e.excuseExcess(e.trades[payment.tradeNo]) {
			held += payment.amount
		}
	}
	return held
}

// excuseCase reports whether a fault of the run explains a case that must not open otherwise.
func (e *evidence) excuseCase(c reviewCase) bool {
	t := e.trades[c.tradeNo]
	switch {
	case len(t.Entries) == 0 || orderOf(t.OutTradeNo) != c.orderID:
		return false
	case c.kind == "second_payment":
		return !c.direct && t.RefundDeclined && e.exempt(ruleDeclined, c.orderID, "%s payment %s", t.Provider, t.TradeNo)
	case c.kind == "unverified_payment":
		return slices.ContainsFunc(e.outages, func(p period) bool { return p.overlaps(c.charge.from, c.charge.until) }) &&
			e.exempt(ruleOutage, c.orderID, "%s payment %s", t.Provider, t.TradeNo)
	}
	return false
}

// excuseRefundFailed reports whether a refund may have caused so many refund_failed webhooks.
func (e *evidence) excuseRefundFailed(webhook string, sent int) bool {
	refund := e.refundAttempts[webhook]
	return sent <= refund.attempts && (refund.failed || e.of(refund.orderID).refundDeclined) &&
		e.exempt(ruleRefundFailed, refund.orderID, "refund %s", refund.id)
}
