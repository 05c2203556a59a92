package stripe

import (
	"cmp"
	"encoding/json"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

// validateSavedCard checks the fields that save a payment method or charge a saved one. Stripe attaches a method to a
// customer, and refuses to save one while the buyer is absent.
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

// wasOffSession reads the metadata that describe sets, because Stripe does not return the parameter off_session.
func wasOffSession(intent *sdk.PaymentIntent) bool { return intent.Metadata[metaOffSession] == "true" }

// savedMethod returns the ID of the payment method that a successful intent has attached to its customer, or "".
func savedMethod(intent *sdk.PaymentIntent) string {
	if intent.Status != sdk.PaymentIntentStatusSucceeded || intent.SetupFutureUsage == "" || intent.Customer == nil || intent.PaymentMethod == nil {
		return ""
	}
	return intent.PaymentMethod.ID
}

// addAdvice adds Stripe's advice to a decline (docs.stripe.com/declines/card#retrying-issuer-declines). Only an off-session
// charge can end with NeedsBuyer, because a buyer who is present can simply enter another card.
func addAdvice(result psp.Result, advice string, offSession bool) psp.Result {
	if result.Verdict != psp.Terminal {
		return result
	}
	result.Advice = advice
	result.NeedsBuyer = offSession && (result.Code == string(sdk.ErrorCodeAuthenticationRequired) ||
		advice == string(sdk.ChargeOutcomeAdviceCodeDoNotTryAgain) || advice == string(sdk.ChargeOutcomeAdviceCodeConfirmCardData))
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

// restoreDecline reads why a cancelled off-session intent was declined. payonce cancels a declined intent, which clears its last
// error, so after a crash only the intent's expanded charge still says whether the card may be tried again.
func restoreDecline(result psp.Result, intent *sdk.PaymentIntent) psp.Result {
	charge := intent.LatestCharge
	if !wasOffSession(intent) || charge == nil || charge.Status != sdk.ChargeStatusFailed || charge.Outcome == nil {
		return result
	}
	result.Code, result.Message = cmp.Or(charge.Outcome.Reason, charge.FailureCode), charge.FailureMessage
	return addAdvice(result, string(charge.Outcome.AdviceCode), true)
}
