package pspsim

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/clock"
)

// wechatRefundRequest is the body of a refund (page 4013071036).
type wechatRefundRequest struct {
	TransactionID string `json:"transaction_id"`
	OutTradeNo    string `json:"out_trade_no"`
	OutRefundNo   string `json:"out_refund_no"`
	Reason        string `json:"reason"`
	NotifyURL     string `json:"notify_url"`
	FundsAccount  string `json:"funds_account"`
	Amount        struct {
		Refund   int64  `json:"refund"`
		Total    int64  `json:"total"`
		Currency string `json:"currency"`
	} `json:"amount"`
}

func (r wechatRefundRequest) invalid() string {
	switch {
	case r.TransactionID == "" && r.OutTradeNo == "":
		return "/out_trade_no"
	case !wechatOutRefundNo.MatchString(r.OutRefundNo):
		return "/out_refund_no"
	case utf8.RuneCountInString(r.Reason) > 80:
		return "/reason"
	case r.FundsAccount != "" && r.FundsAccount != "AVAILABLE":
		return "/funds_account"
	case r.Amount.Refund < 1:
		return "/amount/refund"
	case r.Amount.Total < 1:
		return "/amount/total"
	case r.Amount.Currency != "CNY":
		return "/amount/currency"
	}
	return ""
}

// refund accepts a refund, whose result is reported by the webhook and the refund query.
// An out_refund_no is refunded only once, however often it is sent.
func (a *wechatAPI) refund(r wechatRequest) answer { return a.refundTo(r, wechatSuccess) }

// refundUndelivered simulates a refund to a closed or blocked card. The money leaves the
// merchant, and WeChat Pay holds it until the merchant names a destination (page
// 4013071031).
func (a *wechatAPI) refundUndelivered(r wechatRequest) answer { return a.refundTo(r, wechatAbnormal) }

func (a *wechatAPI) refundTo(r wechatRequest, status string) answer {
	var request wechatRefundRequest
	if err := json.Unmarshal(r.body, &request); err != nil {
		return a.parameterError("", err.Error())
	}
	if field := request.invalid(); field != "" {
		return a.parameterError(field, "the value is missing or not allowed")
	}
	t := a.byNumber[tradeKey{wechatName, request.OutTradeNo}]
	if request.TransactionID != "" {
		t = a.findTransaction(request.TransactionID)
	}
	if t == nil || t.status != paid {
		return a.error(http.StatusNotFound, "RESOURCE_NOT_EXISTS", "订单不存在")()
	}
	discord := a.error(http.StatusBadRequest, "INVALID_REQUEST", "订单金额或退款金额与之前请求不一致，请核实后再试")
	if other, before, found := a.findRefundNo(request.OutRefundNo); found {
		if other != t || before.amount != request.Amount.Refund || request.Amount.Total != t.amount {
			return discord()
		}
		return a.json(http.StatusOK, wechatRefund(t, before, a.refundStatus(before)))
	}
	if request.Amount.Total != t.amount {
		return discord()
	}
	if reject := a.checkRefundLimits(t, request.Amount.Refund); reject != nil {
		return reject()
	}
	return a.acceptRefund(t, request, status)
}

const wechatMaxRefunds = 50

// checkRefundLimits rejects a new refund that breaks one of WeChat Pay's limits, and otherwise returns nil (pages
// 4013071036 and 4013071200).
func (a *wechatAPI) checkRefundLimits(t *trade, amount int64) func() answer {
	accepted, left := a.acceptedRefunds(t), t.amount-t.refunded()-a.processingAmount(t)
	switch {
	case a.age(t.paidAt) > walletRefundPeriod:
		return a.error(http.StatusBadRequest, "INVALID_REQUEST", "订单已经超过退款期限")
	case left == 0:
		return a.error(http.StatusBadRequest, "INVALID_REQUEST", "订单已全额退款")
	case amount > left:
		return a.error(http.StatusBadRequest, "INVALID_REQUEST", "申请退款金额大于订单剩余可退金额")
	case len(accepted) >= wechatMaxRefunds:
		return a.error(http.StatusBadRequest, "INVALID_REQUEST", "退款次数超过上限")
	case a.rules.PaceRefunds && slices.ContainsFunc(accepted, func(r refund) bool { return a.age(r.at) < time.Minute }):
		return a.error(http.StatusTooManyRequests, "FREQUENCY_LIMITED", "频率限制")
	}
	return nil
}

// acceptRefund creates a refund in the given status. The response reports a successful refund as PROCESSING, so the
// merchant learns of the success only from a webhook or a query.
func (a *wechatAPI) acceptRefund(t *trade, request wechatRefundRequest, status string) answer {
	made := refund{
		number: request.OutRefundNo, ownNumber: a.nextNumber(), amount: request.Amount.Refund, notifyURL: request.NotifyURL,
		undelivered: status == wechatAbnormal, at: clock.Now(),
	}
	if status == wechatProcessing || (status == wechatSuccess && a.holdRefunds) {
		a.unpaid = append(a.unpaid, &wechatUnpaidRefund{refund: made, trade: t, status: wechatProcessing})
	} else {
		made = a.giveBack(t, made)
		a.announce(t, refundEvent(t, made))
	}
	if status == wechatSuccess {
		status = wechatProcessing
	}
	return a.json(http.StatusOK, wechatRefund(t, made, status))
}

