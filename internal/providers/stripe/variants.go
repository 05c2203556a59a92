package stripe

import (
	"errors"
	"net/http"
	"strings"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

// createWithVariants makes a create call with each variant of its parameters in turn, until Stripe accepts one under
// the idempotency key. An unused key accepts the first variant. A used key accepts only the variant of its first
// request, which an earlier version of payonce may have sent. A retry therefore always ends up with the charge's
// original parameters, although they are not stored.
func createWithVariants[Variant, Object any](create func(Variant) (Object, error), variants ...Variant) (object Object, err error) {
	for _, variant := range variants {
		object, err = create(variant)
		var problem *sdk.Error
		if !errors.As(err, &problem) || problem.Type != sdk.ErrorTypeIdempotency {
			break
		}
	}
	return object, err
}

// cardLimit is the parameter that limits an intent to cards. There are two such parameters. A confirmation token comes
// from Stripe Elements, which were configured with one of two corresponding options. Stripe accepts the token only if
// the intent's parameter matches that option, and the token does not show which option it was.
type cardLimit string

const (
	// namedTypes is payment_method_types. It matches paymentMethodTypes, which Stripe.js accepts up to its release
	// Dahlia.
	namedTypes cardLimit = "named"
	// allowedTypes is allowed_payment_method_types. It matches allowedPaymentMethodTypes, which Stripe.js requires from
	// its release Endive on.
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

// chooseLimit picks the cardLimit for a new intent. It starts with namedTypes, so that a page with an older Stripe.js
// works on the first try. Once Stripe has rejected a confirmation token, it assumes that the merchant's next tokens
// come from the same kind of page.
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

// limitOf reads the metadata that apply sets.
func limitOf(intent *sdk.PaymentIntent) cardLimit {
	if intent.Metadata[metaMethod] == methodCard {
		return allowedTypes
	}
	return namedTypes
}

// isTokenMismatch recognizes Stripe's refusal of a token whose Elements do not match the intent. The error has no code.
func isTokenMismatch(err error) bool {
	var problem *sdk.Error
	return errors.As(err, &problem) && problem.HTTPStatusCode == http.StatusBadRequest && problem.Type == sdk.ErrorTypeInvalidRequest &&
		strings.Contains(problem.Msg, "payment_method_types")
}
