package stripe_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

func withTrade(request psp.RefundRequest, number string) psp.RefundRequest {
	request.Trade.TradeNo = number
	return request
}

func TestRefunds(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order-1", 1000))
	first := provider.Refund(t.Context(), refundOf("r1", 1000))
	require.Equal(t, usd(1000), first.Paid)
	require.Equal(t, first.TradeNo, provider.Refund(t.Context(), refundOf("r1", 1000)).TradeNo)
	require.Equal(t, "charge_already_refunded", provider.Refund(t.Context(), refundOf("r2", 1)).Code)
	require.Len(t, simulator.Ledger(), 2)
}

// Even if IDs contain slashes, two refunds never get the same idempotency key,
// which would make Stripe reject the second.
func TestRefundsOfIdsWithSlashes(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	for orderID, refundID := range map[string]string{"a": "b/refund/c", "a/refund/b": "c"} {
		require.Equal(t, psp.Succeeded, provider.Charge(t.Context(), order(orderID, 1000)).Verdict)
		result := provider.Refund(t.Context(), psp.RefundRequest{Trade: trade(orderID, 1000), RefundID: refundID, Money: usd(1000)})
		require.Equal(t, psp.Succeeded, result.Verdict, "%+v", result)
	}
	require.Len(t, simulator.Ledger(), 4)
}

func TestRefundOfNoCharge(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	require.Equal(t, psp.Transient, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict, "nothing was sent")
	require.Equal(t, psp.Terminal, provider.Refund(t.Context(), withTrade(refundOf("r1", 300), "pi_none")).Verdict)
	require.Empty(t, simulator.Ledger())
}

func refund(status string, more ...string) told {
	return told{status: http.StatusOK, body: refundJSON("r1", status, more...)}
}

func refundJSON(id, status string, more ...string) string {
	return fmt.Sprintf(`{"id":"re_1","object":"refund","amount":300,"currency":"usd","status":%q,"payment_intent":"pi_1",
		"metadata":{"order_id":"order-1","refund_id":%q}%s}`, status, id, strings.Join(append([]string{""}, more...), ","))
}

func TestRefundStates(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		answer  told
		verdict psp.Verdict
		code    string
	}{
		"made":             {refund("succeeded"), psp.Succeeded, "succeeded"},
		"under way":        {refund("pending"), psp.Pending, "pending"},
		"for the buyer":    {refund("requires_action"), psp.Pending, "requires_action"},
		"failed":           {refund("failed"), psp.Terminal, "failed"},
		"failed, with why": {refund("failed", `"failure_reason":"expired_or_canceled_card"`), psp.Terminal, "expired_or_canceled_card"},
		"cancelled":        {refund("canceled"), psp.Terminal, "canceled"},
		"something new":    {refund("something_new"), psp.InDoubt, "something_new"},
		"another amount":   {told{http.StatusOK, strings.Replace(refundJSON("r1", "succeeded"), "300", "301", 1), false}, psp.InDoubt, "succeeded"},
		"another money":    {told{http.StatusOK, strings.Replace(refundJSON("r1", "succeeded"), "usd", "eur", 1), false}, psp.InDoubt, "succeeded"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string][]told{refunds: {test.answer}, listsRef: {list(refundJSON("r0", "succeeded"), test.answer.body)}})
			for _, result := range []psp.RefundResult{
				s.provider.Refund(t.Context(), withTrade(refundOf("r1", 300), "pi_1")),
				s.provider.QueryRefund(t.Context(), withTrade(refundOf("r1", 300), "pi_1")),
			} {
				require.Equal(t, test.verdict, result.Verdict, "%+v", result)
				require.Equal(t, test.code, result.Code)
			}
		})
	}
}

func TestRefundKeepsItsKeyAfterServerError(t *testing.T) {
	t.Parallel()
	failure := problem(http.StatusInternalServerError, "api_error", "")
	s := newServer(t, map[string][]told{refunds: {failure, again(failure), refund("succeeded")}, listsRef: {list()}})
	for n, replayed := range []bool{false, true} {
		result := s.provider.Refund(t.Context(), withTrade(refundOf("r1", 300), "pi_1"))
		require.Equal(t, psp.InDoubt, result.Verdict)
		require.Equal(t, replayed, result.Spent, "an error that Stripe may not have stored allows a resend")
		require.Equal(t, replayed, result.Replayed)
		require.Equal(t, "payonce-refund/1/7/order-1/r1", s.requests()[n].key, "the key that released versions sent")
	}
	require.Equal(t, []string{refunds, refunds}, s.calls())
}

func TestQueryRefundChoosesAmongEqualReferences(t *testing.T) {
	t.Parallel()
	second := strings.Replace(refundJSON("r1", "succeeded"), "re_1", "re_2", 1)
	s := newServer(t, map[string][]told{listsRef: {list(second, refundJSON("r1", "failed"))}})
	request := withTrade(refundOf("r1", 300), "pi_1")
	for id, verdict := range map[string]psp.Verdict{"": psp.Succeeded, "re_1": psp.Terminal, "re_2": psp.Succeeded} {
		request.TradeNo = id
		require.Equal(t, verdict, s.provider.QueryRefund(t.Context(), request).Verdict, id)
	}
}

func TestRefundRequest(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{refunds: {refund("succeeded")}})
	request := withTrade(refundOf("r1", 300), "pi_1")
	request.Reason = strings.Repeat("退", 501)
	require.Equal(t, psp.Succeeded, s.provider.Refund(t.Context(), request).Verdict)
	form := s.requests()[0].form
	require.Equal(t, "300", form.Get("amount"))
	require.Equal(t, "pi_1", form.Get("payment_intent"))
	require.Equal(t, "r1", form.Get("metadata[refund_id]"))
	require.Equal(t, strings.Repeat("退", 500), form.Get("metadata[reason]"), "cut between two characters")
	require.Empty(t, form.Get("reason"), "Stripe knows three reasons only")
}
