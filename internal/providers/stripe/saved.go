package stripe

import (
	"cmp"
	"encoding/json"
	"errors"
	"regexp"
	"slices"
	"strings"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

// validateSavedCard checks the fields that save a payment method or charge a saved one. Stripe needs a customer to
// attach a saved method to, and does not save a method while the buyer is absent.
func validateSavedCard(fields map[string]string) error {
	saves, offSession := fields[fieldSave] != "", isOffSession(fields)
	switch {
	case saves && offSession:
		return &psp.FieldError{Field: fieldSave, Problem: "cannot be combined with off_session: only a buyer who is present can save a card"}
	case offSession && fields[fieldToken] != "":
		return &psp.FieldError{Field: fieldToken, Problem: "cannot be combined with off_session: send the saved card as payment_method"}
	case (saves || offSession) && fields[fieldCustomer] == "":
		return &psp.FieldError{Field: fieldCustomer, Problem: "is required with setup_future_usage and with off_session"}
	}
	return nil
}

func isOffSession(fields map[string]string) bool { return fields[fieldOffSession] == "true" }

// wasOffSession reports whether an intent was confirmed off session. It reads the metadata that the describe method
// sets, because Stripe does not return the parameter off_session.
func wasOffSession(intent *sdk.PaymentIntent) bool { return intent.Metadata[metaOffSession] == "true" }

// hasSaved reports whether a successful intent has attached its payment method to its customer.
func hasSaved(intent *sdk.PaymentIntent) bool {
	return intent.Status == sdk.PaymentIntentStatusSucceeded && intent.SetupFutureUsage != "" && intent.Customer != nil && intent.PaymentMethod != nil
}

// allowsOnlyCards reports whether the buyer could choose no other type of payment method.
func allowsOnlyCards(intent *sdk.PaymentIntent) bool {
	return !slices.ContainsFunc(intent.PaymentMethodTypes, func(method string) bool { return method != methodCard })
}

// savedMethod returns the ID of the card that an intent has saved, or "". Other saved methods are ignored, because a
// renewal can charge only a card. If the intent allowed several method types, only its expanded charge object shows
// which type the buyer used.
func savedMethod(intent *sdk.PaymentIntent) string {
	charge := intent.LatestCharge
	isCard := allowsOnlyCards(intent) || charge != nil && charge.PaymentMethodDetails != nil && charge.PaymentMethodDetails.Type == methodCard
	if !hasSaved(intent) || !isCard {
		return ""
	}
	return intent.PaymentMethod.ID
}

// passingDeclines lists the error codes and decline codes after which the same card may work later
// (docs.stripe.com/declines/codes). After any other code, even an unknown one, the card must not be retried without
// the buyer. Contacting a buyer needlessly does less harm than debiting a card whose holder has revoked consent.
var passingDeclines = []string{
	"approve_with_id", "call_issuer", "card_decline_rate_limit_exceeded", "card_declined", "card_velocity_exceeded", "do_not_honor",
	"duplicate_transaction", "generic_decline", "insufficient_funds", "issuer_not_available", "no_action_taken", "processing_error",
	"reenter_transaction", "try_again_later", "withdrawal_count_limit_exceeded", "payment_method_not_available",
}

// mayPass reports whether a decline may be temporary. The decline must have at least one code, and each of its codes
// must be in passingDeclines.
func mayPass(code, declineCode string) bool {
	return slices.Contains(passingDeclines, cmp.Or(code, declineCode)) && slices.Contains(passingDeclines, cmp.Or(declineCode, code))
}

// isPassingError reports whether an error is a card decline that may be temporary. A rejection by Stripe itself, for
// example of a detached card, is never temporary.
func isPassingError(problem *sdk.Error) bool {
	return problem != nil && problem.Type == sdk.ErrorTypeCard && mayPass(string(problem.Code), string(problem.DeclineCode))
}

// savedCard matches the code or message of an invalid request that is about the saved card or its holder.
var savedCard = regexp.MustCompile(`(?i)payment[ _]?method|card|source|customer|mandate|authenticat|amount|limit`)

// explainRejection adds a detail to the result of a failed confirm call: Stripe's advice, or which field was invalid.
// An off-session request that is invalid for a reason other than its card is the merchant's fault.
//
// Stripe rejects some requests as invalid without giving an error code or naming a parameter. Such a rejection is not
// a decline by a bank. Unless the charge is off-session, explainRejection then blames one of the request's fields:
//   - setup_future_usage, if the error message mentions it. This happens when Stripe Elements (the card form) tokenized
//     the card with a different setupFutureUsage.
//   - Otherwise the field with the card's token, or the payment method field if the request has no token.
func explainRejection(result psp.ChargeResult, err error, fields map[string]string) psp.ChargeResult {
	var problem *sdk.Error
	if !errors.As(err, &problem) {
		return result
	}
	isUnexplained := problem.Type == sdk.ErrorTypeInvalidRequest && problem.Code == "" && result.Invalid == nil
	isAboutCard := problem.Type != sdk.ErrorTypeInvalidRequest || savedCard.MatchString(result.Code+" "+problem.Msg)
	switch {
	case result.Verdict != psp.Terminal:
		return result
	case isOffSession(fields) && !isAboutCard:
		result.BuyerUnseen = true
		return result
	case !isUnexplained || isOffSession(fields):
		return addAdvice(result, result.Advice, isOffSession(fields), isPassingError(problem))
	case strings.Contains(problem.Msg, fieldSave):
		return result.Blame(fieldSave)
	case fields[fieldToken] != "":
		return result.Blame(fieldToken)
	}
	return result.Blame(fieldMethod)
}

// addAdvice adds Stripe's advice to a decline (docs.stripe.com/declines/card#retrying-issuer-declines).
//
// For an off-session charge, it also sets NeedsBuyer, which means that the card must not be retried without the buyer.
// NeedsBuyer stays false if the decline may be temporary (isPassing) and the advice is empty or try_again_later. An
// on-session charge never gets NeedsBuyer, because its buyer is present and can enter another card.
func addAdvice(result psp.ChargeResult, advice string, offSession, isPassing bool) psp.ChargeResult {
	if result.Verdict != psp.Terminal {
		return result
	}
	result.Advice = advice
	result.NeedsBuyer = offSession && (!isPassing || advice != "" && advice != string(sdk.ChargeOutcomeAdviceCodeTryAgainLater))
	return result
}

// readAdvice returns the advice_code of an error response, or of an intent's last error. The SDK's Error type lacks the field.
func readAdvice(response *sdk.APIResponse) string {
	type problem struct {
		Advice string `json:"advice_code"`
	}
	var body struct {
		Error     problem `json:"error"`
		LastError problem `json:"last_payment_error"`
	}
	if response == nil || json.Unmarshal(response.RawJSON, &body) != nil {
		return ""
	}
	return cmp.Or(body.Error.Advice, body.LastError.Advice)
}

// restoreDecline adds the reason why a cancelled off-session intent was declined. It is needed if payonce cancelled a
// declined intent, and crashed before it stored the decline. Cancelling clears the intent's last error, so the reason
// is read from the intent's expanded charge object.
func restoreDecline(result psp.ChargeResult, intent *sdk.PaymentIntent) psp.ChargeResult {
	charge := intent.LatestCharge
	if !wasOffSession(intent) || charge == nil || charge.Status != sdk.ChargeStatusFailed || charge.Outcome == nil {
		return result
	}
	result.Code, result.Message = cmp.Or(charge.Outcome.Reason, charge.FailureCode), charge.FailureMessage
	return addAdvice(result, string(charge.Outcome.AdviceCode), true, mayPass(charge.FailureCode, charge.Outcome.Reason))
}
