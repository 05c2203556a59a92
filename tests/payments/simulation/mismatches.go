//go:build simulation

package simulation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/pspsim"
)

const (
	otherCurrency = "USD"
	// clockSkew is how much older than its charge a payment may seem (docs/reference/orders.md).
	clockSkew = time.Minute
)

// addMismatchActions lets buyers pay another amount or currency than the shop has asked for.
func (w *world) addMismatchActions(a actions) {
	for _, o := range w.offers {
		t := cmp.Or(o.opened, w.tradeBehind(o.next))
		isPayable := !o.dead && (t == nil && o.link() != "" || t != nil && t.Payable && !t.awaitsFunds())
		a.addIf(isPayable, payOtherwise, o.name, func(r *rand.Rand) {
			if provider := o.intent.method.provider; provider == twoctwop && chance(r, 0.6) {
				w.payUnknownAmount(t, pick(r, "pay_less", "pay_part", "pay_more"))
			} else {
				w.payInstead(pickMismatch(r, provider), func() { o.dead = !w.useOffer(o, t, "pay") })
			}
		})
	}
	for _, t := range w.trades {
		isPrompted := t.Payable && t.debit != nil && t.debit.intent.method.name == passwordCode
		a.addIf(isPrompted, payOtherwise, t.name, func(r *rand.Rand) {
			w.payInstead(pickMismatch(r, t.Provider), func() { w.act("buyer", t, "pay") })
		})
	}
	debits := slices.DeleteFunc(slices.Clone(w.methods), func(m method) bool { return !m.direct })
	for _, o := range w.orders {
		a.addIf(len(debits) > 0 && o.isOpen(), debitOtherwise, o.String(), func(r *rand.Rand) {
			m := pick(r, debits...)
			w.payInstead(pickMismatch(r, m.provider), func() { w.chargeBy(o, m) })
		})
	}
}

// pickMismatch returns too little, too much, or the right number in the wrong currency. The wallets have one currency.
func pickMismatch(r *rand.Rand, provider string) money.Money {
	if (provider == stripe || provider == twoctwop) && chance(r, 0.35) {
		return money.Money{Amount: price, Currency: otherCurrency}
	}
	return money.Money{Amount: pick[int64](r, price*70/100, price*70/100, price*120/100), Currency: currency}
}

// payInstead makes the provider take this money, if pay leads to a payment.
func (w *world) payInstead(paid money.Money, pay func()) {
	w.logf("the next payment will be %d %s", paid.Amount, paid.Currency)
	w.psp.SetNextPayment(paid)
	defer w.psp.SetNextPayment(money.Money{})
	pay()
}

// payUnknownAmount pays at 2C2P with an action whose reports say that the amount differs, but not what it is.
func (w *world) payUnknownAmount(t *trade, action string) {
	t.isAmountUnknown = w.act("buyer", t, action)
}

// awaitsFirstReport reports whether a chargeback or a full refund would hide for good that a payment's amount differs.
// 2C2P then reports only the invoice's amount, which nobody can tell from a right payment.
func (w *world) awaitsFirstReport(t *trade) bool { return t.isAmountUnknown && w.findChargeID(t) == "" }

// addOtherProgramActions adds payments that payonce never asked for, and whose webhooks reach it all the same. The shop
// may never give their order to payonce, or may do so before or afterwards.
func (w *world) addOtherProgramActions(a actions) {
	for _, o := range w.orders {
		for _, provider := range w.providers {
			isFree := !slices.ContainsFunc(o.trades, func(t *trade) bool { return t.Provider == provider }) &&
				!slices.ContainsFunc(w.intents, func(i *intent) bool { return i.order == o && i.method.provider == provider })
			a.addIf(isFree, payOtherProgram, o.String()+" "+provider, func(r *rand.Rand) {
				w.payOtherProgram(o, provider, pick[int64](r, price, price, price*70/100))
			})
		}
	}
}

func (w *world) payOtherProgram(o *order, provider string, amount int64) *trade {
	payment := pspsim.Payment{
		Provider: provider, OutTradeNo: o.id, Subject: o.subject(), Amount: amount, Currency: currency,
		Notifies: true, NotifyURL: o.shop.notifyURL(provider),
	}
	if provider == stripe {
		// payonce ignores a Stripe payment without a charge ID. This one has the old format, which proves no owner.
		payment.Mark = fmt.Sprintf("ch_%012x7%019x", w.start.UnixMilli(), w.step)
	} else {
		payment.OutTradeNo = o.shop.installation.merchants[o.shop.account].NumberPrefix + o.id
	}
	tradeNo, err := w.psp.Pay(payment)
	require.NoError(w.t, err)
	w.logf("the buyer of %s pays another program", o)
	w.readLedger()
	t := w.findTrade(tradeNo)
	t.isUnrequested = true
	w.count("buyer", provider, payOtherProgram)
	// Within a minute, a payment under the same reference could be that of a new charge, whose clock differs.
	w.advance(2 * clockSkew)
	return t
}

// isLeftAlone reports whether payonce may leave a payment to the program that asked for it. Without a prefix or a
// charge ID, only its webhook makes it payonce's business.
func (w *world) isLeftAlone(t *trade) bool {
	return t.isUnrequested && !w.prefixes && t.Provider != stripe && !w.wasHeard(t) && w.findChargeID(t) == ""
}

// currency returns the currency of a payment.
func (t *trade) currency() string { return t.Entries[0].Currency }

// isMismatch reports whether a payment has another amount or currency than every order.
func (t *trade) isMismatch() bool { return t.Paid > 0 && (t.Paid != price || t.currency() != currency) }

// mustBeHeld reports whether a payment matches no request of payonce.
func (t *trade) mustBeHeld() bool { return t.isMismatch() || t.isUnrequested }

// isProven reports whether the provider's reports show whose money a payment is, and how much.
func (t *trade) isProven() bool { return !t.isUnrequested && !t.isAmountUnknown }
