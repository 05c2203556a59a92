package alipay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	sdk "github.com/smartwalle/alipay/v3"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// ParseNotification implements psp.Provider. The webhook is a form, signed over its sorted parameters
// (opendocs.alipay.com/open/270/105902).
//
// One trade has several events. The payment has the key alipay:{out_trade_no}. Other statuses add a suffix,
// so that a TRADE_SUCCESS is not dropped as a duplicate of WAIT_BUYER_PAY. A refund arrives under the trade's
// current status, so its key includes the refund's reference.
func (p *Provider) ParseNotification(ctx context.Context, _ http.Header, body []byte) (psp.Notification, error) {
	form, ambiguous, err := read(body)
	if err != nil {
		return psp.Notification{}, err
	}
	if number := form.Get("alipay_cert_sn"); p.certificates != nil && number != "" {
		if err := p.certificates.ensureLoadedForWebhook(ctx, number); err != nil {
			return psp.Notification{}, err
		}
	}
	reported, err := p.client.DecodeNotification(form)
	if err != nil {
		return psp.Notification{}, errors.New("alipay: the webhook's signature does not verify")
	}
	switch {
	case reported.AppId != p.config.AppID:
		return psp.Notification{}, fmt.Errorf("alipay: the webhook is for app %q", reported.AppId)
	case p.config.SellerID != "" && reported.SellerId != p.config.SellerID:
		return psp.Notification{}, fmt.Errorf("alipay: the webhook is for seller %q", reported.SellerId)
	case reported.OutTradeNo == "":
		return psp.Notification{}, errors.New("alipay: the webhook names no out_trade_no")
	case ambiguous:
		return p.confirmByQuery(ctx, reported)
	}
	total, err := money.ParseDecimal(reported.TotalAmount, "CNY")
	if err != nil {
		return psp.Notification{}, fmt.Errorf("alipay: the webhook's total_amount: %w", err)
	}
	n, err := event(psp.Notification{
		Number: reported.OutTradeNo, Mark: parseMark(reported.PassbackParams), TradeNo: reported.TradeNo, Money: total, Code: string(reported.TradeStatus),
		Key: keyOf(reported.OutTradeNo), PaidAt: parseTime(reported.GmtPayment),
	}, reported)
	if err != nil || n.RefundID == "" {
		return n, err
	}
	if n.Event == psp.EventRefundPartial || n.Event == psp.EventRefundFull {
		n.ReturnedAt = parseTime(reported.GmtRefund)
	}
	return p.addRefundAmount(ctx, n, parseTime(reported.GmtRefund))
}

// lookUpTime bounds the query that a refund webhook waits for.
const lookUpTime = 5 * time.Second

// addRefundAmount queries the amount of the refund that a webhook names. The webhook has only the total refunded so
// far, and subtracting totals gives wrong amounts when webhooks are lost or reordered. The event keeps the total in two
// situations: the whole payment has been refunded, or the query still finds no refund after the in-flight window.
func (p *Provider) addRefundAmount(ctx context.Context, n psp.Notification, refundedAt time.Time) (psp.Notification, error) {
	ctx, cancel := context.WithTimeout(ctx, lookUpTime)
	defer cancel()
	status := p.findRefund(ctx, n.Number, n.RefundID)
	n.Refunded = status.Paid
	switch {
	case n.Event == psp.EventRefundFull:
	case status.Verdict == psp.Succeeded:
		n.RefundedTotal = money.Money{}
	case status.Verdict != psp.NotFound || clock.Now().Sub(refundedAt) < inFlightWindow:
		return psp.Notification{}, errors.Join(fmt.Errorf("alipay: the amount of refund %q: %w", n.RefundID, psp.ErrLookupFailed), status.Err)
	}
	return n, nil
}

