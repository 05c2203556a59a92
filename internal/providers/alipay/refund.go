package alipay

import (
	"context"
	"fmt"

	sdk "github.com/smartwalle/alipay/v3"

	"github.com/payonce/payonce/internal/providers/psp"
)

// maxReason is the limit of refund_reason, in characters.
const maxReason = 256

// Refund implements psp.Provider. Paid of the Result is what was given back.
//
// Alipay wants 3 seconds between two refunds of one trade, and makes one
// refund of one out_request_no however often it is sent
// (docs.open.alipay.com/api_1/alipay.trade.refund).
func (p *Provider) Refund(ctx context.Context, request psp.RefundRequest) (result psp.Result) {
	ctx, call := watchCall(ctx)
	defer call.annotate(&result)
	yuan, err := request.Money.Decimal()
	if err != nil {
		return psp.Result{Verdict: psp.Transient, Err: err}
	}
	reason := []rune(request.Reason)
	answer, err := send[sdk.TradeRefundRsp](ctx, p, sdk.TradeRefund{
		OutTradeNo: request.Trade.Number, OutRequestNo: request.RefundID, RefundAmount: yuan, RefundReason: string(reason[:min(len(reason), maxReason)]),
	})
	if result, failed := failure(refunding, err, answer, func() sdk.Error { return answer.Error }); failed {
		return result
	}
	if answer.FundChange == "Y" {
		return psp.Result{Verdict: psp.Succeeded, TradeNo: answer.TradeNo, Code: string(answer.Code), Paid: request.Money}
	}
	// No money moved by this very call: this out_request_no was refunded
	// before, or the refund is still on its way. The query tells which.
	told := p.QueryRefund(ctx, request)
	if told.Verdict == psp.NotFound {
		told.Verdict, told.Message = psp.InDoubt, "Alipay took the refund and has not made it yet"
	}
	return told
}

const refundSuccess = "REFUND_SUCCESS"

// QueryRefund implements psp.Provider. Alipay leaves refund_status out for a
// refund that it has not received or that failed, and may do so in the first
// ten seconds of one that it has received: NotFound says that the refund may
// be sent again with the same number and amount, and nothing more
// (docs.open.alipay.com/api_1/alipay.trade.fastpay.refund.query).
func (p *Provider) QueryRefund(ctx context.Context, request psp.RefundRequest) (result psp.Result) {
	ctx, call := watchCall(ctx)
	defer call.annotate(&result)
	result = p.findRefund(ctx, request.Trade.Number, request.RefundID)
	if result.Verdict == psp.Succeeded && result.Paid != request.Money {
		result.Verdict = psp.InDoubt
		result.Err = fmt.Errorf("alipay: refund %s is over %d fen, not %d", request.RefundID, result.Paid.Amount, request.Money.Amount)
	}
	return result
}

// findRefund reports a refund with its amount in Paid.
func (p *Provider) findRefund(ctx context.Context, number, refundID string) psp.Result {
	answer, err := send[sdk.TradeFastPayRefundQueryRsp](ctx, p, sdk.TradeFastPayRefundQuery{OutTradeNo: number, OutRequestNo: refundID})
	if result, failed := failure(asking, err, answer, func() sdk.Error { return answer.Error }); failed {
		return result
	}
	switch answer.RefundStatus {
	case refundSuccess:
	case "":
		return psp.Result{Verdict: psp.NotFound, Code: string(answer.Code)}
	default:
		return psp.Result{Code: answer.RefundStatus}
	}
	return paid(psp.Result{TradeNo: answer.TradeNo, Code: answer.RefundStatus}, answer.RefundAmount)
}
