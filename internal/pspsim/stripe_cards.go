package pspsim

import (
	"regexp"
	"strings"
)

// stripeCard is what a test PaymentMethod does: docs.stripe.com/testing.
type stripeCard struct {
	// code and declineCode refuse each payment; docs.stripe.com/testing#declined-payments.
	code, declineCode string
	// authenticates: the buyer is asked first; docs.stripe.com/testing#regulatory-cards.
	authenticates bool
	// exempt: once the card is saved, an off-session payment needs no authentication.
	exempt bool
	// slow: an off-session payment stays processing; docs.stripe.com/india-recurring-payments.
	slow bool
	// nineDigits: amounts have at most so many; docs.stripe.com/currencies#minimum-and-maximum-charge-amounts.
	nineDigits bool
	// disputed: the buyer disputes the payment at once, after which it cannot be refunded;
	// docs.stripe.com/testing#disputes.
	disputed bool
	// refunds end later, and otherwise than they began; docs.stripe.com/testing#refunds.
	refunds stripeRefundEnd
}

// stripeRefundEnd is a status that a refund begins with, and the one that it
// turns to. reason is why it is pending, or why it fails.
type stripeRefundEnd struct{ first, last, reason string }

var (
	stripeGoodCard = regexp.MustCompile(
		`^(visa|mastercard|amex|discover|diners|jcb|unionpay|[a-z]{2})(_debit|_prepaid)?$`)
	stripeDeclinedCard = regexp.MustCompile(`^(?:visa_)?chargeDeclined([A-Za-z]*)$`)
)

// stripeDeclines are the codes of the cards that are declined, by the end of
// their names.
var stripeDeclines = map[string][2]string{
	"":                      {"card_declined", "generic_decline"},
	"InsufficientFunds":     {"card_declined", "insufficient_funds"},
	"LostCard":              {"card_declined", "lost_card"},
	"StolenCard":            {"card_declined", "stolen_card"},
	"VelocityLimitExceeded": {"card_declined", "card_velocity_exceeded"},
	"ExpiredCard":           {"expired_card", ""},
	"IncorrectCvc":          {"incorrect_cvc", ""},
	"ProcessingError":       {"processing_error", ""},
}

// stripeAdvice is the advice_code of each decline. At Stripe the issuer chooses it, so this table is the simulator's own.
var stripeAdvice = map[string]string{
	"generic_decline": "try_again_later", "insufficient_funds": "try_again_later", "card_velocity_exceeded": "try_again_later",
	"lost_card": "do_not_try_again", "stolen_card": "do_not_try_again",
	"expired_card": "confirm_card_data", "incorrect_cvc": "confirm_card_data",
}

// stripeSpecialCards are those whose names say no more than what they are for.
var stripeSpecialCards = map[string]stripeCard{
	"authenticationRequired":        {authenticates: true},
	"authenticationRequiredOnSetup": {authenticates: true, exempt: true},

	// Stripe has no test cards for these two declines, which the simulator sends without advice.
	"revokedAuthorization": {code: "card_declined", declineCode: "revocation_of_authorization"},
	"mandateCanceled":      {code: "india_recurring_payment_mandate_canceled"},

	"chargeCustomerFail":                           {code: "card_declined", declineCode: "generic_decline"},
	"indiaRecurringMandateSetupAndRenewalsSuccess": {slow: true},
	"threeDSecureRequired":                         {authenticates: true},
	"threeDSecure2Required":                        {authenticates: true},
	"threeDSecureOptional":                         {},
	"bypassPending":                                {},
	"createDispute":                                {disputed: true},
	"createDisputeProductNotReceived":              {disputed: true},
	"pendingRefund":                                {refunds: stripeRefundEnd{first: stripePending, last: stripeSucceeded}},
	"refundFail": {refunds: stripeRefundEnd{
		first: stripeSucceeded, last: stripeFailed, reason: "expired_or_canceled_card",
	}},
}

// findStripeCard returns the test card with an ID.
func findStripeCard(id string) (stripeCard, bool) {
	name, isCard := strings.CutPrefix(id, "pm_card_")
	if !isCard {
		return stripeCard{}, false
	}
	if declined := stripeDeclinedCard.FindStringSubmatch(name); declined != nil {
		codes, ok := stripeDeclines[declined[1]]
		return stripeCard{code: codes[0], declineCode: codes[1]}, ok
	}
	if stripeGoodCard.MatchString(name) {
		return stripeCard{nineDigits: name == "amex"}, true
	}
	card, ok := stripeSpecialCards[name]
	return card, ok
}