// findRefundNo finds a refund by its out_refund_no, which is unique within the merchant
// account.
func (a *wechatAPI) findRefundNo(number string) (*trade, refund, bool) {
	if r := a.findUnpaid(number); r != nil {
		return r.trade, r.refund, true
	}
	for _, t := range a.trades {
		if t.provider != wechatName {
			continue
		}
		if made, ok := t.findRefund(number); ok {
			return t, made, true
		}
	}
	return nil, refund{}, false
}

// queryRefund reports a refund's status (page 4013071041).
func (a *wechatAPI) queryRefund(r wechatRequest) answer {
	t, made, ok := a.findRefundNo(r.PathValue("number"))
	if !ok {
		return a.error(http.StatusNotFound, "RESOURCE_NOT_EXISTS", "退款单不存在")()
	}
	return a.json(http.StatusOK, wechatRefund(t, made, a.refundStatus(made)))
}

// wechatDestination is the body of the request that redirects an ABNORMAL refund
// (pay.weixin.qq.com/docs/merchant/apis/refund/refunds/create-abnormal-refund.html).
type wechatDestination struct {
	OutRefundNo string `json:"out_refund_no"`
	Type        string `json:"type"`
	BankType    string `json:"bank_type"`
	BankAccount string `json:"bank_account"`
	RealName    string `json:"real_name"`
}

// deliver redirects an undelivered refund to another account of the buyer, or to the
// merchant's account.
func (a *wechatAPI) deliver(r wechatRequest) answer {
	var to wechatDestination
	if err := json.Unmarshal(r.body, &to); err != nil {
		return a.parameterError("", err.Error())
	}
	t, made, ok := a.findRefundNo(to.OutRefundNo)
	switch {
	case !ok || made.ownNumber != r.PathValue("refund"):
		return a.error(http.StatusNotFound, "RESOURCE_NOT_EXISTS", "退款单不存在")()
	case !made.undelivered:
		return a.error(http.StatusBadRequest, "INVALID_REQUEST", "退款单状态不是退款异常")()
	case to.Type != "USER_BANK_CARD" && to.Type != "MERCHANT_BANK_CARD":
		return a.parameterError("/type", "the value is missing or not allowed")
	}
	if to.Type == "USER_BANK_CARD" {
		account, sealed := a.unseal(r, to.BankAccount)
		_, named := a.unseal(r, to.RealName)
		if !sealed || !named || to.BankType == "" || strings.Trim(account, "0123456789") != "" {
			return a.parameterError("/bank_account", "the value is missing, not sealed or no account")
		}
	}
	made, _ = a.redirect(t, made.number, to.Type == "MERCHANT_BANK_CARD")
	return a.json(http.StatusOK, wechatRefund(t, made, wechatProcessing))
}

// redirect sends an undelivered refund to the buyer or the merchant. An empty number selects the oldest such refund.
func (a *wechatAPI) redirect(t *trade, number string, toMerchant bool) (refund, bool) {
	i := slices.IndexFunc(t.refunds, func(r refund) bool { return r.undelivered && (number == "" || r.number == number) })
	if i < 0 {
		return refund{}, false
	}
	t.refunds[i].undelivered, t.refunds[i].toMerchant = false, toMerchant
	a.announce(t, refundEvent(t, t.refunds[i]))
	return t.refunds[i], true
}

// act implements ownActions. It redirects an undelivered refund, as staff do on the merchant platform.
func (a *wechatAPI) act(t *trade, name string) (kind string, ok bool) {
	if toMerchant := name == "refund_to_merchant"; toMerchant || name == "refund_to_buyer" {
		_, ok = a.redirect(t, "", toMerchant)
	}
	return name, ok
}

// nameReceiver returns a refund's user_received_account, as the official SDK documents it.
func (r refund) nameReceiver() string {
	if r.toMerchant {
		return "商户结算银行账户"
	}
	return "支付用户零钱"
}

func wechatRefund(t *trade, r refund, status string) map[string]any {
	told := map[string]any{
		"refund_id": r.ownNumber, "out_refund_no": r.number, "transaction_id": t.tradeNo, "out_trade_no": t.outTradeNo,
		"channel": "ORIGINAL", "user_received_account": r.nameReceiver(), "status": status, "create_time": wechatTime(r.at),
		"funds_account": "AVAILABLE",
		"amount": map[string]any{
			"total": t.amount, "refund": r.amount, "payer_total": t.amount, "payer_refund": r.amount,
			"settlement_total": t.amount, "settlement_refund": r.amount, "discount_refund": 0, "currency": "CNY",
		},
	}
	if status == wechatSuccess {
		told["success_time"] = wechatTime(r.at)
	}
	return told
}
