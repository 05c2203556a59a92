//go:build simulation

package simulation

import (
	"math/rand/v2"
	"net/http"
)

// writeOffs is what staff have written off of one payment.
type writeOffs struct {
	// writtenOff has the amounts by the ID of the case.
	writtenOff map[int64]int64
	// unrecorded has the transfers that staff made before they wrote a case off, and did not record.
	unrecorded map[int64]int64
	// replaced is the part of writtenOff whose money has gone back since. Up to mayBeReplaced more has, if payonce could
	// not know all that had gone back at the time.
	replaced, mayBeReplaced int64
}

// sumWrittenOff returns the most that still counts as returned only because it was written off.
func (o writeOffs) sumWrittenOff() int64 { return sum(o.writtenOff) - o.replaced }

// sumReplacedTransfers returns how much of the unrecorded transfers staff may have paid a second time. payonce takes
// that money for the payment of a debt that was only written off.
func (o writeOffs) sumReplacedTransfers() int64 {
	return min(o.replaced+o.mayBeReplaced, sum(o.unrecorded))
}

// replace lets returned money take the place of a write-off.
func (o *writeOffs) replace(amount int64) {
	o.replaced += min(amount, o.sumWrittenOff())
	o.mayReplace(0)
}

// mayReplace is like replace, for money that payonce may have counted towards a debt instead.
func (o *writeOffs) mayReplace(amount int64) {
	o.mayBeReplaced = min(o.mayBeReplaced+amount, o.sumWrittenOff())
}

// undo forgets a write-off. Returned money has replaced the oldest ones first.
func (o *writeOffs) undo(caseID int64) {
	var older int64
	for id, amount := range o.writtenOff {
		if id < caseID {
			older += amount
		}
	}
	keep := func(replaced int64) int64 { return replaced - min(max(replaced-older, 0), o.writtenOff[caseID]) }
	o.replaced, o.mayBeReplaced = keep(o.replaced), keep(o.replaced+o.mayBeReplaced)-keep(o.replaced)
	delete(o.writtenOff, caseID)
}

// noteWriteOff stores the decision behind closing a case. Money that payonce hears of only later may replace it.
func (w *world) noteWriteOff(t *trade, caseID, amount int64) {
	w.notef("that writes off %d of %s", amount, t.name)
	if t.isAmountUnknown { // The case shows the invoice's amount, and staff give up whatever was paid.
		amount += max(t.Paid-price, 0)
		t.reviewed = t.sumRefunded() + t.transferred
	}
	t.writtenOff[caseID], t.isDisowned = amount, t.isUnrequested
	if shown := w.readAccount(t); !w.isInformed(t, shown) || shown.Underway > 0 || shown.Hold != "" {
		t.mayReplace(amount)
	}
}

// addWriteOffActions lets staff return money that they have written off, in each way that is no new promise, and then
// refuse the order.
func (w *world) addWriteOffActions(a actions) {
	for _, t := range w.trades {
		if len(t.writtenOff) == 0 {
			continue
		}
		a.addIf(t.left() > 0 && t.sumWrittenOff() > 0, refundWrittenOff, t.name, func(r *rand.Rand) {
			amount := pick(r, t.sumWrittenOff(), t.sumWrittenOff(), t.sumWrittenOff()*2/3+1, t.sumWrittenOff()+100)
			w.refundWrittenOff(t, min(amount, t.left()), pick(r, inPortal, byForm, byTransfer))
		})
		a.addIf(t.order.refusedAt.IsZero() && t.order.created, refuseShipped, t.name, func(*rand.Rand) {
			w.refuseByHand(t.order)
		})
	}
}

// returnWay is how staff return money.
type returnWay string

const (
	inPortal   returnWay = "in the portal"
	byForm     returnWay = "with the form"
	byTransfer returnWay = "by transfer"
)

func (w *world) refundWrittenOff(t *trade, amount int64, way returnWay) {
	o := t.order
	if !w.isAtRest(t) {
		return
	}
	w.logf("staff return %d of %s %s, after its write-off", amount, t.name, way)
	w.count("refund after a write-off", string(way))
	w.allowReturn(o)
	// A colleague may have made a transfer and not recorded it.
	o.staffRefunded, t.repaidBlindly = true, t.repaidBlindly || len(t.unrecorded) > 0
	switch {
	case way == byTransfer:
		w.transfer(t, amount, nil)
	case way == byForm && w.isPaying(t):
		w.refundWithForm(t, amount)
	default:
		w.refundInDashboard(t, amount)
	}
}

// refundWithForm sends a refund without a refund_id. Like the console's form, it is no new promise.
func (w *world) refundWithForm(t *trade, amount int64) {
	o, before := t.order, t.decisions
	i := &intent{name: w.newName(opRefund), op: opRefund, order: o, amount: amount}
	i.body = map[string]any{"order_id": o.id, "amount": amount}
	w.payDebtFirst(t, amount)
	w.sendRefund(i)
	switch {
	case i.last.code == http.StatusCreated || i.last.code == http.StatusPaymentRequired:
		o.asked += amount
	case i.last.wantsSameKey(): // Staff cannot tell whether payonce has stored the refund.
		o.asked += amount
		surely := t.replaced - before.replaced
		t.least, t.replaced = before.least, before.replaced
		t.mayReplace(surely)
	default:
		t.least, t.most, t.writeOffs = before.least, before.most, before.writeOffs
	}
}
