package stripe

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

func TestClassified(t *testing.T) {
	t.Parallel()
	failure := func(status int, kind sdk.ErrorType, code sdk.ErrorCode, decline sdk.DeclineCode) *sdk.Error {
		return &sdk.Error{HTTPStatusCode: status, Type: kind, Code: code, DeclineCode: decline, Msg: "told"}
	}
	for _, test := range []struct {
		op      operation
		problem *sdk.Error
		verdict psp.Verdict
		code    string
	}{
		{charging, failure(402, sdk.ErrorTypeCard, sdk.ErrorCodeCardDeclined, sdk.DeclineCodeLostCard), psp.Terminal, "lost_card"},
		{charging, failure(402, sdk.ErrorTypeCard, sdk.ErrorCodeExpiredCard, ""), psp.Terminal, "expired_card"},
		{charging, failure(402, sdk.ErrorTypeCard, "", ""), psp.Terminal, "card_error"},
		{charging, failure(402, sdk.ErrorTypeCard, "card_declined", "something_new"), psp.Terminal, "something_new"},
		{charging, failure(400, sdk.ErrorTypeInvalidRequest, "something_new", ""), psp.Terminal, "something_new"},
		{charging, failure(400, "something_new", "", ""), psp.InDoubt, "something_new"},
		{charging, failure(400, sdk.ErrorTypeInvalidRequest, "", ""), psp.Terminal, "invalid_request_error"},
		{charging, failure(400, sdk.ErrorTypeIdempotency, "", ""), psp.Terminal, "idempotency_error"},
		{charging, failure(409, sdk.ErrorTypeInvalidRequest, sdk.ErrorCodeIdempotencyKeyInUse, ""), psp.InDoubt, "idempotency_key_in_use"},
		{charging, failure(429, sdk.ErrorTypeInvalidRequest, sdk.ErrorCodeLockTimeout, ""), psp.InDoubt, "lock_timeout"},
		{charging, failure(429, sdk.ErrorTypeInvalidRequest, sdk.ErrorCodeRateLimit, ""), psp.Transient, "rate_limit"},
		{charging, failure(429, sdk.ErrorTypeInvalidRequest, "", ""), psp.Transient, "invalid_request_error"},
		{charging, failure(401, sdk.ErrorTypeInvalidRequest, "", ""), psp.Transient, "invalid_request_error"},
		{charging, failure(403, sdk.ErrorTypeInvalidRequest, "", ""), psp.Transient, "invalid_request_error"},
		{charging, failure(500, sdk.ErrorTypeAPI, "", ""), psp.InDoubt, "api_error"},
		{charging, failure(500, sdk.ErrorTypeCard, sdk.ErrorCodeCardDeclined, ""), psp.InDoubt, "card_declined"},
		{charging, failure(502, "", "", ""), psp.InDoubt, ""},
		{charging, failure(400, sdk.ErrorTypeInvalidRequest, sdk.ErrorCodeChargeAlreadyRefunded, ""), psp.InDoubt, "charge_already_refunded"},
		{refunding, failure(400, sdk.ErrorTypeInvalidRequest, sdk.ErrorCodeChargeAlreadyRefunded, ""), psp.Terminal, "charge_already_refunded"},
		{refunding, failure(400, sdk.ErrorTypeInvalidRequest, "something_new", ""), psp.Terminal, "something_new"},
		{charging, failure(400, sdk.ErrorTypeInvalidRequest, sdk.ErrorCodePaymentIntentUnexpectedState, ""), psp.InDoubt, "payment_intent_unexpected_state"},
		{charging, failure(424, sdk.ErrorTypeInvalidRequest, "", ""), psp.InDoubt, "invalid_request_error"},
		{refunding, failure(429, sdk.ErrorTypeInvalidRequest, sdk.ErrorCodeLockTimeout, ""), psp.Transient, "lock_timeout"},
		{refunding, failure(401, sdk.ErrorTypeInvalidRequest, "", ""), psp.Transient, "invalid_request_error"},
		{querying, failure(401, sdk.ErrorTypeInvalidRequest, "", ""), psp.InDoubt, "invalid_request_error"},
		{querying, failure(404, sdk.ErrorTypeInvalidRequest, sdk.ErrorCodeResourceMissing, ""), psp.InDoubt, "resource_missing"},
	} {
		t.Run(fmt.Sprintf("%d %d %s", test.op, test.problem.HTTPStatusCode, test.code), func(t *testing.T) {
			t.Parallel()
			result := classifyError(test.op, fmt.Errorf("call: %w", test.problem))
			require.Equal(t, test.verdict, result.Verdict)
			require.Equal(t, test.code, result.Code)
		})
	}
	require.Equal(t, psp.Transient, classifyError(charging, fmt.Errorf("dial: %w", psp.ErrUnsent)).Verdict)
	require.Equal(t, psp.InDoubt, classifyError(querying, fmt.Errorf("dial: %w", psp.ErrUnsent)).Verdict)
	require.Equal(t, psp.InDoubt, classifyError(charging, http.ErrHandlerTimeout).Verdict)
}