// read parses the form. The signature covers the parameters joined by &, so a value that contains & could
// hide the parameters after it. Such a form is reported as ambiguous. A form with a repeated parameter is
// rejected.
func read(body []byte) (form url.Values, ambiguous bool, err error) {
	form, err = url.ParseQuery(string(body))
	if err != nil {
		return nil, false, errors.New("alipay: the webhook is not a form")
	}
	for name, values := range form {
		if len(values) > 1 {
			return nil, false, fmt.Errorf("alipay: parameter %q of the webhook is there twice", name)
		}
		ambiguous = ambiguous || strings.Contains(values[0], "&")
	}
	return form, ambiguous, nil
}

// confirmByQuery treats an ambiguous webhook, such as one with a voucher named "tea & cake", as a hint and
// trusts only the result of a query. It returns the same event that an unambiguous webhook would produce.
func (p *Provider) confirmByQuery(ctx context.Context, reported *sdk.Notification) (psp.Notification, error) {
	n, err := p.confirmEntry(ctx, logEntry{reported.OutTradeNo, refundOf(reported)})
	if err != nil {
		return psp.Notification{}, fmt.Errorf("the webhook is ambiguous: %w", err)
	}
	n.Mark = cmp.Or(n.Mark, parseMark(reported.PassbackParams))
	return n, nil
}

// keyOf is the key of a payment's event.
func keyOf(number string) string { return "webhook:alipay:" + number }

// refundOf returns the out_request_no that a webhook names.
func refundOf(reported *sdk.Notification) string {
	return cmp.Or(reported.OutBizNo, reported.OutRequestNo)
}

// event distinguishes the events of a trade. A partial refund leaves the trade at TRADE_SUCCESS, and a full
// refund closes it. TRADE_FINISHED ends the refund period and is never a refund, even if it repeats the
// fields of one.
func event(n psp.Notification, reported *sdk.Notification) (psp.Notification, error) {
	refunded, err := refundedTotal(reported)
	if err != nil {
		return psp.Notification{}, err
	}
	isRefund := refunded.Amount > 0
	switch reported.TradeStatus {
	case sdk.TradeStatusSuccess:
		if isRefund {
			return refund(n, refundOf(reported), refunded), nil
		}
		n.Event = psp.EventPaid
		return n, nil
	case sdk.TradeStatusClosed:
		if isRefund {
			return refund(n, refundOf(reported), refunded), nil
		}
		n.Event = psp.EventClosed
	case sdk.TradeStatusFinished:
		n.Event = psp.EventFinished
	case sdk.TradeStatusWaitBuyerPay:
		n.Event = psp.EventWaiting
	default:
		return psp.Notification{}, fmt.Errorf("alipay: the webhook has an unknown trade_status %q", reported.TradeStatus)
	}
	n.Key += ":" + string(reported.TradeStatus)
	return n, nil
}

// refundedTotal is the total refunded so far. A payment's webhook omits refund_fee or sets it to 0.00.
func refundedTotal(reported *sdk.Notification) (money.Money, error) {
	if reported.RefundFee == "" && reported.GmtRefund == "" {
		return money.Money{Currency: "CNY"}, nil
	}
	total, err := money.ParseDecimal(reported.RefundFee, "CNY")
	if err != nil {
		return money.Money{}, fmt.Errorf("alipay: the webhook's refund_fee: %w", err)
	}
	return total, nil
}

// refund builds the event of one refund. out_biz_no is its out_request_no. A refund without a reference is
// identified by the resulting total.
func refund(n psp.Notification, number string, total money.Money) psp.Notification {
	n.Event, n.RefundedTotal = psp.EventRefundPartial, total
	if total.Amount >= n.Money.Amount {
		n.Event = psp.EventRefundFull
	}
	n.RefundID = number
	if n.RefundID != "" {
		n.Key += ":refund:" + n.RefundID
	} else {
		n.Key += fmt.Sprintf(":refunded:%d", total.Amount)
	}
	return n
}

// Acknowledge implements psp.Provider. Alipay requires exactly these seven bytes
// (opendocs.alipay.com/open/270/105902).
func (p *Provider) Acknowledge() psp.Acknowledgement {
	return psp.Acknowledgement{Status: http.StatusOK, ContentType: "text/plain", Body: []byte("success")}
}
