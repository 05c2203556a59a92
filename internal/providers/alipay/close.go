package alipay

import (
	"context"
	"slices"
	"strings"

	sdk "github.com/smartwalle/alipay/v3"

	"github.com/payonce/payonce/internal/providers/psp"
)

// Close implements psp.Provider. It queries the trade first, because the trade may be paid already, or may belong to
// another system that used the same reference.
//
// Alipay has two calls that end a trade. Close prefers alipay.trade.close, which never moves money. The other call,
// alipay.trade.cancel, refunds the trade if the buyer has paid by the time it arrives. Close uses it only for a
// payment-code trade that Alipay does not know or refuses to close.
func (p *Provider) Close(ctx context.Context, trade psp.Trade) psp.CloseResult {
	return p.endTrade(ctx, trade).ForClose()
}

func (p *Provider) endTrade(ctx context.Context, trade psp.Trade) psp.ChargeResult {
	status := p.Query(ctx, trade)
	if (status.Verdict != psp.Pending && status.Verdict != psp.NotFound) ||
		!trade.IsImported && isForeign(status.Mark, trade.Mark) {
		return status
	}
	if usesPaymentCode(trade) && status.Verdict == psp.NotFound {
		return p.cancelAndConfirm(ctx, trade)
	}
	result := p.closeTrade(ctx, trade)
	if result.Verdict != psp.InDoubt {
		return result
	}
	switch status = p.Query(ctx, trade); {
	case status.Verdict == psp.Terminal, status.Verdict == psp.Succeeded:
		return status
	case status.Debiting && slices.Contains(closeRejections, result.Code):
		return p.cancelAndConfirm(ctx, trade)
	}
	return result
}

// closeRejections are the codes with which Alipay refuses to close a trade because of the trade's state.
var closeRejections = []string{"ACQ.TRADE_STATUS_ERROR", "ACQ.REASON_TRADE_STATUS_INVALID", "ACQ.REASON_ILLEGAL_STATUS"}

// cancelAndConfirm cancels a trade, and queries it if the cancel's result is unknown. If the query says
// "paid", the result stays in doubt, because the cancel may still reverse the payment.
func (p *Provider) cancelAndConfirm(ctx context.Context, trade psp.Trade) psp.ChargeResult {
	result := p.cancelTrade(ctx, trade)
	if result.Verdict != psp.InDoubt {
		return result
	}
	switch status := p.Query(ctx, trade); {
	case status.Refunded:
		return reverse(status)
	case status.Verdict == psp.Terminal:
		return status
	}
	return result
}

// closeTrade closes a trade that waits for its buyer. Alipay has no trade yet for an unscanned QR code or
// an unopened link, so these cannot be closed and can only expire.
func (p *Provider) closeTrade(ctx context.Context, trade psp.Trade) (result psp.ChargeResult) {
	ctx, call := watchCall(ctx)
	defer call.annotate(&result.Response)
	response, err := send[sdk.TradeCloseRsp](ctx, p, sdk.TradeClose{OutTradeNo: trade.Number})
	result, failed := failure(asking, err, response, func() sdk.Error { return response.Error })
	switch {
	case !failed:
		return psp.Response{Verdict: psp.Terminal, TradeNo: response.TradeNo, Message: messageClosed}.ForCharge()
	case result.Verdict == psp.NotFound && linkExpired(trade):
		return psp.Response{
			Verdict: psp.Terminal, Code: result.Code, Message: "the link or QR code expired unused",
		}.ForCharge()
	}
	return result
}

// cancelTrade cancels a payment-code trade: Alipay closes the trade, or refunds it if the buyer has just paid
// (opendocs.alipay.com/open/00f7nv).
//
// Alipay reports success even for a trade that it does not know. cancelTrade then returns NotFound rather than a final
// failure, because the debit may still be on its way, and Alipay does not promise to reject it.
func (p *Provider) cancelTrade(ctx context.Context, trade psp.Trade) (result psp.ChargeResult) {
	ctx, call := watchCall(ctx)
	defer call.annotate(&result.Response)
	response, err := send[sdk.TradeCancelRsp](ctx, p, sdk.TradeCancel{OutTradeNo: trade.Number})
	result, failed := failure(asking, err, response, func() sdk.Error { return response.Error })
	if failed {
		return result
	}
	result.TradeNo = response.TradeNo
	switch {
	case response.RetryFlag == "Y":
		result.Message = "Alipay wants the cancel to be sent again"
	case response.Action == "close":
		result.Verdict, result.Message = psp.Terminal, messageClosed
	case response.Action == "refund":
		return reverse(result)
	case response.Action == "":
		result.Verdict = psp.NotFound
	}
	return result
}

const messageClosed = "the trade was closed unpaid"

func reverse(paid psp.ChargeResult) psp.ChargeResult {
	return psp.ChargeResult{
		Verdict: psp.Terminal, TradeNo: paid.TradeNo, RequestID: paid.RequestID,
		Message:  "the buyer paid during the cancel, and Alipay returned the money",
		Reversed: true,
	}
}

// parseMark reads passback_params. payonce sends only its own metadata there, so any other text means that
// the trade belongs to another system.
func parseMark(passback string) psp.Mark {
	mark := psp.ParseMark(passback)
	if passback != "" && mark.ChargeID == "" {
		mark.ChargeID = "another_system"
	}
	return mark
}

// isForeign reports whether a trade's mark shows that it belongs to another system or order. It compares the last
// eight digits of the two charge IDs. Those digits are a hash of the installation ID, the reference prefix, the
// merchant and the order ID.
func isForeign(reported, ours psp.Mark) bool {
	const ownerDigits = 8
	return !strings.HasSuffix(ours.ChargeID, reported.ChargeID[max(0, len(reported.ChargeID)-ownerDigits):])
}
