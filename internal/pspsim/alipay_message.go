package pspsim

import (
	"cmp"
	"net/http"
	"net/url"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// subscribed reports whether Alipay sends webhooks for this kind of event. By default
// an application gets only TRADE_SUCCESS webhooks, which report a payment or a partial
// refund (opendocs.alipay.com/open/270/105902).
func (g *alipayGateway) subscribed(kind string) bool {
	return g.rules.AllAlipayWebhooks || kind == eventPaid || kind == eventRefundPartial
}

// message builds the form that Alipay posts as a webhook
// (opendocs.alipay.com/open/270/105902). A refund's webhook carries the status that
// the trade has after the refund.
func (g *alipayGateway) message(t *trade, e event) (message, error) {
	form := url.Values{}
	set := func(name, value string) { form.Set(name, value) }
	set("app_id", g.options.Keys.AlipayAppID)
	set("charset", "utf-8")
	set("version", "1.0")
	set("sign_type", "RSA2")
	set("notify_type", "trade_status_sync")
	set("notify_id", fingerprint(t.tradeNo, e.kind, e.refund.number)[:34])
	set("notify_time", alipayTime(clock.Now()))
	set("trade_no", t.tradeNo)
	set("out_trade_no", t.outTradeNo)
	set("seller_id", g.options.Keys.AlipaySellerID)
	set("buyer_id", cmp.Or(t.payer, alipayBuyerID))
	set("buyer_logon_id", alipayBuyerLogonID)
	set("subject", t.subject)
	set("total_amount", yuan(t.amount))
	set("gmt_create", alipayTime(t.createdAt))
	if t.attach != "" {
		set("passback_params", t.attach)
	}
	paid := func(status string) {
		set("trade_status", status)
		set("gmt_payment", alipayTime(orCreated(t, t.paidAt)))
		set("receipt_amount", yuan(t.amount))
		set("buyer_pay_amount", yuan(t.amount))
	}
	refunded := func(status string) {
		paid(status)
		set("refund_fee", yuan(e.refund.total))
		set("out_biz_no", e.refund.number)
		set("gmt_refund", e.refund.at.In(alipayZone).Format("2006-01-02 15:04:05.000"))
	}
	switch e.kind {
	case eventWaiting:
		set("trade_status", "WAIT_BUYER_PAY")
	case eventPaid:
		paid("TRADE_SUCCESS")
	case eventFinished:
		paid("TRADE_FINISHED")
	case eventClosed:
		set("trade_status", alipayClosed)
		set("gmt_close", alipayTime(orCreated(t, t.closedAt)))
	case eventRefundPartial:
		refunded("TRADE_SUCCESS")
	case eventRefundFull:
		refunded(alipayClosed)
		set("gmt_close", alipayTime(e.refund.at))
	default:
		return message{}, noEvent(alipayName, e.kind)
	}
	_, key := g.platform()
	signature, err := signSHA256(key, alipaySignedText(form, "sign", "sign_type"))
	if err != nil {
		return message{}, err
	}
	set("sign", signature)
	return message{
		url: g.target(alipayName, t.notifyURL), body: form.Encode(),
		header: func() (http.Header, error) {
			return http.Header{"Content-Type": {"application/x-www-form-urlencoded; charset=utf-8"}}, nil
		},
		accepted: func(a acknowledgement) bool { return a.Status == http.StatusOK && a.Body == "success" },
	}, nil
}

// orCreated returns moment, or the trade's creation time if moment is zero. For example, a test can use POST /notify
// to request the payment webhook of an unpaid trade, whose paidAt is zero.
func orCreated(t *trade, moment time.Time) time.Time {
	if moment.IsZero() {
		return t.createdAt
	}
	return moment
}

func alipayTime(t time.Time) string { return t.In(alipayZone).Format(time.DateTime) }
