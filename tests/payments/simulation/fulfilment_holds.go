//go:build simulation

package simulation

import (
	"errors"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

// readPage returns what the console shows of an order. It adds the payments that came while the order was unknown, and
// their cases, which are filed under the provider account.
func (w *world) readPage(o *order) operator.Order {
	in := o.shop.installation
	in.db.syncClock()
	page, err := in.db.desk.Order(w.t.Context(), o.shop.name, o.id)
	if !slices.ContainsFunc(o.trades, func(t *trade) bool { return t.isUnrequested }) {
		require.NoError(w.t, err)
		return page
	}
	if !errors.Is(err, operator.ErrNotFound) {
		require.NoError(w.t, err)
	}
	for _, b := range listBookings(in, o.id) {
		if b.Merchant != page.Merchant || page.ID == "" {
			page.Payments = append(page.Payments, b.Account)
		}
	}
	page.Cases, err = in.db.desk.Cases(w.t.Context(), operator.CaseFilter{OrderID: o.id, Limit: 100})
	require.NoError(w.t, err)
	return page
}

func (w *world) listCasesOf(o *order) []ledger.Case {
	in := o.shop.installation
	return slices.DeleteFunc(listCases(in), func(c ledger.Case) bool { return w.orderOfCase(in, c) != o })
}

// keepAccountCases returns those of the cases that are open, and about a debt or hold.
func keepAccountCases(cases []operator.Case) []operator.Case {
	return slices.DeleteFunc(slices.Clone(cases), func(c operator.Case) bool {
		return c.ResolvedAt != nil || c.State == nil || c.State.Follows == ""
	})
}

// readAccountCase returns a case as the console shows it, in a list that is empty unless it is an open debt or hold.
func (w *world) readAccountCase(o *order, id int64) []operator.Case {
	filter := operator.CaseFilter{ID: id, State: "open", Limit: 1}
	cases, err := o.shop.installation.db.desk.Cases(w.t.Context(), filter)
	require.NoError(w.t, err)
	return keepAccountCases(cases)
}

func (w *world) findPayment(o *order, chargeID string) *trade {
	for _, t := range o.payments() {
		if w.findChargeID(t) == chargeID {
			return t
		}
	}
	return nil
}

// writeOff closes a case. For a debt or hold, that is a decision about the amount that the case shows.
func (w *world) writeOff(o *order, id int64) {
	w.logf("staff close a case of %s", o)
	for _, c := range w.readAccountCase(o, id) {
		if t := w.findPayment(o, c.State.ChargeID); t != nil && c.State.AtStake > 0 {
			w.noteWriteOff(t, id, c.State.AtStake)
		}
	}
	w.useDesk(o, func(desk *operator.Desk, _ operator.Order) error {
		_, err := desk.ResolveCase(w.t.Context(), id, "staff", "settled")
		return err
	})
}

// useDesk lets staff act on an order as the console shows it now.
func (w *world) useDesk(o *order, act func(*operator.Desk, operator.Order) error) {
	in := o.shop.installation
	in.db.syncClock()
	stop := w.checkInMeanwhile(in)
	err := act(in.db.desk, w.readPage(o))
	stop()
	require.NoError(w.t, err)
	o.touch()
	w.recordTransitions(in)
}

// recordWrongRepayment records a transfer that nobody made, and reverses it. Sometimes only the amount was wrong, and
// staff then record the right one.
func (w *world) recordWrongRepayment(t *trade, r *rand.Rand) {
	o := t.order
	if !w.isAtRest(t) {
		return
	}
	wrong := operator.Repayment{
		Reference: w.newName("mistake"), Amount: w.pickReturn(t, r), Actor: "staff", Reason: "a mistake",
	}
	before := t.decisions
	wrong.ChargeID = w.findChargeID(t)
	w.payDebtFirst(t, wrong.Amount)
	w.logf("staff record a repayment of %d on %s by mistake, and reverse it", wrong.Amount, o)
	w.useDesk(o, func(desk *operator.Desk, shown operator.Order) error {
		result, err := desk.RecordRepayment(w.t.Context(), shown, wrong)
		if err == nil && result.IsRecorded() {
			o.mistaken = append(o.mistaken, wrong.Amount)
			_, err = desk.ReverseRepayment(w.t.Context(), shown, wrong)
		}
		return err
	})
	if right := int64(300 + w.step); chance(r, 0.3) && right < wrong.Amount {
		o.staffRefunded, t.decisions = true, before
		// A colleague may have made a transfer and not recorded it.
		t.repaidBlindly = t.repaidBlindly || len(t.unrecorded) > 0
		w.transferAs(wrong.Reference, t, right, nil)
	}
}

// closeWithoutRepaying closes a case although the buyer has got nothing.
func (w *world) closeWithoutRepaying(c ledger.Case) {
	o := w.orderOfCase(w.installations[0], c)
	o.closedCases++
	w.writeOff(o, c.ID)
}

// decideHold takes one of the three choices of a debt or hold. Staff may also deliver after the case was closed.
func (w *world) decideHold(c ledger.Case, r *rand.Rand) {
	o := w.orderOfCase(w.installations[0], c)
	for _, t := range w.findPaying(o) {
		switch choice := r.IntN(3); {
		case choice == 0 && c.ResolvedAt == nil:
			w.count("held order", "kept")
			w.writeOff(o, c.ID)
		case choice == 1 && c.ResolvedAt == nil && t.left() > 0:
			w.count("held order", "refund")
			w.refundByHand(t, w.pickReturn(t, r))
		case len(t.unrecorded) == 0: // Staff know their own transfers.
			w.deliverByHand(t)
		}
	}
}

// deliverByHand withdraws the unpaid part of a promise, and the latest write-offs if they leave nothing.
func (w *world) deliverByHand(t *trade) {
	w.useDesk(t.order, func(desk *operator.Desk, page operator.Order) error {
		if page.Hold == nil {
			return nil
		}
		shown := page.FindAccount(*page.PaidChargeID)
		isInformed := w.isInformed(t, shown)
		outcome, err := desk.DeliverOrder(w.t.Context(), page, *page.Hold, "staff", "the buyer wants the goods")
		w.logf("staff deliver %s: %s", t.order, outcome)
		w.count("held order", string(outcome))
		if outcome != operator.OrderDelivered {
			return err
		}
		for left := shown.WrittenOff; page.Hold.Amount <= left-shown.Replaced && len(t.writtenOff) > 0; {
			latest := slices.Max(slices.Collect(maps.Keys(t.writtenOff)))
			left -= t.writtenOff[latest]
			t.undo(latest)
		}
		if t.isShown = false; isInformed {
			gone := t.sumGone() + t.Stranded
			t.least, t.most = min(t.least, gone-t.mayBeReplaced), min(t.most, gone)
		} else {
			t.least = 0
		}
		return err
	})
}

// checkHolds requires a cause for each hold. Nobody has promised the money of a dispute that is open or was won.
func (w *world) checkHolds(o *order) {
	promised := o.asked
	for _, amount := range o.mistaken {
		promised += amount
	}
	for _, t := range o.payments() {
		promised += t.transferred
	}
	isExplained := promised >= price || !o.refusedAt.IsZero() || w.hasLostCommits(o) ||
		slices.ContainsFunc(o.payments(), func(t *trade) bool { return t.staffRefunded || t.everLost })
	for _, c := range listCases(o.shop.installation) {
		if c.OrderID == o.id && c.Kind == "order_held" && !isExplained {
			w.violatef("fulfilment/needless_hold", "%s is held, but only %d was ever promised", o, promised)
		}
	}
}

// checkPromise requires that a refund that the order's page promised is tried, unless something has happened since.
func (w *world) checkPromise(o *order, before, now observation) {
	if before.Step == "refund_due" && now.Step != "refund_due" && now.Tries == before.Tries &&
		now.Entries == before.Entries && now.Windows == before.Windows && now.losses == before.losses {
		w.violatef("fulfilment/false_promise", "the page of %s promised a refund, and none was sent", o)
	}
}
