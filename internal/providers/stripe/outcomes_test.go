package stripe_test

import (
	"io"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/pspsim"
)

func waitForBuyer(_ *stripe.Config, o *pspsim.Options) { o.ManualBuyer = true }

func TestCloseLeavesBankDebitAlone(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, waitForBuyer)
	for method, afterFailure := range map[string]psp.Verdict{"element": psp.Pending, "checkout": psp.Terminal} {
		request := by(method, order(method, 1000))
		known := tradeOf(request)
		known.TradeNo = provider.Charge(t.Context(), request).TradeNo
		require.NoError(t, simulator.Act("stripe", method, "debit"))
		result := provider.Close(t.Context(), known)
		require.Equal(t, psp.Pending, result.Verdict)
		require.True(t, result.Debiting)

		require.NoError(t, simulator.Act("stripe", method, "debit_fails"))
		// For a complete session, earlier versions of payonce stored the intent's ID instead of the session's. Query
		// must work with both.
		trades := simulator.Trades()
		for _, known.TradeNo = range []string{known.TradeNo, trades[len(trades)-1].TradeNo} {
			result := provider.Query(t.Context(), known)
			require.Equal(t, afterFailure, result.Verdict)
			require.False(t, result.Debiting)
		}
	}
	require.Zero(t, simulator.Requests()["stripe/close"])
}

func TestDeclineIsFinalOnlyOnceCancelled(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, waitForBuyer)
	provider.Charge(t.Context(), order("order-1", 1000))
	require.NoError(t, simulator.Act("stripe", "order-1", "issuer_declines"))
	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "close", Fault: "error_before"}))
	require.Equal(t, psp.InDoubt, provider.Query(t.Context(), trade("order-1", 1000)).Verdict)
	result := provider.Query(t.Context(), trade("order-1", 1000))
	require.Equal(t, psp.Terminal, result.Verdict)
	require.Equal(t, "insufficient_funds", result.Code)
	require.False(t, simulator.Trades()[0].Payable)
}

func TestStoredConfirmErrorCancelsTheIntent(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "charge", Fault: "error_before"}))
	require.Equal(t, psp.InDoubt, provider.Charge(t.Context(), order("order-1", 1000)).Verdict)
	result := provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.NotFound, result.Verdict)
	require.True(t, result.Barred && result.Spent)
	require.Equal(t, "api_error", result.Code)
	require.NotEmpty(t, result.RequestID)
	require.False(t, simulator.Trades()[0].Payable)
	require.Empty(t, simulator.Ledger())
}

func TestRefundKeyIsSpentOnlyWhenStored(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order-1", 1000))
	send := func(reference, fault string) psp.RefundResult {
		require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "refund", Fault: fault, Code: "balance_insufficient"}))
		return provider.Refund(t.Context(), refundOf(reference, 300))
	}
	limited := send("r1", "rate_limit")
	require.Equal(t, psp.Transient, limited.Verdict)
	require.Equal(t, 30*time.Second, limited.RetryAfter)
	require.False(t, limited.Spent)
	require.True(t, send("r1", "decline").Spent)
	require.Equal(t, psp.Pending, send("r2", "pending").Verdict)
	require.NoError(t, simulator.Act("stripe", "order-1", "refund_finds_no_card"))
	for reference, code := range map[string]string{"r1": "balance_insufficient", "r2": "expired_or_canceled_card"} {
		replay := provider.Refund(t.Context(), refundOf(reference, 300))
		require.Equal(t, psp.Terminal, replay.Verdict)
		require.Equal(t, code, replay.Code)
		require.True(t, replay.Spent && replay.Ended)
	}
}

func TestCheckNamesEveryMissingEvent(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{"GET /v1/events": {list()}, "GET /v1/webhook_endpoints": {list(`{"id":"we_1","status":"enabled",
		"url":"https://pay.example/webhooks/stripe/tea-shop","enabled_events":["payment_intent.succeeded","refund.updated",
		"refund.failed","charge.dispute.created","charge.dispute.closed"]}`)}})
	troubles := withLists(t, s).Check(t.Context())
	require.Len(t, troubles, 1)
	require.Contains(t, troubles[0].What, "checkout.session.expired, checkout.session.async_payment_failed, refund.created, "+
		"charge.dispute.funds_withdrawn, radar.early_fraud_warning.created, review.opened")
}

func TestQueryWorksWithoutPermissionToReadCharges(t *testing.T) {
	t.Parallel()
	forbidden := problem(http.StatusForbidden, "invalid_request_error", "")
	s := newServer(t, map[string][]told{reads: {forbidden, intent("processing")}, "GET /v1/checkout/sessions/cs_1": {forbidden, page("open")}})
	known := trade("order-1", 1000)
	for n, id := range []string{"pi_1", "cs_1"} {
		known.TradeNo = id
		require.Equal(t, psp.Pending, s.provider.Query(t.Context(), known).Verdict)
		require.NotContains(t, s.requests()[2*n+1].form.Encode(), "latest_charge")
	}
}

// The SDK's errors quote Stripe's response, which may have a buyer's data.
func TestErrorsQuoteNoResponse(t *testing.T) {
	t.Parallel()
	for _, answer := range []told{
		{status: http.StatusUnauthorized, body: `{"error":{"type":"invalid_request_error","message":"Mei Lin"}}`},
		{status: http.StatusOK, body: `{"description":"Mei Lin",`},
	} {
		s := newServer(t, map[string][]told{
			"GET /v1/events": {answer}, "GET /v1/payment_intents/pi_1": {answer}, "GET /v1/refunds": {answer},
			"GET /v1/balance_transactions": {answer},
		})
		known := psp.Trade{TradeNo: "pi_1"}
		_, errRefunds := s.provider.ListRefunds(t.Context(), known)
		for _, err := range []error{
			errRefunds, s.provider.Query(t.Context(), known).Explain(),
			s.provider.ListEvents(t.Context(), time.Now(), nil),
			s.provider.Statement(t.Context(), "", time.Now(), io.Discard),
		} {
			require.Error(t, err)
			require.NotContains(t, err.Error(), "Mei Lin")
		}
	}
}
