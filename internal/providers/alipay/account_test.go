package alipay_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/alipay"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// inProcess is an http.RoundTripper that passes every request to a handler function, whatever the request's host.
type inProcess func(http.ResponseWriter, *http.Request)

func (serve inProcess) RoundTrip(r *http.Request) (*http.Response, error) {
	response := httptest.NewRecorder()
	serve(response, r)
	return response.Result(), nil
}

func TestSandboxAcceptsEveryExpiry(t *testing.T) {
	t.Parallel()
	for gateway, accepted := range map[string]bool{"https://openapi-sandbox.dl.alipaydev.com/gateway.do": true, "https://gateway.example/gateway.do": false} {
		var simulator *pspsim.Simulator
		serve := inProcess(func(w http.ResponseWriter, r *http.Request) { simulator.Handler().ServeHTTP(w, r) })
		var provider *alipay.Provider
		provider, simulator, _ = setup(t, func(c *alipay.Config, o *pspsim.Options) {
			c.GatewayURL, c.Client, o.Account.AlipaySandbox, o.Buyer = gateway, &http.Client{Transport: serve}, true, pspsim.BuyerWaits
		})
		for _, method := range []string{"create", "page", "wap", "app"} {
			for _, timeout := range []string{"", "2d"} {
				request := order(method+timeout, 100)
				request.Method, request.ExpiresAt, request.Fields["timeout_express"] = method, time.Now().Add(24*time.Hour), timeout
				result := provider.Charge(t.Context(), request)
				works := result.Verdict == psp.Pending
				if method != "create" {
					query := strings.TrimPrefix(result.Next["payment_url"], gateway+"?") + result.Next["order_string"]
					page := httptest.NewRecorder()
					serve(page, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/gateway.do?"+query, nil))
					works = page.Code == http.StatusFound
				}
				require.Equal(t, accepted, works, "%s %s %s: %+v", gateway, method, timeout, result)
				require.Equal(t, accepted, time.Until(result.PayableUntil).Round(time.Hour) == 15*time.Hour)
			}
		}
	}
}

func TestQRProductCodeIsTheDefaultOfPrecreate(t *testing.T) {
	t.Parallel()
	for setting, verdict := range map[string]psp.Verdict{"": psp.Terminal, "QR_CODE_OFFLINE": psp.Pending} {
		provider, _, _ := setup(t, func(c *alipay.Config, o *pspsim.Options) {
			c.QRProductCode, o.Account.AlipayQRProduct = setting, "QR_CODE_OFFLINE"
		})
		require.Equal(t, verdict, provider.Charge(t.Context(), anybody("order-1", 100)).Verdict)
		own := anybody("order-2", 100)
		own.Fields = map[string]string{"product_code": "FACE_TO_FACE_PAYMENT"}
		require.Equal(t, psp.Terminal, provider.Charge(t.Context(), own).Verdict, "the request's field goes first")
	}
	_, err := alipay.New(alipay.Config{AppID: "1", PrivateKey: "k", AlipayPublicKey: "k", QRProductCode: "qr"})
	require.ErrorContains(t, err, "QR_CODE_OFFLINE")
}

func TestRefundWithoutAStatusStaysInDoubt(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, func(_ *alipay.Config, o *pspsim.Options) { o.Account.OmitAlipayRefundStatus = true })
	provider.Charge(t.Context(), order("order-1", 1000))
	require.Equal(t, psp.NotFound, provider.QueryRefund(t.Context(), refundOf("r1", 300)).Verdict)
	require.Equal(t, psp.Succeeded, provider.Refund(t.Context(), refundOf("r1", 300)).Verdict)
	require.Equal(t, psp.InDoubt, provider.QueryRefund(t.Context(), refundOf("r1", 300)).Verdict)
}

func TestErrorsInGBKAreReadable(t *testing.T) {
	t.Parallel()
	for appID, message := range map[string]string{"": "交易不存在", "2021000000000999": "无效的AppID参数"} { // signed, unsigned
		var simulator *pspsim.Simulator
		var provider *alipay.Provider
		provider, simulator, _ = setup(t, func(c *alipay.Config, o *pspsim.Options) {
			if o.Account.AlipayGBK = true; appID != "" {
				c.AppID = appID
			}
			c.Client = &http.Client{Transport: inProcess(func(w http.ResponseWriter, r *http.Request) {
				require.Equal(t, "charset=utf-8", r.URL.RawQuery)
				simulator.Handler().ServeHTTP(w, r)
			})}
		})
		require.Equal(t, message, provider.Query(t.Context(), trade("order-1", 1000)).Message)
	}
}
