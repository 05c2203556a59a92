//go:build simulation

package simulation

import (
	"math/rand/v2"
	"slices"
	"time"
)

// backOfficeKinds are the kinds of action that occur only if withBackOffice enables them.
var backOfficeKinds = []string{"take a voucher", "start a refund in dashboard", "replace a refund in dashboard"}

// withBackOffice changes a setup to concentrate on what happens after a payment. Refunds stay pending or fail, buyers
// open disputes or pay by voucher, and staff work in the provider's dashboard. It uses its own random generator, so
// that the seed's other random choices stay the same.
func (s setup) withBackOffice(seed uint64) setup {
	r := newRandom(seed, "back office setup")
	s.backOffice, s.providers, s.methods = true, pickSome(r, pick(r, 1, 1, 2), stripe, stripe, stripe, stripe, twoctwop, wechat), nil
	for _, provider := range s.providers {
		offered := listMethods(provider, methods)
		s.methods = append(s.methods, pick(r, offered...), offered[len(offered)-1])
	}
	s.faults, s.faultRate = append(s.faults[:1], "pending", "pending", "pending"), pick(r, 0.3, 0.6)
	s.holdRate, s.loseWebhooks = pick(r, 0, 0, 0.3), chance(r, 0.1)
	if s.losses > 0 && !chance(r, 0.3) {
		s.losses = 0
	}
	s.neighbor, s.listed, s.singleRefund = false, nil, chance(r, 0.5)
	s.plans = []orderPlan{{items: chance(r, 0.7), lifetime: pick(r, 0, 40*time.Minute, 7*day)}}
	for kind, weight := range map[string]int{
		"charge": 3, "pay": 12, "refund": 6, "end refund": 10, "follow advice": 8, "wait": 2, "deliver webhook": 6, "hesitate": 0,
	} {
		s.weights[kind] = weight
	}
	s.weights["dispute"], s.weights["take a voucher"] = pick(r, 0, 3, 6), pick(r, 0, 4, 24)
	s.weights["start a refund in dashboard"], s.weights["replace a refund in dashboard"] = pick(r, 0, 2), pick(r, 0, 12)
	return s
}

// addFinanceActions adds what a finance person does in the provider's dashboard, without reading payonce's cases.
func (w *world) addFinanceActions(a actions) {
	for _, t := range w.trades {
		a.addIf(t.Provider == stripe && t.left() > 1000, "start a refund in dashboard", t.name, func(*rand.Rand) {
			w.startRefundInDashboard(t, int64(700+w.step))
		})
	}
	for _, i := range w.intents {
		t := i.order.view.payment
		failed := i.op == opRefund && t != nil && i.order.view.failed[i.amount] && i.last.Problem == "" && !i.last.wantsSameKey() && !i.isPaid(t)
		a.addIf(failed && i.amount <= t.left() && i.amount != price, "replace a refund in dashboard", i.name, func(r *rand.Rand) {
			if w.readsFailed(i) {
				w.replaceRefund(i, t, t.Provider == stripe && chance(r, 0.5))
			}
		})
	}
}

func (w *world) startRefundInDashboard(t *trade, amount int64) bool {
	before := t.decisions
	w.payDebtFirst(t, amount)
	if w.psp.StartRefundInCardDashboard(t.Provider, t.TradeNo, amount) != nil {
		t.decisions = before
		return false
	}
	t.staffRefunded = true
	w.noteAction("finance", t, "pending dashboard refund")
	return true
}

// replaceRefund pays out a failed refund through the provider's dashboard, after the buyer has complained. The shop's client
// stops retrying that refund.
func (w *world) replaceRefund(i *intent, t *trade, hangs bool) {
	w.logf("finance replaces %s", i.name)
	switch {
	case hangs:
		i.handedOver = w.startRefundInDashboard(t, i.amount) || i.handedOver
	case w.refundInDashboard(t, i.amount):
		i.handedOver, i.moved, i.movedOn = true, i.moved+1, append(i.movedOn, t)
	}
}

// isPaid reports whether the money of a refund has gone to the buyer in any way, or is on its way.
func (i *intent) isPaid(t *trade) bool {
	return i.moved > 0 || slices.Contains(t.PendingRefunds, i.amount)
}

// left returns the part of the payment that has not been returned to the buyer, and is not about to be.
func (t *trade) left() int64 { return t.Kept() + t.Redirected - t.transferred - t.sumPending() }

func (t *trade) sumPending() (total int64) {
	for _, amount := range t.PendingRefunds {
		total += amount
	}
	return total
}

// awaitsFunds reports whether a voucher or a bank debit can still pay the trade.
func (t *trade) awaitsFunds() bool { return t.debiting || t.hasVoucher }
