package wechat

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/wechatpay-apiv3/wechatpay-go/core"
	"github.com/wechatpay-apiv3/wechatpay-go/services/refunddomestic"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// outRefundNo matches a valid out_refund_no (page 4013071036).
var outRefundNo = regexp.MustCompile(`^[0-9A-Za-z_\-|*@]{1,64}$`)

// maxReason limits a refund's reason, in bytes. Page 4013071036 gives a limit of 80 without a clear unit, and counting
// bytes is the stricter reading.
const maxReason = 80

// Refund implements psp.Provider. Pending means that WeChat Pay accepted the refund; a webhook or status
// query reports the outcome.
//
// WeChat Pay de-duplicates refunds by out_refund_no, and requires a minute between two refunds of one order
// (page 4012552567).
func (p *Provider) Refund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	if !outRefundNo.MatchString(request.RefundID) {
		return psp.Response{
			Verdict: psp.Terminal, Code: "invalid_request", Spent: true,
			Message: "the refund id must have 1 to 64 letters, digits, _ - | * or @ for wechat",
		}.ForRefund()
	}
	if err := p.checkReady(ctx); err != nil {
		return psp.Response{
			Verdict: psp.Transient, Err: err, Message: "WeChat Pay's platform certificates could not be had",
		}.ForRefund()
	}
	service := refunddomestic.RefundsApiService{Client: p.client}
	reported, response, err := service.Create(ctx, refunddomestic.CreateRequest{
		OutTradeNo: &request.Trade.Number, OutRefundNo: &request.RefundID, Reason: reasonOf(request), FundsAccount: p.fundsAccount(),
		NotifyUrl: core.String(p.config.NotifyURL),
		Amount: &refunddomestic.AmountReq{
			Refund: &request.Money.Amount, Total: &request.Trade.Money.Amount, Currency: &request.Money.Currency,
		},
	})
	if err == nil {
		return refundResult(request, reported, response)
	}
	result := p.failure(ctx, refunding, response, err).ForRefund()
	result.Again = result.Verdict == psp.Terminal && codes[result.Code].again
	// INVALID_REQUEST can also mean that the out_refund_no is already in use, either by this refund or by a refund of
	// another order. A query shows which.
	if result.Verdict == psp.Terminal && result.Code == codeInvalidRequest {
		switch status := p.QueryRefund(ctx, request); {
		case status.Barred:
			result.Verdict, result.Spent = psp.Transient, true
		case status.Verdict != psp.NotFound && status.Verdict != psp.InDoubt:
			return status
		case status.Verdict == psp.NotFound:
			result.Code = explainInvalidRefund(request, result.Message)
		}
	}
	return result
}

// explainInvalidRefund returns a more specific code for a refund that was rejected with INVALID_REQUEST, if it can.
func explainInvalidRefund(request psp.RefundRequest, message string) string {
	switch began := request.Trade.StartedAt; {
	case strings.Contains(message, "已全额退款"):
		return codeFullyRefunded
	case strings.Contains(message, "超过退款期限"), !began.IsZero() && clock.Now().Sub(began) > refundPeriod:
		return "TRADE_OVERDUE"
	}
	return codeInvalidRequest
}

// fundsAccount returns the account to pay the refund from, or nil for WeChat Pay's default. For a merchant in the old
// settlement mode, that default is the unsettled funds, which may be too low on a day with few sales (page
// 4013071036).
func (p *Provider) fundsAccount() *refunddomestic.ReqFundsAccount {
	if p.config.RefundFrom == "" {
		return nil
	}
	return refunddomestic.ReqFundsAccount(p.config.RefundFrom).Ptr()
}

// reasonOf truncates the reason at a character boundary. The reason is only informational, so its length
// must not fail a refund.
func reasonOf(request psp.RefundRequest) *string {
	if reason := fitText(request.Reason, maxReason); reason != "" {
		return &reason
	}
	return nil
}

// QueryRefund implements psp.Provider (page 4013071041).
func (p *Provider) QueryRefund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	service := refunddomestic.RefundsApiService{Client: p.client}
	reported, response, err := service.QueryByOutRefundNo(ctx, refunddomestic.QueryByOutRefundNoRequest{
		OutRefundNo: &request.RefundID,
	})
	if err != nil {
		return p.failure(ctx, askingRefund, response, err).ForRefund()
	}
	// WeChat Pay allows each out_refund_no only once per merchant account. If a refund of another order already uses
	// our out_refund_no, then our refund was not made, and cannot be made under this reference.
	if other := text(reported.OutTradeNo); text(reported.OutRefundNo) == request.RefundID && other != "" && other != request.Trade.Number {
		result := readHeaders(response).ForRefund()
		result.Verdict, result.Barred, result.Spent = psp.NotFound, true, true
		result.Message = "the out_refund_no belongs to another order"
		return result
	}
	return refundResult(request, reported, response)
}

// refundResult classifies a refund that WeChat Pay returned. If its amount or order differs from the request's, our
// refund stays in doubt.
func refundResult(request psp.RefundRequest, reported *refunddomestic.Refund, call *core.APIResult) psp.RefundResult {
	result := readHeaders(call).ForRefund()
	if reported.Status == nil || reported.Amount == nil || reported.Amount.Refund == nil ||
		text(reported.OutRefundNo) != request.RefundID || text(reported.OutTradeNo) != request.Trade.Number {
		result.Err = errors.New("wechat: the response is about another refund, or has no state or amount")
		return result
	}
	result.Code, result.TradeNo = string(*reported.Status), text(reported.RefundId)
	result.Verdict = refundStates[result.Code]
	isAnyAmount := request.Money.Amount == 0
	if *reported.Amount.Refund != request.Money.Amount && !isAnyAmount || text(reported.Amount.Currency) != currency {
		result.Verdict = psp.InDoubt
		result.Err = fmt.Errorf("wechat: refund %s is over %d %s, not %d fen",
			request.RefundID, *reported.Amount.Refund, text(reported.Amount.Currency), request.Money.Amount)
		return result
	}
	if result.Code == refundAbnormal {
		result.Destination = psp.Undelivered
	} else if isMerchantAccount(text(reported.UserReceivedAccount)) {
		result.Destination = psp.ToMerchant
	}
	result.Ended, result.Spent = result.Code == refundClosed, result.Code == refundClosed
	if reported.SuccessTime != nil {
		result.RefundedAt = *reported.SuccessTime
	}
	if result.Verdict == psp.Succeeded || isAnyAmount {
		result.Paid = money.Money{Amount: *reported.Amount.Refund, Currency: currency}
	}
	return result
}
