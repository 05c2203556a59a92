//go:build slow

package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	cdppage "github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// bridge stands in for the script that WeChat adds to a page, some time after the page has loaded. The test calls
// addBridge, and then cancelSheet or confirmSheet.
const bridge = `
window.sheets = [];
window.addBridge = () => {
  window.WeixinJSBridge = { invoke: (name, parameters, done) => sheets.push({ name, parameters, done }) };
  document.dispatchEvent(new Event("WeixinJSBridgeReady"));
};
window.cancelSheet = () => sheets.at(-1).done({ err_msg: "get_brand_wcpay_request:cancel" });
window.confirmSheet = async (simulator) => {
  const { name, parameters, done } = sheets.at(-1);
  const response = await fetch(simulator + "/wechat/sheet", { method: "POST", body: JSON.stringify(parameters) });
  const result = await response.json();
  done(result);
  return name + " " + result.err_msg;
};`

// opensInWeChat opens the shop again, in WeChat's browser on a phone.
func (b *buyer) opensInWeChat() {
	b.t.Helper()
	b.takesPhone(" MicroMessenger/8.0.50")
	b.do(func(ctx context.Context, t *chromedp.Target) (chromedp.Void, error) {
		script := cdppage.AddScriptToEvaluateOnNewDocumentParams{Source: bridge}
		_, err := cdp.Call(ctx, t, cdppage.AddScriptToEvaluateOnNewDocument, script)
		return chromedp.Void{}, err
	}, chromedp.Navigate(b.shop))
}

// The buyer taps Pay three times, dismisses the sheet, taps again and confirms.
func TestInsideWeChatTheBuyerPaysWithoutLeavingThePage(t *testing.T) {
	t.Parallel()
	for _, language := range []string{"en", "zh"} {
		b := open(t).buyer(language)
		b.opensInWeChat()
		require.Equal(t, 390, eval[int](b, `innerWidth`))
		awaitSheets := func(n int) {
			require.Eventually(t, func() bool { return eval[int](b, `sheets.length`) == n }, patience, tick)
		}
		b.pays("wechat", 3)
		b.sees("jsapi")
		b.do(chromedp.Evaluate[chromedp.Void](`addBridge()`))
		awaitSheets(1)
		b.do(chromedp.Evaluate[chromedp.Void](`cancelSheet()`))
		require.Empty(t, b.charged())
		b.fitsScreens("jsapi." + language)

		b.takesPhone(" MicroMessenger/8.0.50")
		b.pays("wechat", 1)
		awaitSheets(2)
		result := eval[string](b, `confirmSheet("`+b.providers+`")`)
		require.Equal(t, "getBrandWCPayRequest get_brand_wcpay_request:ok", result)
		b.sees("shipped")
		require.Equal(t, 2, eval[int](b, `sheets.length`), "leaving the page would have emptied the list")
		require.Equal(t, []string{"wechat charge"}, b.charged())
		require.Equal(t, 1, b.countShipments())
	}
}

// Alipay never works inside WeChat, and WeChat Pay does not without an openid.
func TestInsideWeChatTheBuyerIsSentToABrowser(t *testing.T) {
	t.Parallel()
	for name, setting := range map[string]struct {
		way    string
		adjust func(*shop)
	}{
		"Alipay":              {"alipay", func(*shop) {}},
		"no official account": {"wechat", func(s *shop) { s.wechat = officialAccount{} }},
		"wrong AppSecret":     {"wechat", func(s *shop) { s.wechat.secret = "wrong" }},
	} {
		t.Run(name, func(t *testing.T) {
			s := open(t, setting.adjust)
			v, header := s.visitor(), key("k")
			header.Set("User-Agent", "Mobile MicroMessenger/8.0.50")
			status, body := v.send(http.MethodGet, s.shop, header)
			require.Equal(t, http.StatusOK, status, body)
			_, body = v.send(http.MethodPost, s.shop+"/pay", header, "way="+setting.way)
			require.JSONEq(t, `{"state":"browser"}`, body)
			require.Empty(t, s.simulator.Requests())
		})
	}
	b := open(t).buyer("en")
	b.opensInWeChat()
	b.pays("alipay", 1)
	b.reads("Open in Browser")
}

func TestACodeCountsOnceAndOnlyInItsOwnBrowser(t *testing.T) {
	t.Parallel()
	s := open(t)
	inWeChat := http.Header{"User-Agent": {"Mobile MicroMessenger/8.0.50"}}
	var visited []string
	v := s.visitor()
	v.client.CheckRedirect = func(r *http.Request, _ []*http.Request) error {
		require.NotContains(t, r.URL.String(), pspsim.WeChatAppSecret)
		visited = append(visited, r.URL.String())
		return nil
	}
	v.send(http.MethodGet, s.shop, inWeChat)
	require.Len(t, visited, 3, "WeChat, the callback and the page")
	callback := visited[1]
	v.send(http.MethodGet, callback, inWeChat) // the back button
	header := inWeChat.Clone()
	header.Set("Idempotency-Key", "k")
	_, body := v.send(http.MethodPost, s.shop+"/pay", header, "way=wechat")
	require.Contains(t, body, `"state":"jsapi"`)

	withoutCookies := visitor{street: s}
	for _, address := range []string{callback, s.shop} {
		status, _ := withoutCookies.send(http.MethodGet, address, inWeChat)
		require.Equal(t, http.StatusBadRequest, status)
	}

	used := httptest.NewRequestWithContext(t.Context(), http.MethodGet, callback, nil).FormValue("code")
	account := officialAccount{"wx0000000000000001", pspsim.WeChatAppSecret, s.providers}
	for code, want := range map[string]string{used: "40163", "unknown": "40029"} {
		_, err := account.exchangeCode(t.Context(), code)
		require.ErrorContains(t, err, want)
	}
}

// The callback is loaded twice, and only the second response reaches the browser.
func TestAUsedCodeIsReplacedOnce(t *testing.T) {
	t.Parallel()
	s := open(t)
	for lost, want := range map[int]string{1: `"state":"jsapi"`, 100: `"state":"browser"`} {
		header := http.Header{"User-Agent": {"Mobile MicroMessenger/8.0.50"}}
		v, callbacks := s.visitor(), 0
		v.client.CheckRedirect = func(r *http.Request, earlier []*http.Request) error {
			require.Less(t, len(earlier), 10, "the redirects must end")
			if r.URL.Path != "/wechat" {
				return nil
			}
			if callbacks++; callbacks <= lost {
				account := officialAccount{"wx0000000000000001", pspsim.WeChatAppSecret, s.providers}
				_, err := account.exchangeCode(t.Context(), r.URL.Query().Get("code"))
				require.NoError(t, err)
			}
			return nil
		}
		status, body := v.send(http.MethodGet, s.shop, header)
		require.Equal(t, http.StatusOK, status, body)
		require.Equal(t, 2, callbacks)
		header.Set("Idempotency-Key", "k")
		_, body = v.send(http.MethodPost, s.shop+"/pay", header, "way=wechat")
		require.Contains(t, body, want)
	}
}

func TestAFailedExchangeDoesNotLogTheAppSecret(t *testing.T) {
	t.Parallel()
	wechat := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		panic(http.ErrAbortHandler)
	}))
	defer wechat.Close()
	_, err := officialAccount{"wx1", "the-app-secret", wechat.URL}.exchangeCode(t.Context(), "code")
	require.Error(t, err)
	require.NotContains(t, err.Error(), "the-app-secret")
}
