package alipay_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/alipay"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestMiniProgramUsesItsOwnProduct(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, nil)
	request := anybody("order-1", 1000)
	request.Fields = map[string]string{"buyer_open_id": "074a1Cc", "op_app_id": "2021", "product_code": "FACE_TO_FACE_PAYMENT"}
	rejected := provider.Charge(t.Context(), request)
	require.Equal(t, psp.Terminal, rejected.Verdict)
	require.Equal(t, "ACQ.PRODUCT_NOT_SUPPORT_IN_TINY_APP", rejected.Code)
	require.NotEmpty(t, rejected.RequestID)
	delete(request.Fields, "product_code")
	require.Equal(t, psp.Pending, provider.Charge(t.Context(), request).Verdict)
}

func TestReferenceWithoutMoreQRCodesIsSpent(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, func(_ *alipay.Config, o *pspsim.Options) { o.Buyer = pspsim.BuyerWaits })
	simulator.SetWalletRules(pspsim.WalletRules{OneQRCode: true})
	require.Equal(t, psp.Pending, provider.Charge(t.Context(), anybody("order-1", 1000)).Verdict)
	result := provider.Charge(t.Context(), anybody("order-1", 1000))
	require.Equal(t, psp.Transient, result.Verdict)
	require.True(t, result.Spent)
}

func TestRefundKeepsItsCodeAndTruncatesItsReason(t *testing.T) {
	t.Parallel()
	g := newGateway(t, map[string]string{"alipay.trade.refund": `{"code":"40004","sub_code":"ACQ.SYSTEM_ERROR"}`})
	request := refundOf("r1", 300)
	request.Reason = strings.Repeat("茶", 600)
	result := g.provider.Refund(t.Context(), request)
	require.Equal(t, psp.InDoubt, result.Verdict)
	require.Equal(t, "ACQ.SYSTEM_ERROR", result.Code)
	require.Contains(t, g.requests()[0].Get("biz_content"), `"refund_reason":"`+strings.Repeat("茶", 256)+`"`)
}

func TestPaymentCodeExpiresWithoutACancel(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, func(_ *alipay.Config, o *pspsim.Options) { o.Buyer = pspsim.BuyerWaits })
	request, trade := paymentCode()
	request.ExpiresAt = time.Now().Add(24 * time.Hour)
	require.Equal(t, psp.Pending, provider.Charge(t.Context(), request).Verdict)
	simulator.Pass(6 * time.Minute)
	require.Equal(t, psp.Terminal, provider.Query(t.Context(), trade).Verdict)
}

func TestLinkLifetimeEndsLinksAndQRCodes(t *testing.T) {
	t.Parallel()
	for _, lifetime := range []time.Duration{0, 30 * time.Minute} {
		provider, simulator, _ := setup(t, func(c *alipay.Config, o *pspsim.Options) { c.LinkLifetime, o.Buyer = lifetime, pspsim.BuyerWaits })
		code, link := anybody("code", 1000), anybody("link", 1000)
		link.Method, link.ExpiresAt = "page", time.Now().Add(24*time.Hour)
		provider.Charge(t.Context(), code)
		address := provider.Charge(t.Context(), link).Next["payment_url"]
		simulator.Pass(31 * time.Minute)
		page, _ := browse(t, address, "")
		require.Equal(t, lifetime == 0, strings.Contains(page, "10.00 CNY"), page)
		require.Equal(t, lifetime == 0, simulator.Act("alipay", "code", "pay") == nil)
	}
}

func TestLinkLifetimeMustBeWithinAlipaysLimits(t *testing.T) {
	t.Parallel()
	for _, lifetime := range []time.Duration{-time.Hour, time.Minute, 361 * time.Hour} {
		_, err := alipay.New(alipay.Config{AppID: "1", PrivateKey: "key", AlipayPublicKey: "key", LinkLifetime: lifetime})
		require.ErrorContains(t, err, "from 2m to 360h")
	}
}

func TestReferenceOfAnEarlierChargeIsInUseUnlessPaid(t *testing.T) {
	t.Parallel()
	for action, verdict := range map[string]psp.Verdict{"": psp.Transient, "cancel": psp.Transient, "pay": psp.Succeeded} {
		provider, simulator, _ := setup(t, func(_ *alipay.Config, o *pspsim.Options) { o.Buyer = pspsim.BuyerWaits })
		request := order("order-1", 1000)
		provider.Charge(t.Context(), request)
		if action != "" {
			require.NoError(t, simulator.Act("alipay", "order-1", action))
		}
		request.Subject, request.Mark = "Green tea", psp.Mark{ChargeID: "ch_" + strings.Repeat("a", 32)}
		result := provider.Charge(t.Context(), request)
		require.Equal(t, verdict, result.Verdict, action)
		require.Equal(t, verdict == psp.Transient, result.Collision == psp.InUse, action)
	}
}
