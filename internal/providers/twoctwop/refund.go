package twoctwop

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// maxRefundID is the length limit of idempotencyID (developer.2c2p.com/docs/api-payment-token-request-parameter).
const maxRefundID = 100

// maxNotifyURL is the length limit of a refund's notifyURL (developer.2c2p.com/docs/api-parameters-2).
const maxNotifyURL = 250

// Refund implements psp.Provider.
//
// 2C2P refunds a payment only after settlement. Before that, the payment can only be voided in full
// (payment-maintenance-how-it-works). If 2C2P rejects a full refund as too early, Refund therefore sends a void.
func (p *Provider) Refund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	if len(request.RefundID) > maxRefundID {
		return psp.Response{
			Verdict: psp.Terminal, Message: "the refund id is longer than the 100 characters that 2c2p takes",
		}.ForRefund()
	}
	asked, err := actionOf(processRefund, request, request.Money)
	if err != nil {
		return psp.Response{Verdict: psp.Transient, Err: err}.ForRefund()
	}
	if payment, failure := p.inquireRefundable(ctx, request.Trade); failure != nil {
		return *failure
	} else if payment.RespCode == codeChargeback {
		return psp.Response{Verdict: psp.Terminal, Code: payment.RespCode, Message: payment.RespDesc}.ForRefund()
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

// inquireRefundable queries a payment before a refund, and fails if 2C2P has converted it to another currency. A refund
// request has no currency field, and 2C2P does not document which of the two currencies it would assume.
func (p *Provider) inquireRefundable(ctx context.Context, trade psp.Trade) (message, *psp.RefundResult) {
	payment, err := p.inquire(ctx, trade.Number)
	if err == nil && payment.CurrencyCode == "" && payment.RespCode != codeNotFound {
		err = fmt.Errorf("2c2p: the inquiry before a refund failed with code %s", payment.RespCode)
	}
	switch {
	case err != nil:
		failure := failed(asking, err).ForRefund()
		failure.Verdict, failure.Code = psp.Transient, cmp.Or(failure.Code, payment.RespCode)
		return payment, &failure
	case payment.CurrencyCode != "" && payment.CurrencyCode != trade.Money.Currency:
		return payment, new(psp.Response{Verdict: psp.Terminal, Code: codeConverted}.ForRefund())
	}
	return payment, nil
}

// actionOf builds a request to the payment maintenance API. For a refund, `over` is the amount to refund. For a status
// inquiry, it is the amount of the payment (developer.2c2p.com/docs/payment-maintenance-refund-status-inquiry).
func actionOf(kind string, request psp.RefundRequest, over money.Money) (action, error) {
	amount, err := actionAmount(over)
	return action{InvoiceNo: request.Trade.Number, ActionAmount: amount, ProcessType: kind}, err
}

// sendRefund sends a refund or void. It classifies the response by its code and, on success, by the resulting
// status.
func (p *Provider) sendRefund(ctx context.Context, asked action, request psp.RefundRequest) psp.RefundResult {
	reported, err := p.maintain(ctx, asked)
	if err != nil {
		return failed(refunding, err).ForRefund()
	}
	result := classifyCode(refunding, reported.RespCode, reported.RespDesc).ForRefund()
	if result.Verdict != psp.Succeeded {
		result.TradeNo = reported.RefundReferenceNo
		return result
	}
	return classifyRefundStatus(result, reported.Status, reported.RefundReferenceNo, request)
}

// classifyRefundStatus sets the result from the status of a refund or void. An unknown status leaves it in doubt.
func classifyRefundStatus(
	result psp.RefundResult, status, reference string, request psp.RefundRequest,
) psp.RefundResult {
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
func (p *Provider) QueryRefund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	asked, err := actionOf(processRefundStatus, request, request.Trade.Money)
	if err != nil {
		return psp.Response{Err: err}.ForRefund()
	}
	reported, err := p.maintain(ctx, asked)
	if err != nil {
		return failed(askingRefund, err).ForRefund()
	}
	result := classifyCode(askingRefund, reported.RespCode, reported.RespDesc).ForRefund()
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
		if made.UserDefined1 == "" && couldBe(made, request) {
			if request.IsAutomatic && request.Money == request.Trade.Money {
				return classifyRecord(result, made, request) // All of the payment goes back, whoever asked for that.
			}
			result.Unnamed = true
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
func classifyRecord(result psp.RefundResult, made record, request psp.RefundRequest) psp.RefundResult {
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

// couldBe reports whether a listed refund might be the requested one.
func couldBe(made record, request psp.RefundRequest) bool {
	amount, err := made.Amount.money(request.Money.Currency)
	return err != nil || (amount == request.Money && statuses[made.Status] != psp.Terminal)
}
