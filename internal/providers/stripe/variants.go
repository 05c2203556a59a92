package stripe

import (
	"errors"
	"net/http"
	"strings"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

// cardLimit is the parameter that restricts an intent to cards. Stripe has two such parameters, and each matches one
// option of Stripe Elements (see the constants below). Stripe rejects a confirmation token if the intent's parameter
// does not match the option that the shop's page used. The token does not reveal that option, so payonce has to guess.
type cardLimit string

const (
	// namedTypes is the parameter payment_method_types. It matches the Elements option paymentMethodTypes, which
	// Stripe.js accepts up to the release named Dahlia.
	namedTypes cardLimit = "named"
	// allowedTypes is the parameter allowed_payment_method_types. It matches the Elements option
	// allowedPaymentMethodTypes, which Stripe.js requires starting with the release named Endive.
	allowedTypes cardLimit = "allowed"
)

// allowedTypesVersion is the first API version with allowed_payment_method_types. It differs from the SDK's version only by
// additions (docs.stripe.com/changelog/dahlia/2026-07-29/allowed-payment-method-types-parameter).
const allowedTypesVersion = "2026-07-29.dahlia"

func (limit cardLimit) other() cardLimit {
	if limit == namedTypes {
		return allowedTypes
	}
	return namedTypes
}

// chooseLimit picks the Stripe parameter that restricts a new intent to cards: payment_method_types (namedTypes) or
// allowed_payment_method_types (allowedTypes). The default is payment_method_types, which works with an older
// Stripe.js.
//
// If Stripe rejects a confirmation token for not matching the chosen parameter, later charges with a token switch to
// the other parameter, because they probably come from the same checkout page.
func (p *Provider) chooseLimit(request psp.ChargeRequest) cardLimit {
	switch {
	case request.Fallback != "":
		return cardLimit(request.Fallback)
	case request.Fields[fieldToken] != "" && p.prefersAllowedTypes.Load():
		return allowedTypes
	}
	return namedTypes
}

// apply returns a copy of the parameters that is limited to cards.
func (limit cardLimit) apply(params sdk.PaymentIntentCreateParams) *sdk.PaymentIntentCreateParams {
	if limit == namedTypes {
		params.PaymentMethodTypes = []*string{sdk.String(methodCard)}
		return &params
	}
	params.Headers = http.Header{"Stripe-Version": {allowedTypesVersion}}
	params.AddExtra("allowed_payment_method_types[0]", methodCard)
	params.AddExtra("metadata["+metaMethod+"]", methodCard)
	return &params
}

// limitOf returns the cardLimit with which an intent was created, judging by the metadata that cardLimit.apply sets.
func limitOf(intent *sdk.PaymentIntent) cardLimit {
	if intent.Metadata[metaMethod] == methodCard {
		return allowedTypes
	}
	return namedTypes
}

// isTokenMismatch reports whether Stripe rejected a confirmation token because it does not match the intent's
// cardLimit. That error has no code, so it is recognized by its message.
func isTokenMismatch(err error) bool {
	var problem *sdk.Error
	return errors.As(err, &problem) && problem.HTTPStatusCode == http.StatusBadRequest && problem.Type == sdk.ErrorTypeInvalidRequest &&
		strings.Contains(problem.Msg, "payment_method_types")
}
