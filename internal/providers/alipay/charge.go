package alipay

import (
	"cmp"
	"context"
	"errors"
	"time"

	sdk "github.com/smartwalle/alipay/v3"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Charge implements psp.Provider. Verdict Succeeded is only for method pay,
// and for an order that turns out to be paid already: Paid is then what Alipay
// says was paid, which the caller compares with the order.
func (p *Provider) Charge(ctx context.Context, request psp.ChargeRequest) psp.Result {
	yuan, err := request.Money.Decimal()
	if err != nil {
		return psp.Result{Verdict: psp.Transient, Err: err}
	}
	last := ends(request, clock.Now())
	trade := sdk.Trade{
		OutTradeNo: request.Number, PassbackParams: request.Mark.String(), TotalAmount: yuan, Subject: subjectOf(request), SellerId: p.config.SellerID,
		NotifyURL: p.notifyURL(request.NotifyURL), ProductCode: request.Fields["product_code"],
		StoreId: request.Fields["store_id"],
	}
	if beginsAtOnce(request) && (request.ExpiresAt.IsZero() || last.Before(request.ExpiresAt)) {
		trade.TimeoutExpress = request.Fields[fieldTimeout]
	} else {
		trade.TimeExpire = last.In(beijing).Format(time.DateTime)
	}
	var result psp.Result
	switch methodOf(request) {
	case methodPage, methodWap, methodApp:
		result = p.link(trade, request)
	case methodPay:
		result = p.pay(ctx, trade, request)
	case methodPrecreate:
		result = p.precreate(ctx, trade, request)
	default:
		result = p.create(ctx, trade, request)
	}
	if result.Code == codeHasSuccess || result.Code == codeAuthCodeInvalid {
		return p.lookedUp(ctx, request, result)
	}
	if result.Verdict == psp.Pending {
		result.PayableUntil = last
	}
	return result
}

// lookedUp finds out about a trade that the refusal says is paid, or whose
// buyer's code may have been used up by an earlier try for the same charge. The
// number is the charge's, so whatever is there is the charge's.
func (p *Provider) lookedUp(ctx context.Context, request psp.ChargeRequest, refusal psp.Result) psp.Result {
	told := p.Query(ctx, psp.Trade{Number: request.Number, Money: request.Money})
	if told.Verdict == psp.NotFound {
		return refusal
	}
	return told
}

func (p *Provider) notifyURL(requested string) string {
	if requested != "" {
		return requested
	}
	return p.config.NotifyURL
}

// subjectOf falls back to our number: Alipay wants a subject.
func subjectOf(request psp.ChargeRequest) string {
	if request.Subject == "" {
		return request.Number
	}
	return request.Subject
}

func (p *Provider) create(ctx context.Context, trade sdk.Trade, request psp.ChargeRequest) psp.Result {
	if request.Fields["op_app_id"] != "" {
		// Alipay's default product does not cover mini programs (opendocs.alipay.com/open/00f7nr).
		trade.ProductCode = cmp.Or(trade.ProductCode, "JSAPI_PAY")
	}
	answer, err := send[sdk.TradeCreateRsp](ctx, p, sdk.TradeCreate{
		Trade: trade, BuyerId: request.Fields[fieldBuyer], BuyerOpenId: request.Fields[fieldBuyerOpen],
		OpAppId: request.Fields["op_app_id"], OperatorId: request.Fields["operator_id"],
		TerminalId: request.Fields["terminal_id"],
	})
	if result, failed := failure(charging, err, answer, func() sdk.Error { return answer.Error }); failed {
		return result
	}
	return psp.Result{Verdict: psp.Pending, TradeNo: answer.TradeNo, Code: string(answer.Code)}
}

func (p *Provider) pay(ctx context.Context, trade sdk.Trade, request psp.ChargeRequest) psp.Result {
	answer, err := send[sdk.TradePayRsp](ctx, p, sdk.TradePay{
		Trade: trade, Scene: "bar_code", AuthCode: request.Fields[fieldCode], BuyerId: request.Fields[fieldBuyer],
		OperatorId: request.Fields["operator_id"], TerminalId: request.Fields["terminal_id"],
	})
	if result, failed := failure(charging, err, answer, func() sdk.Error { return answer.Error }); failed {
		return result
	}
	result := psp.Result{Verdict: psp.Pending, TradeNo: answer.TradeNo, Code: string(answer.Code)}
	if answer.Code != sdk.CodeSuccess {
		return result
	}
	// The deduction can still be rolled back: only a trade_status says that the trade
	// is paid (opendocs.alipay.com/open/00f7ns).
	if told := p.Query(ctx, psp.Trade{Number: request.Number, Money: request.Money}); told.Verdict != psp.InDoubt && told.Verdict != psp.NotFound {
		return told
	}
	return result
}

// codeUnanswered is the code of a precreate that got no answer. Whatever becomes of
// it, nobody has the code that it makes, so that it moves no money however late.
const codeUnanswered = "unanswered"

func (p *Provider) precreate(ctx context.Context, trade sdk.Trade, request psp.ChargeRequest) psp.Result {
	answer, err := send[sdk.TradePreCreateRsp](ctx, p, sdk.TradePreCreate{
		Trade: trade, OperatorId: request.Fields["operator_id"], TerminalId: request.Fields["terminal_id"],
	})
	result, failed := failure(charging, err, answer, func() sdk.Error { return answer.Error })
	switch {
	case !failed && answer.QRCode == "":
		return psp.Result{Code: codeUnanswered, Err: errors.New("alipay: the answer has no code to scan")}
	case !failed:
		return psp.Result{Verdict: psp.Pending, Code: string(answer.Code), Next: map[string]string{"code_url": answer.QRCode}}
	case result.Verdict == psp.InDoubt && result.Code == "":
		result.Code = codeUnanswered
	}
	return result
}

// Query implements psp.Provider. A query that failed leaves the trade in
// doubt, whatever the reason.
func (p *Provider) Query(ctx context.Context, trade psp.Trade) psp.Result {
	answer, err := send[sdk.TradeQueryRsp](ctx, p, sdk.TradeQuery{OutTradeNo: trade.Number})
	if result, failed := failure(asking, err, answer, func() sdk.Error { return answer.Error }); failed {
		return result
	}
	result := psp.Result{TradeNo: answer.TradeNo, Code: string(answer.TradeStatus), PaidAt: moment(answer.SendPayDate)}
	switch answer.TradeStatus {
	case sdk.TradeStatusWaitBuyerPay:
		result.Verdict = psp.Pending
	case sdk.TradeStatusSuccess, sdk.TradeStatusFinished:
		return paid(result, answer.TotalAmount)
	case sdk.TradeStatusClosed:
		return closed(result, answer)
	}
	return result
}

// Close implements psp.Provider. Alipay closes what waits for its buyer and
// nothing else; what became of the rest the query tells
// (docs.open.alipay.com/api_1/alipay.trade.close). A code that nobody scanned and a
// link that nobody opened are no trades yet, and no call ends them: only time does.
func (p *Provider) Close(ctx context.Context, trade psp.Trade) psp.Result {
	answer, err := send[sdk.TradeCloseRsp](ctx, p, sdk.TradeClose{OutTradeNo: trade.Number})
	result, failed := failure(asking, err, answer, func() sdk.Error { return answer.Error })
	switch {
	case !failed:
		return psp.Result{Verdict: psp.Terminal, TradeNo: answer.TradeNo, Message: "the trade was closed unpaid"}
	case result.Verdict == psp.NotFound && unopened(trade):
		return psp.Result{Verdict: psp.Terminal, Code: result.Code, Message: "the time to pay is over, and nobody began to"}
	case result.Verdict == psp.NotFound || result.Code == "":
		return result
	}
	if told := p.Query(ctx, trade); told.Verdict == psp.Succeeded || told.Verdict == psp.Terminal {
		return told
	}
	return result
}

// closed tells the two kinds of a closed trade apart by the day on which the
// seller got the money: one was never paid; the other was, and all of it was
// given back since, which is a refund's story to tell and not the charge's
// (docs.open.alipay.com/api_1/alipay.trade.query).
func closed(result psp.Result, answer *sdk.TradeQueryRsp) psp.Result {
	if answer.SendPayDate == "" {
		result.Verdict, result.Message = psp.Terminal, "the trade was closed unpaid"
		return result
	}
	result.Message = "the trade was paid, and refunded in full since"
	return paid(result, answer.TotalAmount)
}

// paid reads the amount of a trade that was paid. One that cannot be read
// leaves the charge in doubt.
func paid(result psp.Result, yuan string) psp.Result {
	amount, err := money.ParseDecimal(yuan, "CNY")
	if err != nil {
		result.Verdict, result.Err = psp.InDoubt, err
		return result
	}
	result.Verdict, result.Paid = psp.Succeeded, amount
	return result
}
