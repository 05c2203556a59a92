package pspsim_test

import (
	"io"
	"net/http"
	"net/url"
	"testing"
	"time"

	sdk "github.com/smartwalle/alipay/v3"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// browse opens a page, or presses one of its buttons, and returns the resulting page and
// its URL.
func browse(t *testing.T, address, button string) (page, at string) {
	t.Helper()
	open := func() (*http.Response, error) { return http.Get(address) } //nolint:noctx // a test's browser
	if button != "" {
		open = func() (*http.Response, error) { return http.PostForm(address, url.Values{"do": {button}}) } //nolint:noctx // as before
	}
	response, err := open()
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return string(text), response.Request.URL.String()
}

func (f *fixture) wapLink(t *testing.T, number string, ends time.Time) string {
	t.Helper()
	offer := alipayTrade(number, 1000)
	offer.Subject, offer.ReturnURL, offer.ProductCode = "Tea", "https://shop.example/thanks", "QUICK_WAP_WAY"
	link, err := f.alipayClient(t, nil).TradeWapPay(sdk.TradeWapPay{
		Trade: offer, QuitURL: "https://shop.example/cart", TimeExpire: ends.In(time.FixedZone("", 8*60*60)).Format(time.DateTime),
	})
	require.NoError(t, err)
	return link.String()
}

// A buyer who declines is sent to the quit URL, and a buyer who pays is sent to the return URL. Alipay has no trade
// until the buyer pays.
func TestAlipayPageOfAPhone(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{Buyer: pspsim.BuyerWaits})
	page, at := browse(t, f.wapLink(t, "order-1", time.Now().Add(time.Hour)), "")
	require.Contains(t, page, `data-state="waiting"`)
	page, _ = browse(t, at, "decline")
	require.Contains(t, page, `data-state="declined"`)
	require.Contains(t, page, `href="https://shop.example/cart"`)
	require.EqualValues(t, "ACQ.TRADE_NOT_EXIST", f.alipayQuery(t, "order-1").SubCode)
	_, again := browse(t, f.wapLink(t, "order-1", time.Now().Add(time.Hour)), "")
	require.Equal(t, at, again, "the same link leads to the same payment")
	page, _ = browse(t, at, "pay")
	require.Contains(t, page, `href="https://shop.example/thanks?`)
	require.Equal(t, []string{"charge 1000 CNY"}, f.moved("alipay", "order-1"))
}

// A link stops working when it expires, whether or not it was opened before.
func TestAlipayLinkEnds(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{Buyer: pspsim.BuyerWaits})
	opened, unopened := f.wapLink(t, "order-1", time.Now().Add(time.Hour)), f.wapLink(t, "order-2", time.Now().Add(time.Hour))
	_, at := browse(t, opened, "")
	f.sim.Pass(61 * time.Minute)
	page, _ := browse(t, at, "")
	require.Contains(t, page, `data-state="closed"`)
	for _, link := range []string{opened, unopened} {
		page, _ = browse(t, link, "")
		require.Contains(t, page, "ACQ.NOW_TIME_AFTER_EXPIRE_TIME_ERROR")
	}
	time.Sleep(time.Second) // timestamps have whole seconds
	page, _ = browse(t, f.wapLink(t, "order-3", time.Now().Add(time.Hour)), "")
	require.Contains(t, page, `data-state="waiting"`, "a link of now counts from now")
	require.Empty(t, f.sim.Ledger())
}
