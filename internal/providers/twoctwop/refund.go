package twoctwop

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// maxRefundID is the length limit of idempotencyID (developer.2c2p.com/docs/api-payment-token-request-parameter).
const maxRefundID = 100

// maxNotifyURL is the length limit of a refund's notifyURL (developer.2c2p.com/docs/api-parameters-2).
const maxNotifyURL = 250

// Refund implements psp.Provider. Result.Paid is the refunded amount.
//
// 2C2P refunds a payment only after settlement. Before that, the payment can only be voided in full
// (payment-maintenance-how-it-works). If 2C2P rejects a full refund as too early, Refund therefore sends a void.
func (p *Provider) Refund(ctx context.Context, request psp.RefundRequest) psp.Result {
	if len(request.RefundID) > maxRefundID {
		return psp.Result{Verdict: psp.Terminal, Message: "the refund id is longer than the 100 characters that 2c2p takes"}
	}
	asked, err := actionOf(processRefund, request, request.Money)
	if err != nil {
		return psp.Result{Verdict: psp.Transient, Err: err}
	}
	if failure := p.checkRefundCurrency(ctx, request); failure != nil {
		return *failure
	}
	asked.IdempotencyID, asked.UserDefined1 = request.RefundID, request.RefundID
	if len(p.notifyURL) <= maxNotifyURL {
		asked.NotifyURL = p.notifyURL // without a notifyURL, polling finds the refund's result
	}
	result := p.sendRefund(ctx, asked, request)
	if result.Code == resultAllRefunded {
		// 2C2P says that the payment is fully refunded. That may be the work of an earlier request for this same
		// refund, whose response was lost.
		if reported := p.QueryRefund(ctx, request); reported.Verdict != psp.NotFound && reported.Verdict != psp.InDoubt {
			return reported
		}
		return result
	}
	early := result.Code == resultStatusInvalid || result.Code == resultRefundForbidden
	if !early || request.Money != request.Trade.Money {
		return result
	}
	asked.ProcessType, asked.IdempotencyID, asked.UserDefined1, asked.NotifyURL = processVoid, "", "", ""
	return p.sendRefund(ctx, asked, request)
}

// checkRefundCurrency rejects the refund of a payment that 2C2P converted to another currency. A refund request has no
// currency field, and 2C2P does not document which of the two currencies it would assume.
func (p *Provider) checkRefundCurrency(ctx context.Context, request psp.RefundRequest) *psp.Result {
	payment, err := p.inquire(ctx, request.Trade.Number)
	if err == nil && payment.CurrencyCode == "" && payment.RespCode != codeNotFound {
		err = fmt.Errorf("2c2p: the inquiry before a refund failed with code %s", payment.RespCode)
	}
	switch {
	case err != nil:
		failure := failed(asking, err)
		failure.Verdict, failure.Code = psp.Transient, cmp.Or(failure.Code, payment.RespCode)
		return &failure
	case payment.CurrencyCode != "" && payment.CurrencyCode != request.Money.Currency:
		return &psp.Result{
			Verdict: psp.Terminal, Code: codeConverted,
			Message: "2C2P converted this payment to " + payment.CurrencyCode + ", so payonce cannot refund it",
		}
	}
	return nil
}

// actionOf builds a request to the payment maintenance API. For a refund, `over` is the amount to refund. For a status
// inquiry, it is the amount of the payment (developer.2c2p.com/docs/payment-maintenance-refund-status-inquiry).
func actionOf(kind string, request psp.RefundRequest, over money.Money) (action, error) {
	amount, err := actionAmount(over)
	return action{InvoiceNo: request.Trade.Number, ActionAmount: amount, ProcessType: kind}, err
}

// sendRefund sends a refund or void. It classifies the response by its code and, on success, by the resulting
// status.
func (p *Provider) sendRefund(ctx context.Context, asked action, request psp.RefundRequest) psp.Result {
	reported, err := p.maintain(ctx, asked)
	if err != nil {
		return failed(refunding, err)
	}
	result := classifyCode(refunding, reported.RespCode, reported.RespDesc)
	if result.Verdict != psp.Succeeded {
		return result
	}
	return classifyRefundStatus(result, reported.Status, reported.RefundReferenceNo, request)
}

