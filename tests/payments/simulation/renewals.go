//go:build simulation

package simulation

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

// renewalKinds are the actions that withRenewals enables.
var renewalKinds = []string{"change the price", "change the card"}

// renewalCards are the saved test cards for renewals. One pays immediately, one takes days, and two are declined.
var renewalCards = []method{
	directDebits[0],
	{stripe, "slow renewal", true, map[string]any{"payment_method": "pm_card_indiaRecurringMandateSetupAndRenewalsSuccess", "off_session": true}},
	{stripe, "renewal without funds", true, map[string]any{"payment_method": "pm_card_chargeDeclinedInsufficientFunds", "off_session": true}},
	{stripe, "revoked renewal", true, map[string]any{"payment_method": "pm_card_revokedAuthorization", "off_session": true}},
}

// withRenewals changes a setup to simulate a subscription whose price or card changes. The shop follows the
// instructions in every error response. Besides the saved cards that renewals charge, the buyer has one payment method
// for paying the order themselves.
func (s setup) withRenewals(seed uint64) setup {
	r := newRandom(seed, "renewal setup")
	own := pick(r, methods...)
	s.obeys, s.providers = true, slices.Compact([]string{stripe, own.provider})
	s.methods = []method{pick(r, renewalCards...), pick(r, renewalCards[1:]...), own}
	s.neighbor, s.listed, s.losses, s.stock = false, nil, 0, 5
	s.plans = []orderPlan{{items: true, lifetime: pick(r, 0, 40*time.Minute, 40*time.Minute, 3*day)}}
	maps.Copy(s.weights, map[string]int{
		"charge": 6, "charge a finished order": 2, "wait": 8, "pay": pick(r, 1, 6), "end bank debit": 1, "refund": 0,
		"change the price": pick(r, 0, 3), "change the card": pick(r, 0, 3),
	})
	return s
}

// addRenewalActions adds actions in which the subscription's price or card changes, and the renewal job then runs again
// with its last key.
func (w *world) addRenewalActions(a actions) {
	for _, o := range w.orders {
		last := w.lastCharge(o)
		if !w.obeys || last == nil || last.body["off_session"] == nil {
			continue
		}
		change := func(edit func(body map[string]any)) {
			i := &intent{name: w.newName(opCharge), op: opCharge, order: o, method: last.method, amount: price, body: maps.Clone(last.body)}
			edit(i.body)
			i.key, i.keySince, w.intents = last.key, last.keySince, append(w.intents, i)
			w.logf("the subscription of %s has changed", o)
			w.send(i)
		}
		a.addIf(true, "change the price", o.String(), func(*rand.Rand) { change(func(body map[string]any) { body["amount"] = price + 100 }) })
		a.addIf(true, "change the card", o.String(), func(*rand.Rand) {
			change(func(body map[string]any) {
				body["customer"], body["payment_method"] = w.saveCard(last.method.fields["payment_method"])
			})
		})
	}
}

// obeyRejection makes the shop follow the instructions in the error message of a refused charge. The shop reads the
// message text and ignores the error code. It knows only what the API tells it.
func (w *world) obeyRejection(i *intent) {
	o := i.order
	switch says := func(words string) bool { return strings.Contains(strings.ToLower(i.last.Detail), words) }; {
	case !w.obeys || i.op != opCharge:
	case says("before you use a new key"):
		if w.get(o.shop, "orders", o.id).PaidChargeID == "" {
			w.sendWithNewKey(i)
		}
	case says("only when its status is closed"):
		if w.cancel(o); w.get(o.shop, "orders", o.id).Status == "closed" {
			w.replaceOrder(o)
		}
	case says("create a new order"):
		w.replaceOrder(o)
	}
}

// replaceOrder charges the same purchase under another order ID, which payonce cannot link to the first.
func (w *world) replaceOrder(o *order) {
	if o.replacement != nil || o.isReplacement {
		return
	}
	o.replacement = &order{orderPlan: orderPlan{items: true}, shop: o.shop, id: "again1", view: newView(), isReplacement: true}
	w.orders = append(w.orders, o.replacement)
	w.logf("the shop replaces %s", o)
	w.count("order replaced as advised")
	w.chargeBy(o.replacement, renewalCards[0])
}

// checkReplacement applies when the shop has replaced order o with a new order (see replaceOrder). If both orders were
// paid, o must have a paid_after_close case (invariant 8).
func (w *world) checkReplacement(o *order, cases []ledger.Case) {
	if o.replacement != nil && o.view.confirmed && o.replacement.view.confirmed && !slices.ContainsFunc(cases, func(c ledger.Case) bool {
		return c.OrderID == o.id && c.Kind == "paid_after_close"
	}) {
		w.violateOrderf(o, "harmful_advice/new_order", "%s was replaced as advised, and both orders are paid", o)
	}
}

// buyerVisit is the time that a buyer has to finish a payment that they started. Until it has passed, an off-session
// charge such as a renewal must not close that payment. The value comes from docs/orders.md.
const buyerVisit = time.Hour

// mustWait reports whether charge_in_progress is a correct response to charge i even if no direct debit is in
// progress. It is correct in three situations:
//   - i is off-session, and the buyer has been given a voucher with which to pay the order.
//   - i is off-session, and the buyer started a charge of the order less than buyerVisit ago.
//   - The order has expired or was cancelled but is not closed yet, and an earlier charge may still pay it.
func (w *world) mustWait(i *intent) bool {
	o, now := i.order, clock.Now()
	others := slices.DeleteFunc(slices.Clone(w.intents), func(other *intent) bool { return other.order != o || other.op != opCharge })
	if i.body["off_session"] != nil && (o.hadVoucher || slices.ContainsFunc(others, func(other *intent) bool {
		return other.body["off_session"] == nil && now.Sub(other.sentAt) < buyerVisit
	})) {
		return true
	}
	recorded := w.get(o.shop, "orders", o.id)
	isOver := !recorded.CancelledAt.IsZero() || !recorded.ExpiresAt.IsZero() && !recorded.ExpiresAt.After(now)
	return isOver && recorded.Status != "closed" && (len(others) > 1 || len(i.requests) > 1) &&
		w.mayStillBePaid(o, recorded.ExpiresAt)
}

// mayStillBePaid judges by the providers' ledger whether an order that is over may stay open. Once nothing can pay it,
// payonce has the time limit for an unknown result to find that out.
func (w *world) mayStillBePaid(o *order, expiresAt time.Time) bool {
	if slices.ContainsFunc(o.trades, func(t *trade) bool { return t.Payable || t.Paid > 0 }) {
		return true
	}
	ends := []time.Time{cmp.Or(o.cancelledAt, expiresAt), w.lastFaultAt, w.lostAt}
	// Alipay has no trade until the buyer opens its link or QR code, and nothing can close those before they expire.
	if slices.ContainsFunc(w.intents, func(i *intent) bool { return i.order == o && i.method.provider == alipay }) {
		ends = append(ends, expiresAt)
	}
	return clock.Now().Sub(slices.MaxFunc(ends, time.Time.Compare)) < afterWindow+maxBackoff
}
