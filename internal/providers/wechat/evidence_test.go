package wechat_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/wechat"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestClosedRefundHasEnded(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order-1", 1000))
	simulator.HoldWeChatRefunds(true)
	request := refundOf("r1", 300)
	require.Equal(t, psp.Pending, provider.Refund(t.Context(), request).Verdict)
	require.NoError(t, simulator.EndWeChatRefund("r1", "CLOSED"))
	for _, result := range []psp.RefundResult{
		provider.QueryRefund(t.Context(), request), provider.Refund(t.Context(), request),
	} {
		require.Equal(t, psp.Terminal, result.Verdict)
		require.True(t, result.Ended && result.Spent, "%+v", result)
		require.NotEmpty(t, result.RequestID)
	}
}

func TestRefundReferenceOfAnotherOrderIsSpent(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order-1", 1000))
	provider.Charge(t.Context(), order("order-2", 1000))
	require.NoError(t, simulator.GiveBack(pspsim.Refund{Provider: "wechat", OutTradeNo: "order-2", RefundNo: "r1", Amount: 300}))

	sent := provider.Refund(t.Context(), refundOf("r1", 300))
	require.Equal(t, psp.Transient, sent.Verdict)
	require.Equal(t, "INVALID_REQUEST", sent.Code)
	require.True(t, sent.Spent)
	status := provider.QueryRefund(t.Context(), refundOf("r1", 300))
	require.Equal(t, psp.NotFound, status.Verdict)
	require.True(t, status.Barred && status.Spent, "%+v", status)

	require.False(t, provider.Query(t.Context(), trade("order-1", 1000)).Refunded)
	require.True(t, provider.Query(t.Context(), trade("order-2", 1000)).Refunded)
}

func TestResultKeepsRequestIDAndRetryAfter(t *testing.T) {
	t.Parallel()
	limited := problem(http.StatusTooManyRequests, "FREQUENCY_LIMITED")
	limited.forge = func(header http.Header) {
		header.Set("Request-Id", "08F78BB5AF06")
		header.Set("Retry-After", "30")
	}
	p := newServer(t, map[string]told{"POST /": limited, "GET /": limited}).provider
	for _, result := range []psp.Response{
		p.Charge(t.Context(), order("order-1", 1000)).Response, p.Query(t.Context(), trade("order-1", 1000)).Response,
		p.Close(t.Context(), trade("order-1", 1000)).Response,
		p.Refund(t.Context(), refundOf("r1", 1)).Response, p.QueryRefund(t.Context(), refundOf("r1", 1)).Response,
	} {
		require.Equal(t, "08F78BB5AF06", result.RequestID)
		require.Equal(t, 30*time.Second, result.RetryAfter)
	}
}

func TestReferenceOfAnEarlierChargeIsInUseUnlessPaid(t *testing.T) {
	t.Parallel()
	for action, verdict := range map[string]psp.Verdict{"": psp.Transient, "cancel": psp.Transient, "pay": psp.Succeeded} {
		provider, simulator, _ := setup(t, func(_ *wechat.Config, o *pspsim.Options) { o.Buyer = pspsim.BuyerWaits })
		request := order("order-1", 1000)
		provider.Charge(t.Context(), request)
		if action != "" {
			require.NoError(t, simulator.Act("wechat", "order-1", action))
		}
		request.Subject, request.Mark = "Green tea", psp.Mark{ChargeID: "ch_" + strings.Repeat("a", 32)}
		result := provider.Charge(t.Context(), request)
		require.Equal(t, verdict, result.Verdict, action)
		require.Equal(t, verdict == psp.Transient, result.Collision == psp.InUse, action)
	}
}

func TestParameterErrorNamesItsField(t *testing.T) {
	t.Parallel()
	for body, field := range map[string]string{
		`"detail":{"location":"body","value":0.01},"message":"无法将 JSON 输入源“/body/amount/total”映射到目标字段“总金额”中"`: "amount",
		`"detail":{"location":"body","value":0},"message":"输入源“/body/payer/openid”映射到值字段“用户标识”字符串规则校验失败"`:     "openid",
		`"detail":{"field":"/description","location":"body"},"message":"参数错误"`:                                "subject",
	} {
		for _, forge := range []func(http.Header){nil, withoutSignature} {
			refusal := told{status: http.StatusBadRequest, body: `{"code":"PARAM_ERROR",` + body + `}`, forge: forge}
			s, request := newServer(t, map[string]told{"POST /v3/": refusal}), order("order-1", 1000)
			request.Method, request.Fields = "jsapi", map[string]string{"openid": "o1"}
			result := s.provider.Charge(t.Context(), request)
			require.NotNil(t, result.Invalid, "%+v", result)
			require.Equal(t, field, result.Invalid.Field)

			// A call that can move money needs the signature.
			request.Method, request.Fields = "codepay", map[string]string{"auth_code": "100000000000000001", "store_id": "s1"}
			require.Equal(t, forge != nil, s.provider.Charge(t.Context(), request).Verdict == psp.InDoubt)
			require.Equal(t, forge != nil, s.provider.Refund(t.Context(), refundOf("r1", 1)).Verdict == psp.InDoubt)
		}
	}
}

// A service provider's account gets the same refusal for the status query that follows the charge.
func TestRejectionOfEveryCallIsNotInDoubt(t *testing.T) {
	t.Parallel()
	refusal := problem(http.StatusBadRequest, "INVALID_REQUEST")
	p := newServer(t, map[string]told{"POST /": refusal, "GET /": refusal}).provider
	byCode := order("order-1", 1000)
	byCode.Fields = map[string]string{"auth_code": "100000000000000001", "store_id": "s1"}
	for _, request := range []psp.ChargeRequest{order("order-1", 1000), byCode} {
		result := wechat.Descriptor.AssignBlame(p.Charge(t.Context(), request), request)
		require.True(t, result.MerchantFault, "%+v", result)
	}
}
