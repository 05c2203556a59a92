//go:build simulation

package simulation

import (
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

// checkAccounts compares what payonce shows of each payment with the ledger and the actors' decisions (invariant 13).
// Lost commits can lose a promise, a transfer's record and a write-off, so it leaves out the orders that had any.
func (w *world) checkAccounts() {
	if !w.ships || w.aborted {
		return
	}
	for _, o := range w.orders {
		w.checkShortTransfers(o)
		paid := o.payments()
		isEventful := len(paid) > 1 || !o.refusedAt.IsZero() || slices.ContainsFunc(paid, func(t *trade) bool {
			return t.most > 0 || len(t.Entries) > 1 || o.view.payment != t
		})
		if len(paid) == 0 || !isEventful || w.hasLostCommits(o) {
			continue
		}
		page, debts := w.readScreens(o)
		for _, t := range paid {
			if shown := page.FindAccount(w.findChargeID(t)); shown.ChargeID != "" {
				w.checkDelivery(t, shown, page)
				w.checkDebt(t, shown, debts[shown.ChargeID])
				w.checkAdvisedAmount(t, shown, page)
				w.checkExcess(t, shown)
			}
		}
	}
}

// screens is what staff see of an order while its rows have this version.
type screens struct {
	version string
	page    operator.Order
	debts   map[string]operator.OrderLine
}

// versionSQL identifies the present state of an order's rows, by the transactions that wrote them.
const versionSQL = `
SELECT concat_ws('/', (SELECT string_agg(xmin::text, ' ') FROM payments.orders WHERE order_id = $1),
                      (SELECT string_agg(xmin::text, ' ') FROM payments.movements WHERE order_id = $1),
                      (SELECT string_agg(xmin::text, ' ') FROM payments.returns WHERE order_id = $1),
                      (SELECT string_agg(xmin::text, ' ') FROM payments.cases WHERE order_id = $1))`

// readScreens returns an order's page and its debts. Reading them costs more than most steps, so it does so only if the
// order's rows have changed.
func (w *world) readScreens(o *order) (operator.Order, map[string]operator.OrderLine) {
	version := queryAll[string](o.shop.installation.db, versionSQL, o.id)[0]
	if o.screens.debts == nil || version != o.screens.version {
		o.screens = screens{version, w.readPage(o), w.listDebts(o)}
	}
	return o.screens.page, o.screens.debts
}

// shortAmount is what arrives of a short transfer.
const shortAmount = price * 85 / 100

// checkShortTransfers requires one open case for each transfer that waits at the provider because it is too small. The
// cases are counted, because that of a Checkout Session names the session and not its payment.
func (w *world) checkShortTransfers(o *order) {
	short := slices.DeleteFunc(slices.Clone(o.trades), func(t *trade) bool { return !t.isShort })
	if len(short) == 0 || slices.ContainsFunc(short, func(t *trade) bool { return !w.isReported(t) }) {
		return
	}
	waiting := slices.DeleteFunc(short, func(t *trade) bool { return t.Paid > 0 })
	cases := slices.DeleteFunc(w.listCasesOf(o), func(c ledger.Case) bool {
		return !c.IsOpen("amount_mismatch") || c.Detail.Amount != shortAmount
	})
	if len(cases) != len(waiting) {
		w.violatef("account/short_transfer", "%s has %d short transfers and %d cases", o, len(waiting), len(cases))
	}
}

// listDebts returns an order's rows of the owed list, by the ID of the charge.
func (w *world) listDebts(o *order) map[string]operator.OrderLine {
	query := operator.Query{State: operator.StateOwed, Merchant: o.shop.name, Limit: 100}
	owed, err := o.shop.installation.db.desk.Orders(w.t.Context(), query)
	require.NoError(w.t, err)
	debts := map[string]operator.OrderLine{}
	for _, row := range owed.Rows {
		debts[row.ChargeID] = row
	}
	return debts
}

// checkDelivery requires that an order is not deliverable once payonce has learnt that its money is gone, or while all
// of it is promised back.
func (w *world) checkDelivery(t *trade, shown operator.Account, page operator.Order) {
	if !page.Deliverable || *page.PaidChargeID != shown.ChargeID {
		return
	}
	least, _ := w.findPromise(t)
	isGone := w.sumReturned(t)-t.mayBeReplaced >= t.Paid || t.Disputed > 0 && !t.disputeLost
	switch {
	case isGone && (t.isShown || w.isInformed(t, shown)):
		w.violatef("account/gone_but_deliverable", "%s is deliverable, but %d of %s has gone back, with %d disputed",
			t.order, w.sumReturned(t), t.name, t.Disputed)
	case least >= t.Paid && t.unannounced == 0:
		w.violatef("account/promised_but_deliverable", "%s is deliverable, but all of %s is promised", t.order, t.name)
	}
}

// checkDebt requires that each debt is being refunded, or is listed with its true amount and provider.
func (w *world) checkDebt(t *trade, shown operator.Account, listed operator.OrderLine) {
	least, most := w.findDebt(t)
	// Without a webhook, payonce cannot know that money has come back.
	mayOvercount := !w.isAnnounced(t.order) &&
		slices.ContainsFunc(t.order.payments(), func(p *trade) bool { return p.Bounced || p.EverDisputed })
	sending := shown.Underway - shown.Awaited - t.sumPending()
	if least > 0 {
		w.count("debt checked, hold:", shown.Hold)
	}
	switch {
	case !t.isProven() && listed.Owed > 0:
		w.violatef("account/false_debt", "nothing proves the debt of %s, and %d is listed", t.name, listed.Owed)
	case t.isMismatch() && t.isProven() && !w.mayDoubt(t) && shown.Hold != "":
		w.violatef("account/needless_hold", "the debt of %s is known, and it has the hold %s", t.name, shown.Hold)
	case shown.Hold != "":
		if least > max(sending, 0) && !mayOvercount && !w.hasHoldCase(t) {
			w.violatef("account/debt_forgotten", "%d of %s is owed under a hold without a case", least, t.name)
		}
	case listed.Owed+max(sending, 0) < least && !mayOvercount:
		w.violatef("account/debt_forgotten", "%d of %s is owed, and %d is listed", least, t.name, listed.Owed)
	case listed.Owed > most && (w.isInformed(t, shown) || t.isShown):
		w.violatef("account/false_debt", "%d of %s is owed, and %d is listed", most, t.name, listed.Owed)
	case listed.Owed > 0 && *listed.Provider != t.Provider:
		w.violatef("account/false_provider", "the debt of %s is listed under %s", t.name, *listed.Provider)
	case listed.Owed > 0 && listed.Currency != t.currency():
		w.violatef("account/false_currency", "the debt of %s is listed in %s", t.name, listed.Currency)
	}
}

// mayDoubt reports whether payonce may lack the proof that a payment is its own, or the amount of a refund.
func (w *world) mayDoubt(t *trade) bool {
	return t.Provider == alipay && w.walletRules.OmitPassback || t.Provider != stripe && t.Refunded > 0
}

// hasHoldCase reports whether an open case asks staff about a payment whose debt is unknown.
func (w *world) hasHoldCase(t *trade) bool {
	return slices.ContainsFunc(w.listCasesOf(t.order), func(c ledger.Case) bool {
		if t.mustBeHeld() {
			return c.IsOpen(heldKinds...) && c.Detail.TradeNo == t.TradeNo
		}
		return c.IsOpen("order_held", "refunded_at_provider", "unverified_payment", "second_payment",
			"paid_after_close", "refund_failed")
	})
}

// repayingActions are the actions that tell staff to give the buyer the amount that the case shows.
var repayingActions = []casetext.Action{
	casetext.RefundAgain, casetext.RepayOutside, casetext.RefundExtra, casetext.RefundAtProvider,
}

// checkAdvisedAmount requires that no case advises to return more than is owed.
func (w *world) checkAdvisedAmount(t *trade, shown operator.Account, page operator.Order) {
	_, most := w.findDebt(t)
	for _, c := range keepAccountCases(page.Cases) {
		action := c.Describe(i18n.Locale{}).Action
		if c.State.ChargeID == shown.ChargeID && slices.Contains(repayingActions, action) && c.State.Owed > most &&
			(t.isShown || w.isInformed(t, shown)) {
			w.violatef("account/harmful_advice", "case %s says %s for %d, but %d of %s is owed",
				c.Kind, action, c.State.Owed, most, t.name)
		}
	}
}

// checkExcess requires a case if the buyer has got more than was promised.
func (w *world) checkExcess(t *trade, shown operator.Account) {
	_, most := w.findPromise(t)
	received := t.sumReceived()
	if shown.Hold != "" { // A write-off under a hold may stand for a refund that is in the ledger.
		received -= sum(t.unrecorded)
	}
	if received <= max(most, t.reviewed)+t.sumReplacedTransfers() || !w.isInformed(t, shown) {
		return
	}
	w.count("excess checked")
	kinds := []string{"refunded_twice", "unknown_refund"}
	if t.isAmountUnknown { // Only staff can see the excess. The hold's case tells them what has gone back.
		kinds = append(kinds, "amount_mismatch")
	}
	if !(ledger.Order{Cases: w.listCasesOf(t.order)}).HasOpenCase(kinds...) {
		w.violatef("account/excess_unreported", "the buyer has %d of %s, and %d was promised", received, t.name, most)
	}
}

// checkSent runs when a provider accepts a refund from payonce. All that payonce knows to have gone back must then be
// within the promise, counting the transfers that were only written off.
func (w *world) checkSent(t *trade) {
	if !w.ships || w.hasLostCommits(t.order) {
		return
	}
	_, most := w.findPromise(t)
	known := t.sumReceived() + t.sumPending()
	if !t.wasAnnounced {
		known -= t.unannounced
	}
	if known > min(most+t.sumReplacedTransfers(), t.Paid) {
		w.violatef("account/sent_too_much", "%d of %s has gone back, and %d was promised", known, t.name, most)
	}
}
