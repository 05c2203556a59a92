//go:build simulation

package simulation

import (
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

// returnsTheme is fulfilmentTheme with many payments that must go back, in every way, and often cannot.
const returnsTheme theme = "returns"

// The actions that withReturns enables.
const (
	toggleRejections = "toggle the rejection of refunds"
	retryRefund      = "retry a failed refund"
	refundInPortal   = "refund in the portal"
	refundAnyway     = "refund after the portal has"
	transferAnyway   = "transfer without looking"
	disputeSilently  = "dispute without a webhook"
	workOnCase       = "work on a debt or hold"
	reopenCase       = "reopen a case"
	strandRefund     = "strand a refund"
	redirectRefund   = "redirect a stranded refund"
	payLess          = "pay too little"
	clearMetadata    = "clear the metadata"
	bounceRefund     = "send a refund back"
	transferShort    = "transfer too little"
)

var returnKinds = []string{
	toggleRejections, retryRefund, refundInPortal, transferAnyway, disputeSilently, workOnCase, reopenCase,
	strandRefund, redirectRefund, payLess, clearMetadata, refundAnyway, bounceRefund, transferShort,
}

func newReturnsHistory(seed uint64) history {
	h := newFulfilmentHistory(seed)
	h.theme = returnsTheme
	return h
}

// withReturns changes a setup for returnsTheme. Half of these setups have two providers, and favor Alipay and 2C2P,
// whose buyers can still pay after a switch or a refusal.
func (s setup) withReturns(seed uint64) setup {
	s = s.withFulfilment(seed)
	r := newRandom(seed, "returns setup")
	s.providers, s.plans = []string{pick(r, alipay, wechat, stripe, stripe, twoctwop)}, s.plans[2:]
	s.goods, s.losses, s.faultRate, s.autoRefund = pick(r, 0, 1, 1, 1), 0, pick(r, 0, 0.2, 0.5), chance(r, 0.6)
	maps.Copy(s.weights, map[string]int{
		"charge": 6, "pay": 24, "wait": 4, "cancel": 0, "refund in dashboard": 0, "toggle account": 0, "toggle shop": 0,
		"fail over": 0,
		"dispute":   pick(r, 0, 0, 2), "end refund": pick(r, 0, 4), staffRefuse: pick(r, 0, 0, 2), staffRefund: 12,
		staffRepay: pick(r, 0, 2), staffErr: pick(r, 0, 0, 2), staffClose: pick(r, 0, 2), staffDecide: pick(r, 0, 4),
		toggleRejections: 2, retryRefund: 3, refundInPortal: pick(r, 0, 2, 5), transferAnyway: pick(r, 0, 0, 2),
		disputeSilently: pick(r, 0, 3), workOnCase: 12, reopenCase: 3, strandRefund: 12, redirectRefund: 4,
		payLess: pick(r, 0, 0, 8), clearMetadata: pick(r, 0, 6), refundAnyway: 8,
	})
	if chance(r, 0.5) {
		s.providers = slices.Compact([]string{pick(r, alipay, twoctwop), s.providers[0]})
		s.weights["charge"], s.weights["pay"] = 24, 16
	}
	s.faults = append(s.faults, "pending")
	s.rejectsRefunds = chance(r, 0.6)
	s.offerMethods(r, methods)
	if s.weights[payLess] > 0 && slices.Equal(s.providers, []string{stripe}) {
		s.methods = slices.DeleteFunc(listMethods(stripe, methods), func(m method) bool { return m.direct })
		s.weights[payLess] = 24
	}
	s.holdsRefunds = chance(r, 0.6)
	s.weights[bounceRefund], s.weights[transferShort] = pick(r, 0, 12), pick(r, 0, 24)
	return s
}

// offerMethods picks two methods of each provider, and the code with which that provider declines refunds.
func (s *setup) offerMethods(r *rand.Rand, from []method) {
	s.methods, s.refundDeclines = nil, map[string]string{}
	for _, provider := range s.providers {
		s.methods = append(s.methods, listMethods(provider, from)[0], pick(r, listMethods(provider, from)...))
		lowBalance := lowBalanceDeclines[provider]
		s.refundDeclines[provider] = pick(r, lowBalance, lowBalance, pick(r, finalDeclines[provider]...))
	}
}

var lowBalanceDeclines = map[string]string{
	alipay: "ACQ.SELLER_BALANCE_NOT_ENOUGH", wechat: "NOT_ENOUGH", stripe: "balance_insufficient", twoctwop: "46",
}

// rejectRefunds makes the providers decline the refunds of this step that no other fault hits.
func (w *world) rejectRefunds() {
	for _, provider := range w.providers {
		if w.rejectsRefunds {
			code := w.refundDeclines[provider]
			fault := pspsim.Fault{Provider: provider, Op: opRefund, Fault: "decline", Code: code, Times: 1000}
			require.NoError(w.t, w.psp.Arm(fault))
		}
	}
}

// accountCasesSQL lists the open cases about debts and holds. It costs far less than the console's list.
const accountCasesSQL = `
SELECT to_jsonb(c) FROM payments.cases AS c JOIN payments.returns AS r USING (case_id)
 WHERE c.resolved_at IS NULL ORDER BY c.case_id`

func (w *world) addReturnActions(a actions) {
	if w.refundDeclines == nil {
		return
	}
	a.addIf(len(w.trades) > 0, toggleRejections, "", func(*rand.Rand) {
		w.rejectsRefunds = !w.rejectsRefunds
		w.logf("the providers reject refunds: %t", w.rejectsRefunds)
	})
	for _, o := range w.orders {
		for _, i := range o.refunds {
			a.addIf(i.last.Status != "succeeded", retryRefund, i.name, func(*rand.Rand) { w.sendRefund(i) })
		}
		for _, t := range w.findPaying(o) {
			a.addIf(t.staffRefunded, refundAnyway, o.String(), func(*rand.Rand) { w.refundByHand(t, int64(300+w.step)) })
		}
	}
	in := w.installations[0]
	for _, c := range queryAll[ledger.Case](in.db, accountCasesSQL) {
		a.addIf(true, workOnCase, c.OrderID+" "+c.Kind, func(r *rand.Rand) {
			o := w.orderOfCase(in, c)
			w.workOnCase(o, w.readAccountCase(o, c.ID)[0], r)
		})
	}
	for _, o := range w.offers {
		if t := w.tradeBehind(o.next); t != nil && t.Provider == stripe && t.debit == nil {
			a.addIf(t.Payable && !t.awaitsFunds(), transferShort, o.name, func(*rand.Rand) {
				t.isShort = w.act("buyer", t, "transfer") && w.act("buyer", t, "transfer_short") || t.isShort
			})
		}
	}
	for _, t := range w.trades {
		a.addIf(t.left() > 0, refundInPortal, t.name, func(r *rand.Rand) { w.refundInDashboard(t, w.pickReturn(t, r)) })
		a.addIf(t.Paid > 0, transferAnyway, t.name, func(r *rand.Rand) { w.transferAnyway(t, r) })
		a.addIf(t.Paid > 0 && !t.EverDisputed && disputeActions[t.Provider] != nil, disputeSilently, t.name,
			func(*rand.Rand) { w.disputeSilently(t) })
		w.addProviderQuirks(a, t)
		for _, id := range slices.Sorted(maps.Keys(t.writtenOff)) {
			a.addIf(true, reopenCase, t.name, func(*rand.Rand) { w.reopenCase(t, id) })
		}
	}
}

// addProviderQuirks adds what happens only at WeChat Pay, or only at Stripe.
func (w *world) addProviderQuirks(a actions, t *trade) {
	a.addIf(len(t.OpenRefunds) > 0, strandRefund, t.name, func(*rand.Rand) {
		require.NoError(w.t, w.psp.EndWeChatRefund(t.OpenRefunds[0], "ABNORMAL"))
		t.Bounced = true
		w.noteAction("bank", t, "refund_undelivered")
	})
	a.addIf(t.Provider == wechat && t.Stranded > 0, redirectRefund, t.name, func(r *rand.Rand) {
		w.act("finance", t, pick(r, "refund_to_merchant", "refund_to_merchant", "refund_to_buyer"))
	})
	if t.Provider == stripe {
		a.addIf(t.Payable && t.debit == nil, payLess, t.name, func(*rand.Rand) { w.act("buyer", t, "pay_less") })
		a.addIf(t == t.order.view.payment, clearMetadata, t.name, func(*rand.Rand) {
			w.act("finance", t, "clear_metadata")
		})
		a.addIf(t.sumRefunded() > 0, bounceRefund, t.name, func(*rand.Rand) { w.bounceRefund(t) })
	}
}

// bounceRefund makes the buyer's bank send a successful refund back to Stripe, where it waits for other bank details.
func (w *world) bounceRefund(t *trade) {
	if before := t.Stranded; w.act("bank", t, "refund_bounces") {
		t.Bounced, t.wasSentBack, t.isShown = true, true, false
		t.doubtful += t.Stranded - before
	}
}

// retryFailedRefunds is a job of the shop that knows nothing of what staff have done meanwhile.
func (w *world) retryFailedRefunds() {
	for _, o := range w.orders {
		for _, i := range o.refunds {
			if i.last.Status != "succeeded" {
				w.sendRefund(i)
			}
		}
	}
}

// transferAnyway repays a buyer who complains, whatever else has gone back or is on its way.
func (w *world) transferAnyway(t *trade, r *rand.Rand) {
	amount := pick(r, int64(300+w.step), t.Paid)
	if refunds := t.order.refunds; len(refunds) > 0 && chance(r, 0.7) {
		amount = refunds[len(refunds)-1].amount
	}
	w.logf("staff repay %d of %s without looking", amount, t.name)
	t.order.staffRefunded, t.repaidBlindly = true, true
	w.transfer(t, min(amount, t.Paid), nil)
}

// disputeSilently opens a dispute, and loses its webhooks and all earlier ones that are still on their way.
func (w *world) disputeSilently(t *trade) {
	if !w.act("bank", t, disputeActions[t.Provider][0]) {
		return
	}
	w.notef("FAULT the webhooks of %s are lost", t.name)
	isHeard := false
	for _, h := range w.webhooks {
		if h.TradeNo == t.TradeNo {
			h.held, h.created, isHeard = true, time.Time{}, isHeard || h.acknowledged
		}
	}
	// Only a query can now reveal the payment, and it shows the dispute too once no result can be outdated.
	if t.isShown = !isHeard && w.findChargeID(t) == ""; t.isShown {
		w.count("dispute that only a query shows")
	}
	w.advance(longestListLag)
}

// workOnCase gives the buyer what a case says, in the way that it says. Sometimes staff transfer the money and write
// the case off instead of recording that.
func (w *world) workOnCase(o *order, c operator.Case, r *rand.Rand) {
	t, action := w.findPayment(o, c.State.ChargeID), c.Describe(i18n.Locale{}).Action
	w.logf("staff read case %s of %s: %s, %d is owed", c.Kind, o, action, c.State.Owed)
	w.count("advice", c.Kind, string(action))
	if t == nil || c.State.Owed == 0 || !slices.Contains(repayingActions, action) {
		return
	}
	w.allowReturn(o)
	o.staffRefunded = true
	isBlind := !w.isInformed(t, w.readAccount(t))
	switch way := r.IntN(3); {
	case way == 0:
		t.repaidBlindly = t.repaidBlindly || isBlind
		w.notef("LEDGER: unrecorded bank transfer %d for %s", c.State.Owed, t.name)
		t.unrecorded[c.ID] = c.State.Owed
		w.writeOff(o, c.ID)
	case way == 1 || action == casetext.RepayOutside:
		t.repaidBlindly = t.repaidBlindly || isBlind
		w.transfer(t, c.State.Owed, nil)
	case action == casetext.RefundAgain: // As in the console, a refund without a refund_id pays the debt first.
		i := &intent{name: w.newName(opRefund), op: opRefund, order: o, amount: c.State.Owed}
		i.body = map[string]any{"order_id": o.id, "amount": i.amount}
		w.sendRefund(i)
	case action == casetext.RefundExtra:
		w.useDesk(o, func(desk *operator.Desk, _ operator.Order) error {
			outcome, _, err := desk.RefundExtra(w.t.Context(), c, c.State.Returned, "staff")
			t.isRefundAsked = t.isRefundAsked || outcome == operator.ExtraQueued
			w.notef("staff refund the extra payment: %s", outcome)
			return err
		})
	default:
		w.refundInDashboard(t, c.State.Owed)
	}
}

// reopenCase undoes a write-off. If it stood for a transfer, staff then record that transfer.
func (w *world) reopenCase(t *trade, id int64) {
	w.useDesk(t.order, func(desk *operator.Desk, _ operator.Order) error {
		outcome, err := desk.ReopenCase(w.t.Context(), id, "staff", "the buyer has called")
		w.logf("staff reopen a case of %s: %s", t.name, outcome)
		return err
	})
	amount := t.unrecorded[id]
	t.undo(id)
	t.isDisowned = false
	delete(t.unrecorded, id)
	if amount > 0 {
		w.transfer(t, amount, nil)
	}
}
