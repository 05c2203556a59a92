//go:build simulation

package simulation

import (
	"math/rand/v2"
	"net/http"
)

// The actions that withFulfilment enables.
const (
	openStatusPage   = "open the status page"
	staffRefuse      = "refuse by hand"
	staffRefund      = "refund by hand"
	staffRepay       = "repay by hand"
	staffResolve     = "restock"
	endPendingRefund = "end a pending refund"
	staffErr         = "record a wrong repayment"
	staffClose       = "close a case without repaying"
	staffDecide      = "decide about a held order"
)

var fulfilmentKinds = []string{
	openStatusPage, staffRefuse, staffRefund, staffRepay, staffResolve, endPendingRefund, staffErr, staffClose,
	staffDecide,
}

func (w *world) addFulfilmentActions(a actions) {
	if !w.ships {
		return
	}
	for _, o := range w.orders {
		a.addIf(o.created, openStatusPage, o.String(), func(*rand.Rand) {
			w.logf("the buyer of %s opens the status page", o)
			w.syncOrder(o)
		})
		a.addIf(o.created && o.decision == undecided, staffRefuse, o.String(), func(*rand.Rand) { w.refuseByHand(o) })
		for _, t := range w.findPaying(o) {
			a.addIf(t.left() > 0, staffRefund, o.String(), func(r *rand.Rand) { w.refundByHand(t, w.pickReturn(t, r)) })
			a.addIf(t.left() > 0, staffRepay, o.String(), func(r *rand.Rand) { w.repayByHand(t, r) })
			a.addIf(t.left() > 0, staffErr, o.String(), func(r *rand.Rand) { w.recordWrongRepayment(t, r) })
		}
	}
	for _, t := range w.trades {
		a.addIf(len(t.PendingRefunds) > 0, endPendingRefund, t.name, func(r *rand.Rand) {
			w.endRefund(t, chance(r, 0.5))
		})
	}
	for _, c := range listCases(w.installations[0]) {
		a.addIf(c.IsOpen("oversold"), staffResolve, c.OrderID, func(*rand.Rand) {
			w.writeOff(w.orderOfCase(w.installations[0], c), c.ID)
		})
		name := c.OrderID + " " + c.Kind
		a.addIf(c.IsOpen("refund_failed", "refusal_blocked", "refunded_at_provider"), staffClose, name,
			func(*rand.Rand) { w.closeWithoutRepaying(c) })
		a.addIf(c.Kind == "order_held" || c.Kind == "refund_failed", staffDecide, name,
			func(r *rand.Rand) { w.decideHold(c, r) })
	}
}

// refuseByHand refuses an order. If it was shipped, the goods have come back.
func (w *world) refuseByHand(o *order) {
	w.logf("staff decide against %s", o)
	w.markSoldOut(o)
	if o.shipments = 0; !w.refuse(o) {
		w.disarmFaults()
		w.refuse(o)
	}
}

// isAtRest reports whether no refund of the payment can be on its way. Only then may staff combine a bank transfer
// with refunds, because the provider cannot keep their sum within the payment.
func (w *world) isAtRest(t *trade) bool {
	status, state := w.requestOrder(t.order, http.MethodGet, "")
	return (status == http.StatusOK || !t.order.created) && state.Refunding == 0 &&
		len(w.timers)+len(t.PendingRefunds)+len(t.OpenRefunds) == 0
}

func (w *world) pickReturn(t *trade, r *rand.Rand) int64 {
	return min(pick(r, int64(300+w.step), price, price), t.left())
}

// refundByHand refunds a part of the payment or all that is left. Staff give up after any error.
func (w *world) refundByHand(t *trade, amount int64) {
	o := t.order
	if t.transferred > 0 && !w.isAtRest(t) {
		return
	}
	w.allowReturn(o)
	o.staffRefunded = true
	o.touch()
	i := &intent{name: w.newName(opRefund), op: opRefund, order: o, amount: amount}
	i.body = map[string]any{"order_id": o.id, "refund_id": i.name, "amount": i.amount}
	o.asked += i.amount
	least, most := t.least, t.most
	w.promise(t, i.amount)
	w.sendRefund(i)
	if i.last.code == http.StatusCreated || i.last.code == http.StatusPaymentRequired ||
		w.get(o.shop, "refunds", i.name).code == http.StatusOK {
		o.refunds = append(o.refunds, i)
	} else { // payonce did not take the request.
		t.least, t.most = least, most
	}
}

// sendRefund sends a refund for staff, with a new key.
func (w *world) sendRefund(i *intent) {
	o, sent := i.order, &request{intent: i}
	w.logf("staff send %s of %s (%d)", i.name, o, i.amount)
	o.touch()
	w.runAs(cause{request: sent}, func() {
		i.last = w.call(o.shop, http.MethodPost, "/v1/refunds", w.newName("key"), i.body)
	})
	w.notef("%s %s", i.last, i.last.ProviderCode)
	w.count("response refund by staff", i.last.String())
	// After a rejection, payonce must ask the provider, whose response shows a full refund or a dispute.
	if i.last.code == http.StatusPaymentRequired && w.trouble.fault == "" {
		for _, t := range w.findPaying(o) {
			// WeChat Pay says only that there is some refund, which may be one that payonce knows.
			isVague := t.Provider == wechat && (t.Refunded > t.unannounced || t.Bounced)
			t.isShown = t.isShown || t.sumRefunded() == t.Paid && !isVague || t.Disputed == t.Paid
		}
	}
	w.recordTransitions(o.shop.installation)
}

func (w *world) repayByHand(t *trade, r *rand.Rand) {
	if w.isAtRest(t) {
		w.logf("staff repay the buyer of %s", t.order)
		// A colleague may have made a transfer and not recorded it.
		t.order.staffRefunded, t.repaidBlindly = true, t.repaidBlindly || len(t.unrecorded) > 0
		w.transfer(t, w.pickReturn(t, r), nil)
	}
}
