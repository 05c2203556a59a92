package pspsim

import (
	"cmp"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// alipayPage is a payment that the buyer's browser or the shop's app takes to Alipay by a
// signed link: the shop's server asks nothing, and hears of a mistake from its buyers.
type alipayPage struct {
	productCode string
	// begins tells whether the trade is there once the buyer has logged in, and not only
	// when the password is entered (opendocs.alipay.com/open/028r8t).
	begins bool
	// unknown are fields of other calls, which this one may refuse.
	unknown func(alipayContent) bool
}

// The models of alipay-sdk-java-all (AlipayTradePagePayModel, …) list the fields.
var alipayPages = map[string]alipayPage{
	"alipay.trade.page.pay": {"FAST_INSTANT_TRADE_PAY", true, func(c alipayContent) bool { return c.SellerID != "" || c.QuitURL != "" }},
	"alipay.trade.wap.pay":  {"QUICK_WAP_WAY", false, func(c alipayContent) bool { return c.QRPayMode != "" }},
	"alipay.trade.app.pay":  {"QUICK_MSECURITY_PAY", false, func(c alipayContent) bool { return c.QRPayMode != "" || c.QuitURL != "" }},
}

// openPage answers a browser that opens a link. An app's order string, which the wallet
// would take, is answered alike.
func (g *alipayGateway) openPage(w http.ResponseWriter, r *http.Request, page alipayPage) {
	g.count(alipayName, opCharge)
	refused := g.check(r.Form, true)
	var content alipayContent
	if refused == nil && json.Unmarshal([]byte(r.Form.Get("biz_content")), &content) != nil {
		refused = alipayRefusal("ACQ.INVALID_PARAMETER", "参数无效")
	}
	if refused == nil && (content.ProductCode != page.productCode || page.unknown(content)) {
		refused = alipayRefusal("ACQ.INVALID_PARAMETER", "参数无效")
	}
	var address string
	if refused == nil {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.lapse()
		address, refused = g.pageOf(content, r.Form, page)
	}
	if refused != nil {
		// The buyer sees it, in GBK, whose first half is ASCII.
		w.Header().Set("Content-Type", "text/html;charset=GBK")
		_, _ = fmt.Fprintf(w, "<!doctype html><title>Alipay</title><p id=\"error\">%s %s</p>", refused["code"], refused["sub_code"])
		return
	}
	http.Redirect(w, r, address, http.StatusFound)
}

// pageOf is where the buyer pays. A link can be opened again and again. The caller holds mu.
func (g *alipayGateway) pageOf(c alipayContent, form url.Values, page alipayPage) (string, alipayNode) {
	t, refused := g.offer(c, form)
	if refused != nil {
		return "", refused
	}
	// The link was signed some time ago, and names its end.
	signedAt, _ := time.ParseInLocation(time.DateTime, form.Get("timestamp"), alipayZone)
	ends, passed := c.ends(alipayLongest), g.passedSince(signedAt)
	if clock.Now().Add(passed).After(ends) {
		return "", alipayRefusal("ACQ.NOW_TIME_AFTER_EXPIRE_TIME_ERROR", "当前时间已大于指定的订单超时时间")
	}
	if g.byNumber[t.tradeKey] != t {
		if open := g.find(alipayName, t.outTradeNo); open != nil && open.status == unscanned && open.terms == t.terms && open.method == form.Get("method") {
			return g.payPage(open), nil
		}
		t.status, t.method, t.beginsPaid = unscanned, form.Get("method"), !page.begins
		g.trades = append(g.trades, t)
		g.expires(t, ends.Add(-passed))
		t.quitURL = c.QuitURL
		if back := form.Get("return_url"); back != "" {
			t.returnURL = g.returnTo(t, back, form.Get("method"))
		}
		g.offerToBuyer(t)
	}
	return g.payPage(t), nil
}

// returnTo is the shop's address with what Alipay adds to it, signed. It is for show: only
// a notification or a query tells whether the trade is paid.
func (g *alipayGateway) returnTo(t *trade, address, method string) string {
	added := url.Values{
		"charset": {"utf-8"}, "method": {method + ".return"}, "app_id": {g.options.Keys.AlipayAppID}, "version": {"1.0"},
		"sign_type": {"RSA2"}, "seller_id": {g.options.Keys.AlipaySellerID}, "timestamp": {alipayTime(clock.Now())},
		"out_trade_no": {t.outTradeNo}, "trade_no": {t.tradeNo}, "total_amount": {yuan(t.amount)},
	}
	_, key := g.platform()
	signature, err := signSHA256(key, alipaySignedText(added, "sign", "sign_type"))
	if err != nil {
		return address
	}
	added.Set("sign", signature)
	separator := "?"
	if strings.Contains(address, "?") {
		separator = "&"
	}
	return address + separator + added.Encode()
}

// backTo is where the payment page leads: the shop, or where it wants those who give up.
func (t *trade) backTo(asked string) string {
	switch {
	case t.quitURL == "":
		return cmp.Or(asked, t.returnURL)
	case t.declined && t.payable():
		return t.quitURL
	default:
		return t.returnURL // asked may be quitURL, which the page before showed
	}
}
