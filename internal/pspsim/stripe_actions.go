package pspsim

import (
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// The events of a Checkout Session that is paid by a delayed method.
const (
	eventSessionCompleted = "session_completed"
	eventSessionPaid      = "session_paid"
	eventSessionFailed    = "session_failed"
)

// eventNeedsFunds reports a voucher or a bank transfer that waits for its buyer's money.
const eventNeedsFunds = "needs_funds"

// eventPartlyFunded reports a bank transfer of less than the intent's amount.
const eventPartlyFunded = "partly_funded"

// act implements ownActions. It simulates something that the buyer, a bank or Stripe does to the payment, such as
// declining it or failing its refund.
func (a *stripeAPI) act(t *trade, name string) (kind string, ok bool) {
	i := a.intents[t.number]
	switch name {
	case "decline":
		return eventFailed, a.declineBuyer(i)
	case "issuer_declines":
		return eventFailed, a.declineAuthenticated(i)
	case "offer_bank":
		i.offersBank = i.awaitsBuyer()
		return name, i.offersBank
	case "debit":
		return name, a.submitDelayed(i, stripeProcessing)
	case actTransfer, "voucher":
		if i.awaitsBuyer() {
			i.hasVoucher = name != actTransfer
		}
		return name, a.submitDelayed(i, stripeNeedsAction)
	case actDebitSucceeds, actDebitFails:
		return name, a.endDelayed(i, name == actDebitSucceeds)
	case "transfer_short":
		return name, a.fundPartly(i)
	case "pay_less":
		return eventPaid, a.payLess(i)
	case "clear_metadata":
		i.Values = maps.Clone(i.Values)
		maps.DeleteFunc(i.Values, func(key string, _ []string) bool { return strings.HasPrefix(key, "metadata[") })
		return name, true
	case "refund_bounces":
		return name, a.endNewestRefund(i, stripeRefundEnd{last: stripeNeedsAction})
	case "refund_resumes":
		return name, a.endNewestRefund(i, stripeRefundEnd{last: stripePending})
	case "send_receipt":
		return name, a.sendReceipt(i)
	case actRefundSucceeds:
		return name, a.endNewestRefund(i, stripeRefundEnd{last: stripeSucceeded})
	case actRefundFails:
		return name, a.endNewestRefund(i, stripeRefundEnd{last: stripeFailed, reason: "unknown"})
	case "refund_finds_no_card":
		return actRefundFails, a.endNewestRefund(i, stripeRefundEnd{last: stripeFailed, reason: "expired_or_canceled_card"})
	default:
		return name, a.actDispute(i, name)
	}
}

// awaitsBuyer reports whether the buyer has a form on which to choose a payment method.
func (i *stripeIntent) awaitsBuyer() bool {
	return i.status == waiting && i.phase == stripeNeedsMethod && (i.session != nil || i.forBuyer())
}

// declineBuyer makes the buyer's current step fail: either the authentication fails, or the card that the buyer
// entered is declined.
func (a *stripeAPI) declineBuyer(i *stripeIntent) bool {
	switch {
	case i.intentStatus() == stripeNeedsAction && i.submittedAt.IsZero():
		a.decline(i, "payment_intent_authentication_failure", "")
	case i.awaitsBuyer():
		a.decline(i, "card_declined", "generic_decline")
	default:
		return false
	}
	return true
}

// declineAuthenticated makes the issuer decline a card that passed 3-D Secure.
func (a *stripeAPI) declineAuthenticated(i *stripeIntent) bool {
	if i.intentStatus() != stripeNeedsAction || !i.submittedAt.IsZero() {
		return false
	}
	a.decline(i, "card_declined", "insufficient_funds")
	return true
}

// submitDelayed starts a bank debit, a transfer or a voucher. Its Checkout Session is then complete
// but unpaid, and no longer expires (docs.stripe.com/checkout/fulfillment).
func (a *stripeAPI) submitDelayed(i *stripeIntent, phase string) bool {
	if !i.awaitsBuyer() {
		return false
	}
	i.phase, i.submittedAt, i.lastError = phase, clock.Now(), nil
	if i.session != nil {
		i.session.submitted = true
		a.lapsing = slices.DeleteFunc(a.lapsing, func(t *trade) bool { return t == i.trade })
		a.announce(i.trade, event{kind: eventSessionCompleted})
	}
	if phase == stripeProcessing {
		a.announce(i.trade, event{kind: eventWaiting})
	} else {
		a.announce(i.trade, event{kind: eventNeedsFunds})
	}
	return true
}

// fundPartly makes 85% of a bank transfer arrive. The intent goes on waiting for the rest
// (docs.stripe.com/payments/bank-transfers/accept-a-payment).
func (a *stripeAPI) fundPartly(i *stripeIntent) bool {
	if i.intentStatus() != stripeNeedsAction || i.submittedAt.IsZero() || i.hasVoucher || i.funded > 0 {
		return false
	}
	i.funded = i.amount * 85 / 100
	a.announce(i.trade, event{kind: eventPartlyFunded})
	return true
}

// payLess makes the buyer pay an intent whose amount somebody has lowered to 70%.
func (a *stripeAPI) payLess(i *stripeIntent) bool {
	if !i.awaitsBuyer() || a.tooLate(i.trade) {
		return false
	}
	i.amount = max(1, i.amount*70/100)
	return a.buyerPays(i.trade) == nil
}

// endDelayed makes a submitted bank debit, transfer or voucher succeed or fail. After a failure, the buyer can try
// another method in a Payment Element, but not in a Checkout Session.
func (a *stripeAPI) endDelayed(i *stripeIntent, succeeds bool) bool {
	if i.status != waiting || i.submittedAt.IsZero() {
		return false
	}
	if succeeds {
		a.pay(i.trade)
		a.announce(i.trade, event{kind: eventPaid})
		a.announce(i.trade, event{kind: eventSessionPaid})
		return true
	}
	a.decline(i, "insufficient_funds", "")
	if i.session != nil {
		a.turnAway(i.trade)
		a.announce(i.trade, event{kind: eventSessionFailed})
	}
	return true
}

// sendReceipt simulates mailing a payment's receipt, which gives its charge a receipt_number
// (docs.stripe.com/api/charges/object).
func (a *stripeAPI) sendReceipt(i *stripeIntent) bool {
	if i.status != paid {
		return false
	}
	digits := inventedNumber(i.number)
	i.receiptNumber = digits[:4] + "-" + digits[4:8]
	a.announce(i.trade, event{kind: eventReceiptSent})
	return true
}

// endNewestRefund gives a refund the status end.last. It picks the intent's newest refund for which
// that change is possible. A successful refund can still fail within 30 days (docs.stripe.com/refunds#failed-refunds).
func (a *stripeAPI) endNewestRefund(i *stripeIntent, end stripeRefundEnd) bool {
	for _, r := range slices.Backward(a.refunds) {
		final := r.status == stripeSucceeded && clock.Now().Sub(r.at) > 30*24*time.Hour
		if r.stripeIntent == i && !final && a.endRefund(r, end) {
			return true
		}
	}
	return false
}

func (a *stripeAPI) refundInDashboard(t *trade, amount int64, pending bool) bool {
	i := a.intents[t.number]
	if i.chargedBack() || amount > i.amount-a.givenBack(i) {
		return false
	}
	if pending {
		a.makeRefund(i, stripeParams{}, amount, stripeRefundEnd{first: stripePending})
		return true
	}
	made := a.makeRefund(i, stripeParams{}, amount, stripeRefundEnd{})
	// Stripe sends update events for a refund when the bank's reference number arrives.
	a.announce(t, event{kind: eventRefundUpdated, refund: made.refund})
	a.announce(t, event{kind: eventChargeRefundUpdated, refund: made.refund})
	return true
}