// classifyRefundStatus sets the result from the status of a refund or void. An unknown status leaves it in doubt.
func classifyRefundStatus(result psp.Result, status, reference string, request psp.RefundRequest) psp.Result {
	result.Verdict, result.Code, result.TradeNo = statuses[status], status, reference
	result.Ended = result.Verdict == psp.Terminal
	result.Spent = result.Ended
	if result.Verdict == psp.Succeeded {
		result.Paid = request.Money
	}
	return result
}

// QueryRefund implements psp.Provider. It lists the invoice's refunds, and looks for our reference in their
// userDefined1. A listed refund with the same amount and no reference could be ours, so in that case the result is in
// doubt. NotFound means that no listed refund can be ours.
func (p *Provider) QueryRefund(ctx context.Context, request psp.RefundRequest) psp.Result {
	asked, err := actionOf(processRefundStatus, request, request.Trade.Money)
	if err != nil {
		return psp.Result{Err: err}
	}
	reported, err := p.maintain(ctx, asked)
	if err != nil {
		return failed(askingRefund, err)
	}
	result := classifyCode(askingRefund, reported.RespCode, reported.RespDesc)
	if reported.RespCode != resultSuccess {
		return result
	}
	if made := findRecord(reported.RefundList.Records, request); made != nil {
		return classifyRecord(result, *made, request)
	}
	if voided := reported.Status == "V" || reported.Status == "VP"; voided && request.Money == request.Trade.Money {
		return classifyRefundStatus(result, reported.Status, reported.ReferenceNo, request)
	}
	for _, made := range reported.RefundList.Records {
		if made.UserDefined1 == "" && p.couldBe(made, request) {
			result.Err = errors.New("2c2p: there is a refund of this amount, but without a number that says whose it is")
			return result
		}
	}
	result.Verdict = psp.NotFound
	return result
}

// findRecord finds a refund by 2C2P's ID, or else by our reference. Several refunds can match, because earlier
// versions of payonce reused references. In that case it prefers a refund that has not failed.
func findRecord(records []record, request psp.RefundRequest) *record {
	var found *record
	for _, made := range records {
		if request.TradeNo != "" && made.ReferenceNo == request.TradeNo {
			return &made
		}
		if made.UserDefined1 == request.RefundID && (found == nil || statuses[found.Status] == psp.Terminal) {
			found = &made
		}
	}
	return found
}

// classifyRecord classifies a listed refund, whose amount must match the request.
func classifyRecord(result psp.Result, made record, request psp.RefundRequest) psp.Result {
	amount, err := made.Amount.money(request.Money.Currency)
	if err == nil && amount != request.Money {
		err = errors.New("2c2p: the refund is over another amount")
	}
	if err != nil {
		result.Code, result.TradeNo, result.Err = made.Status, made.ReferenceNo, err
		return result
	}
	return classifyRefundStatus(result, made.Status, made.ReferenceNo, request)
}

// unnamedRefundDoubt is how long a refund that 2C2P lists without a reference can keep our own refund in doubt. The
// listed refund was probably made in 2C2P's portal, but it might be ours if the amounts are equal. After
// unnamedRefundDoubt, we ignore the listed refund: by then it has appeared in the settlement file, so an operator
// knows of it.
const unnamedRefundDoubt = 72 * time.Hour

// couldBe reports whether a listed refund might be the requested one.
func (p *Provider) couldBe(made record, request psp.RefundRequest) bool {
	if at, err := time.ParseInLocation(timeLayout, made.DateTime, p.zone); err == nil && clock.Now().Sub(at) > unnamedRefundDoubt {
		return false
	}
	amount, err := made.Amount.money(request.Money.Currency)
	return err != nil || (amount == request.Money && statuses[made.Status] != psp.Terminal)
}
