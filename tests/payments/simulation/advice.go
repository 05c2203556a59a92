//go:build simulation

package simulation

import (
	"slices"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/operator"
)

// checkOpenAdvice checks the advice of the open cases that the shops have received (invariant 8 in
// docs/simulation.md). In some simulations, staff also move money by dashboard refund or bank transfer
// (w.backOffice). Those simulations call checkOpenAdvice after every step, because an operator could read a case at
// any time.
func (w *world) checkOpenAdvice() {
	for _, in := range w.installations {
		for _, s := range in.shops {
			s.inbox = slices.DeleteFunc(s.inbox, func(c *reportedCase) bool {
				k, open := w.readTask(s, c)
				if open && k.trade != nil {
					w.checkAdvice(k)
				}
				return !open
			})
		}
	}
}

// checkAdvice names what would go wrong if an operator followed a case's advice, such as "repaid_already". It returns
// "" if the advice is safe. Bad advice is also reported as a violation, unless payonce may have missed an event of
// the payment, such as a webhook (see isReported).
func (w *world) checkAdvice(k task) string {
	t, harm := k.trade, w.findHarm(k)
	// The buyer may already have been repaid by a bank transfer whose record was lost. The provider's dashboard does
	// not show transfers. The case must therefore tell the operator to look for a transfer before refunding again.
	if k.action == casetext.RefundAgain && slices.ContainsFunc(w.listLostTransfers(t), func(made *bankTransfer) bool { return made.Amount == k.amount }) {
		w.violateOrderf(t.order, "harmful_advice/lost_transfer", "case %s says %s, but %d was repaid in lost commits", k.Kind, k.action, k.amount)
	}
	if harm != "" && w.isReported(t) {
		w.violateOrderf(t.order, "harmful_advice/"+harm, "case %s says %s, but of %s %d is refunded, %v pending, %d disputed and %d transferred",
			k.Kind, k.action, t.name, t.Refunded, t.PendingRefunds, t.Disputed, t.transferred)
	}
	return harm
}

// findHarm returns the harm that the advised action would do according to the provider's ledger, or "".
func (w *world) findHarm(k task) string {
	t, i := k.trade, w.findRefund(k.trade.order, k.amount)
	isRefunded := t.Paid-t.Disputed > t.left()
	refundsTheRest := slices.Contains([]casetext.Action{
		casetext.RefundExtra, casetext.RefundAtProvider, casetext.ComparePayments, casetext.DeliverOrRefund,
		casetext.RepayOutside,
	}, k.action)
	switch {
	case k.action == casetext.RefundAgain && k.amount > t.left(), refundsTheRest && t.left() <= 0:
		return "more_than_paid"
	case k.action == casetext.RefundAgain && i != nil && i.isPaid(t):
		return "repaid_already"
	case k.action == casetext.ContestOrAccept && isRefunded:
		return "refunded_dispute_accepted"
	case k.action == casetext.Contest && !isRefunded && !slices.ContainsFunc(w.readOrder(k).Refunds, hasNoResult):
		return "no_refund_to_prove"
	case k.action == casetext.Close && t.left() > 0:
		return "still_owed"
	}
	return ""
}

func hasNoResult(m operator.Movement) bool { return m.Status == "processing" || m.Status == "in_doubt" }

// isReported reports whether payonce has been notified of everything that happened to a payment.
func (w *world) isReported(t *trade) bool {
	silent := t.Provider != stripe && (t.staffRefunded || slices.ContainsFunc(w.intents, func(i *intent) bool { return i.order == t.order && i.overdue > 0 }))
	return !silent && !w.hasLostCommits(t.order) &&
		!slices.ContainsFunc(w.webhooks, func(h *webhook) bool { return h.TradeNo == t.TradeNo && !h.acknowledged })
}
