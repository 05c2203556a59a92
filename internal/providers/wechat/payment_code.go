package wechat

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"slices"
	"time"

	"github.com/wechatpay-apiv3/wechatpay-go/core"
	"github.com/wechatpay-apiv3/wechatpay-go/core/consts"
	"github.com/wechatpay-apiv3/wechatpay-go/services/payments"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

// These are the paths for debiting a payment code and for reversing that debit (page 4012382150). The official SDK has
// neither call, so this file builds the requests.
const (
	codePayPath   = "/v3/pay/transactions/codepay"
	reverseSuffix = "/reverse"
)

var (
	// paymentCode matches a buyer's 18-digit payment code. It accepts any prefix from 10 to 19, because WeChat Pay's
	// pages disagree about the highest prefix in use.
	paymentCode = regexp.MustCompile(`^1[0-9]{17}$`)
	storeID     = regexp.MustCompile(`^[A-Za-z0-9]+$`)
)

// validatePaymentCode checks the fields of a payment by payment code. Its errors never contain the code.
func validatePaymentCode(fields map[string]string) error {
	switch {
	case !paymentCode.MatchString(fields[fieldAuthCode]):
		return &psp.FieldError{Field: fieldAuthCode, Problem: "must be a WeChat Pay payment code: 18 digits that begin with 1"}
	case !storeID.MatchString(fields[fieldStoreID]):
		return &psp.FieldError{Field: fieldStoreID, Problem: "must be your own code for the store, in letters and digits, for method codepay"}
	}
	// The request cannot choose an app ID. A reversal must name the same app ID as its payment, and payonce does not
	// store it, so both calls use the first configured one.
	for _, name := range []string{fieldAppID, fieldClientIP, fieldTimeExpire} {
		if fields[name] != "" {
			return &psp.FieldError{Field: name, Problem: "is not for method codepay"}
		}
	}
	return nil
}

type codePayRequest struct {
	AppID       string  `json:"appid"`
	MchID       string  `json:"mchid"`
	Description string  `json:"description"`
	OutTradeNo  string  `json:"out_trade_no"`
	Attach      *string `json:"attach,omitempty"`
	GoodsTag    *string `json:"goods_tag,omitempty"`
	Payer       struct {
		AuthCode string `json:"auth_code"`
	} `json:"payer"`
	Amount struct {
		Total    int64  `json:"total"`
		Currency string `json:"currency"`
	} `json:"amount"`
	SceneInfo struct {
		DeviceID  *string `json:"device_id,omitempty"`
		StoreInfo struct {
			OutID string `json:"out_id"`
		} `json:"store_info"`
	} `json:"scene_info"`
}

// codeResponse is the body of a 2xx response, which holds either an order or an error code. USERPAYING, which means
// that the buyer is entering a password, may arrive as either.
type codeResponse struct {
	payments.Transaction

	Code    string `json:"code"`
	Message string `json:"message"`
}

// post sends a payment or a reversal. If WeChat Pay does not accept it, failed is the classified result.
func (p *Provider) post(ctx context.Context, op operation, path string, body any) (reported codeResponse, response *core.APIResult, failed *psp.ChargeResult, err error) {
	response, err = p.client.Post(ctx, consts.WechatPayAPIServer+path, body)
	if err == nil && response.Response.StatusCode != http.StatusNoContent {
		err = core.UnMarshalResponse(response.Response, &reported)
	}
	switch {
	case err != nil:
		failed = new(p.failure(ctx, op, response, err))
	case reported.Code != "":
		failed = new(annotate(classifyRejection(op, rejectedCall{response.Response.StatusCode, reported.Code, reported.Message}), response))
	}
	return reported, response, failed, err
}

// payByCode debits the buyer's payment code. If the result is unknown, the caller must not resend the debit under the
// same reference, because WeChat Pay does not promise to return the first result.
func (p *Provider) payByCode(ctx context.Context, request psp.ChargeRequest) psp.ChargeResult {
	code := request.Fields[fieldAuthCode]
	body := codePayRequest{
		AppID: p.appIDs[0], MchID: p.config.MchID, Description: subjectOf(request), OutTradeNo: request.Number,
		Attach: attachOf(request), GoodsTag: given(request, "goods_tag"),
	}
	body.Payer.AuthCode, body.Amount.Total, body.Amount.Currency = code, request.Money.Amount, currency
	body.SceneInfo.DeviceID, body.SceneInfo.StoreInfo.OutID = given(request, "device_id"), request.Fields[fieldStoreID]
	trade := psp.Trade{Number: request.Number, Money: request.Money, Direct: true, SentAt: clock.Now()}

	reported, response, failed, err := p.post(ctx, charging, codePayPath, body)
	var result psp.ChargeResult
	switch {
	case failed == nil:
		if result = p.readOrder(&reported.Transaction, response, trade); result.Verdict == psp.Succeeded {
			result.Mark = cmp.Or(result.Mark, request.Mark) // This request made the debit, so the payment is ours.
		}
	case failed.Verdict == psp.Pending:
		result = awaitBuyer(*failed, trade, passwordTime)
	default:
		result = p.examineCodeRejection(ctx, trade, failed.Blame(blamedField(failed.Code, err, request)))
	}
	return result
}

