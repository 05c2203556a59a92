package pspsim

import (
	"regexp"
	"strings"
)

// stripeCard is the behavior of a test PaymentMethod: docs.stripe.com/testing.
type stripeCard struct {
	// code and declineCode, if set, are the codes with which every payment is declined
	// (docs.stripe.com/testing#declined-payments).
	code, declineCode string
	// authenticates means that the buyer must authenticate the payment first
	// (docs.stripe.com/testing#regulatory-cards).
	authenticates bool
	// exempt means that once the card is saved, an off-session payment needs no authentication.
	exempt bool
	// slow means that an off-session payment stays in the status processing (docs.stripe.com/india-recurring-payments).
	slow bool
	// nineDigits limits amounts to nine digits (docs.stripe.com/currencies#minimum-and-maximum-charge-amounts).
	nineDigits bool
	// disputed means that the buyer disputes the payment at once, after which it cannot be refunded;
	// docs.stripe.com/testing#disputes.
	disputed bool
	// refunds, if set, makes the card's refunds start in one status and later change to another
	// (docs.stripe.com/testing#refunds).
	refunds stripeRefundEnd
}

// stripeRefundEnd is a refund's initial status and the final status that it changes to. reason says why it is pending
// or why it fails.
type stripeRefundEnd struct{ first, last, reason string }

var (
	stripeGoodCard = regexp.MustCompile(
		`^(visa|mastercard|amex|discover|diners|jcb|unionpay|[a-z]{2})(_debit|_prepaid)?$`)
	stripeDeclinedCard = regexp.MustCompile(`^(?:visa_)?chargeDeclined([A-Za-z]*)$`)
)

// stripeDeclines maps the suffix of each declined test card's name to its error code and decline code.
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

// stripeAdvice is the advice_code of each decline. In reality the card's issuer chooses the advice, so these values
// are invented.
var stripeAdvice = map[string]string{
	"generic_decline": "try_again_later", "insufficient_funds": "try_again_later", "card_velocity_exceeded": "try_again_later",
	"lost_card": "do_not_try_again", "stolen_card": "do_not_try_again",
	"expired_card": "confirm_card_data", "incorrect_cvc": "confirm_card_data",
}

// stripeSpecialCards are the test cards that are named after a behavior instead of a card brand.
var stripeSpecialCards = map[string]stripeCard{
	"authenticationRequired":        {authenticates: true},
	"authenticationRequiredOnSetup": {authenticates: true, exempt: true},

	// The next two cards exist only in the simulator, because Stripe has no test cards for these declines. They
	// have no advice_code.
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

// findStripeCard returns the test card with the given ID, such as pm_card_visa.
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
