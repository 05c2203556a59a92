//go:build simulation

package simulation

import (
	"math/rand/v2"
	"slices"

	"github.com/stretchr/testify/require"
)

var disputeActions = map[string][]string{
	stripe:   {"dispute", "dispute_lost", "dispute_won", "inquiry", "inquiry_closed"},
	twoctwop: {"chargeback", "chargeback_rejected"},
}

// dispute makes the bank take a random step that is possible now, such as opening a dispute or deciding it.
func (w *world) dispute(t *trade, r *rand.Rand) {
	steps := disputeActions[t.Provider]
	for _, n := range r.Perm(len(steps)) {
		if w.act("bank", t, steps[n]) {
			t.EverDisputed = true
			return
		}
	}
}

func (w *world) canEndRefund(t *trade) bool {
	if t.Provider == alipay || t.Provider == wechat {
		return len(t.OpenRefunds) > 0
	}
	return t.Refunded > 0 || w.backOffice && len(t.PendingRefunds) > 0 || t == t.order.view.payment && slices.ContainsFunc(w.intents, func(i *intent) bool {
		return i.order == t.order && i.op == opRefund && i.last.Status == "pending"
	})
}

// endRefund completes or fails a pending refund. At Stripe, a refund that has succeeded can still fail later.
func (w *world) endRefund(t *trade, succeeds bool) bool {
	action, status := "refund_fails", "CLOSED"
	if succeeds {
		action, status = "refund_succeeds", "SUCCESS"
	}
	if len(t.OpenRefunds) > 0 {
		require.NoError(w.t, w.psp.EndWeChatRefund(t.OpenRefunds[0], status))
		w.noteAction("bank", t, action)
	} else if !w.act("bank", t, action) {
		return false
	}
	t.Bounced = t.Bounced || !succeeds
	for _, i := range w.intents {
		i.bounced = i.bounced || !succeeds && i.order == t.order && i.moved == 0
	}
	return true
}

// finishAtBanks completes all debits and refunds that are in progress.
func (w *world) finishAtBanks() {
	for _, t := range w.trades {
		if t.awaitsFunds() {
			w.act("bank", t, "debit_succeeds")
		}
		for more := t.Paid > 0; more; {
			more = w.endRefund(t, true) || t.Stranded > 0 && w.act("finance", t, "refund_to_buyer")
		}
	}
}

func (w *world) refundInDashboard(t *trade, amount int64) bool {
	refund := w.psp.RefundInCardDashboard
	if t.Provider == alipay || t.Provider == wechat {
		refund = w.psp.RefundInWalletDashboard
	}
	if amount >= price-t.Refunded && w.awaitsFirstReport(t) {
		return false
	}
	before := t.decisions
	w.payDebtFirst(t, amount)
	if refund(t.Provider, t.TradeNo, amount) != nil {
		t.decisions = before
		return false
	}
	// An unfinished refund may arrive before payonce hears of this one, which then pays no debt.
	if t.Provider == wechat || t.Provider == twoctwop {
		t.most = min(t.most+min(amount, t.Stranded+t.sumPending()), t.Paid)
	}
	t.staffRefunded, t.unannounced = true, t.unannounced+amount
	w.runAs(cause{staff: true}, func() { w.noteAction("finance", t, "dashboard refund") })
	return true
}