var (
	// usedReferenceCodes say that an order with this reference exists.
	usedReferenceCodes = []string{codeOrderPaid, codeNumberUsed, codeOrderClosed, codeOrderClosedOld, codeOrderReversed, codeBuyerMismatch}
	// ambiguousCodes can also mean that an order with this reference exists, but usually have another cause.
	ambiguousCodes = []string{codeInvalidRequest, codeAuthCodeInvalid, codeAuthCodeError, codeTradeError}
)

// examineCodeRejection handles a rejected payment-code debit. Some error codes can mean that an earlier request used
// the same reference, for example a request whose row was lost in a database failover. The error code does not say
// whether that request moved money, so examineCodeRejection queries the order.
func (p *Provider) examineCodeRejection(
	ctx context.Context, trade psp.Trade, rejection psp.ChargeResult,
) psp.ChargeResult {
	isUsed := slices.Contains(usedReferenceCodes, rejection.Code)
	if !isUsed && !slices.Contains(ambiguousCodes, rejection.Code) {
		return rejection
	}
	status := p.Query(ctx, trade)
	isUsed = isUsed || rejection.Code == codeInvalidRequest && status.Verdict != psp.NotFound
	switch {
	case status.Verdict == psp.Succeeded && status.Paid == trade.Money, status.Code == stateUserPaying:
		return status
	case isSameRejection(status, rejection):
	case status.Verdict == psp.InDoubt, status.Verdict == psp.NotFound && isUsed:
		rejection.Verdict, rejection.Err = psp.InDoubt, status.Err
	case isUsed && rejection.Verdict == psp.Terminal:
		// An order at WeChat Pay already has this reference. That order cannot count as this charge, because it is
		// neither paid with the requested amount nor waiting for the buyer's password. So the charge must be retried
		// under a new reference.
		rejection.Verdict, rejection.Collision, rejection.Spent = psp.Transient, psp.InUse, true
	}
	return rejection
}

// awaitBuyer marks a payment-code debit as waiting for its buyer. The buyer must pay within the given time, counted
// from our last request. After that, the debit must be reversed.
func awaitBuyer(result psp.ChargeResult, trade psp.Trade, within time.Duration) psp.ChargeResult {
	result.Verdict, result.Debiting, result.PayableUntil = psp.Pending, true, lastSentAt(trade).Add(within)
	return result
}

func lastSentAt(trade psp.Trade) time.Time {
	if trade.SentAt.After(trade.StartedAt) {
		return trade.SentAt
	}
	return trade.StartedAt
}

// closePaymentCode queries a payment-code debit that the caller wants to close. Only a reversal can end such a debit,
// so the result says whether the caller may send one now. It may not if the query's result is Terminal or
// InDoubt, or if the debit was last sent less than earliestReversal ago.
func (p *Provider) closePaymentCode(ctx context.Context, trade psp.Trade) psp.CloseResult {
	status := p.Query(ctx, trade).ForClose()
	isOpen := status.Verdict != psp.Terminal && status.Verdict != psp.InDoubt
	if isOpen && clock.Now().Sub(lastSentAt(trade)) >= earliestReversal {
		status.Reversal = psp.ReversalDue
	}
	return status
}

// reverse sends a reversal, with which WeChat Pay closes an unpaid order or refunds a paid one. The response does not
// say which happened, so reverse then queries the order.
func (p *Provider) reverse(ctx context.Context, trade psp.Trade) psp.CloseResult {
	path := "/v3/pay/transactions/out-trade-no/" + url.PathEscape(trade.Number) + reverseSuffix
	_, _, failed, _ := p.post(ctx, reversing, path, map[string]string{"appid": p.appIDs[0], "mchid": p.config.MchID})
	isRefused := failed != nil && failed.Verdict != psp.InDoubt
	result := p.Query(ctx, trade)
	switch {
	case failed == nil && result.Refunded:
		result = reversed(result, trade)
	case result.Verdict == psp.Terminal, result.Verdict == psp.Succeeded:
	case isRefused && failed.Verdict == psp.Terminal && result.Code == statePayError:
		// WeChat Pay says that the payment has failed, and that there is nothing to reverse.
		result = psp.Response{
			Verdict: psp.Terminal, Code: result.Code, Message: result.Message, RequestID: result.RequestID,
		}.ForCharge()
	case isRefused && result.Code == stateNotPaid:
		// WeChat Pay refused to reverse an unpaid order. The reference may belong to an earlier QR code order that our
		// database lost. Such an order can be closed but not reversed, so try to close it. Closing never moves money.
		result = p.closeOrder(ctx, trade)
	case failed != nil:
		result = *failed
		result.Verdict = psp.InDoubt
	default:
		result = psp.Response{
			Err: cmp.Or(result.Err, errors.New("wechat: the status query does not show the reversal yet")),
		}.ForCharge()
	}
	if isRefused {
		return psp.CloseResult{ChargeResult: result, Reversal: psp.ReversalRefused}
	}
	return result.ForClose()
}

// reversed returns the result for an order that a reversal has ended. The result has a transaction ID only if the
// buyer had paid.
func reversed(status psp.ChargeResult, trade psp.Trade) psp.ChargeResult {
	result := psp.ChargeResult{
		Verdict: psp.Terminal, Code: stateRevoked, TradeNo: cmp.Or(status.TradeNo, trade.TradeNo),
		RequestID: status.RequestID, Message: "the payment was reversed, and the buyer is not charged",
		Reversed: true, Mark: status.Mark,
	}
	if result.TradeNo != "" {
		result.Message = "the payment was reversed, and WeChat Pay returned what the buyer had paid"
	}
	return result
}
