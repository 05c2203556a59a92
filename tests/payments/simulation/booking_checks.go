//go:build simulation

package simulation

import (
	"slices"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

// booking is payonce's row of a payment, with its account.
type booking struct {
	ID       string `json:"movement_id"`
	Kind     string `json:"kind"`
	Merchant string `json:"merchant"`
	OrderID  string `json:"order_id"`
	Provider string `json:"provider"`
	TradeNo  string `json:"trade_no"`
	Amount   int64  `json:"amount"`
	Currency string `json:"currency"`
	// PaysOrder means that the payment is its order's own.
	PaysOrder bool             `json:"pays_order"`
	Account   operator.Account `json:"balance"`
	// Disputed counts only this payment's own disputes, open or lost.
	Disputed int64 `json:"disputed"`
}

const bookingsSQL = `
SELECT to_jsonb(m) || jsonb_build_object(
           'balance', payments.get_account(m.merchant, m.movement_id),
           'disputed', (SELECT s.lost + s.contested FROM payments.sum_returns(m) AS s),
           'pays_order', EXISTS (SELECT FROM payments.orders AS o WHERE o.paid_charge_id = m.movement_id))
  FROM payments.movements AS m
 WHERE m.kind IN ('charge', 'provisional_charge') AND m.status = 'succeeded' AND m.order_id LIKE $1
 ORDER BY m.created_at`

// listBookings returns the payments of the orders whose ID matches a pattern of LIKE.
func listBookings(in *installation, pattern string) []booking {
	return queryAll[booking](in.db, bookingsSQL, pattern)
}

func (b booking) isOf(t *trade) bool { return b.Provider == t.Provider && b.TradeNo == t.TradeNo }

// wasHeard reports whether the installation of a payment's order has acknowledged the webhook of that payment.
func (w *world) wasHeard(t *trade) bool {
	return slices.ContainsFunc(w.webhooks, func(h *webhook) bool {
		return h.TradeNo == t.TradeNo && h.acknowledged && h.isFor(t.order.shop) &&
			(h.Event == "paid" || h.Event == "told" && t.isAmountUnknown)
	})
}

// checkBookings runs at rest. It requires that each payment that a provider has reported is in one account, and that
// no other is (invariant 14).
func (w *world) checkBookings(in *installation) {
	all := listBookings(in, "%")
	for _, b := range all {
		if !slices.ContainsFunc(w.trades, func(t *trade) bool { return t.Paid > 0 && b.isOf(t) }) {
			w.violatef("booking/invented/"+b.Provider, "%s has a payment of %d that nobody made", b.OrderID, b.Amount)
		}
	}
	for _, t := range w.trades {
		rows := slices.DeleteFunc(slices.Clone(all), func(b booking) bool { return !b.isOf(t) })
		isOwn := t.Paid > 0 && t.order.shop.installation == in
		switch {
		case len(rows) > 1:
			w.violatef("booking/twice/"+t.Provider, "%s is stored %d times", t.name, len(rows))
		case len(rows) == 1:
			w.checkBooking(in, t, rows[0])
		case !isOwn || t.wasCancelled() || w.isLeftAlone(t):
		case w.wasHeard(t) && !w.hasLostCommits(t.order) || t.isListed:
			w.violateOrderf(t.order, "booking/missing/"+t.Provider, "%s of %s is in no account", t.name, t.order)
		}
	}
}

// wasCancelled reports whether payonce has cancelled a direct debit after its money had moved. The provider then
// reports a closed trade and no payment.
func (t *trade) wasCancelled() bool {
	return t.debit != nil && t.Provider != stripe && t.Refunded == t.Paid
}

func (w *world) checkBooking(in *installation, t *trade, b booking) {
	o := t.order
	w.count("booking checked:", b.Kind)
	// Without a mark and a prefix, nothing proves that a payment is the other installation's.
	if o.shop.installation != in {
		if w.prefixes {
			w.violateOrderf(o, "foreign_payment_booked/"+t.Provider, "%s has booked %s of %s", in.name, t.name, o)
		}
		return
	}
	if b.Merchant != o.shop.name && b.Merchant != o.shop.account {
		w.violateOrderf(o, "foreign_payment_booked/"+t.Provider, "%s has booked %s of %s", b.Merchant, t.name, o)
	}
	if !t.isAmountUnknown && (b.Amount != t.Paid || b.Currency != t.currency()) {
		w.violateOrderf(o, "booking/amount/"+t.Provider, "%s is %d %s, and is booked as %d %s",
			t.name, t.Paid, t.currency(), b.Amount, b.Currency)
	}
	if t.mustBeHeld() {
		w.count("held payment checked:", t.Provider)
		if b.PaysOrder {
			w.violateOrderf(o, "booking/held_pays/"+t.Provider, "%s matches no request, and pays %s", t.name, o)
		}
	}
	if w.isInformed(t, b.Account) {
		w.checkReturns(t, b)
	}
}

// checkReturns requires that a payment's account has the refunds and disputes of the ledger.
func (w *world) checkReturns(t *trade, b booking) {
	if want := t.sumRefunded() + t.transferred; b.Account.Refunded != want {
		w.violateOrderf(t.order, "booking/refunded/"+t.Provider, "%d of %s is refunded, and its account has %d",
			want, t.name, b.Account.Refunded)
	}
	if b.Disputed != t.Disputed {
		w.violateOrderf(t.order, "booking/disputed/"+t.Provider, "%d of %s is disputed, and its account has %d",
			t.Disputed, t.name, b.Disputed)
	}
	isOpen := func(c ledger.Case) bool { return c.IsOpen(heldKinds...) && c.Detail.TradeNo == t.TradeNo }
	if t.mustBeHeld() && !t.isAmountUnknown && t.sumRefunded()+t.transferred >= t.Paid &&
		slices.ContainsFunc(w.listCasesOf(t.order), isOpen) {
		w.violateOrderf(t.order, "booking/stale_case/"+t.Provider, "all of %s has gone back, and its case is open", t.name)
	}
}
