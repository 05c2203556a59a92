package stripe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

// maxReason bounds a metadata value, in characters (docs.stripe.com/api/metadata).
const maxReason = 500

// Refund implements psp.Provider. Paid of the Result is what was given back.
//
// Nothing but the key tells a repetition from another refund. Where Stripe
// keeps a failure of its own under the key, the list of the intent's refunds
// decides, and only when this one is not in it is it made under the next key.
func (p *Provider) Refund(ctx context.Context, request psp.RefundRequest) psp.Result {
	amount, err := units(request.Money)
	if err != nil {
		return psp.Result{Verdict: psp.Transient, Err: err}
	}
	intentID, refusal := p.refundable(ctx, request.Trade)
	if refusal != nil {
		return *refusal
	}
	request.Trade.TradeNo = intentID
	for generation := 1; generation <= maxGenerations; generation++ {
		refund, err := p.client.V1Refunds.Create(ctx, refundParams(request, amount, generation))
		if err == nil {
			return judgedRefund(refund, request)
		}
		result := failed(refunding, err)
		if !neverChanges(err) && result.Code != codeAlreadyRefunded {
			return result
		}
		told := p.QueryRefund(ctx, request)
		if told.Verdict != psp.NotFound {
			return told
		}
		if result.Verdict == psp.Terminal {
			return result
		}
	}
	return psp.Result{Err: errSpent}
}

// refundParams have a key that tells where the order id ends: both ids may have
// slashes, and two refunds must not share one.
func refundParams(request psp.RefundRequest, amount int64, generation int) *sdk.RefundCreateParams {
	step := fmt.Sprintf("payonce-refund/%d/%d/%s/%s", generation, len(request.Trade.Mark.OrderID), request.Trade.Mark.OrderID, request.RefundID)
	metadata := map[string]string{metaOrder: request.Trade.Mark.OrderID, metaRefund: request.RefundID}
	if request.Reason != "" {
		metadata[metaReason] = cut(request.Reason, maxReason)
	}
	return &sdk.RefundCreateParams{
		Params: sdk.Params{IdempotencyKey: sdk.String(step), Metadata: metadata},
		Amount: sdk.Int64(amount), PaymentIntent: sdk.String(request.Trade.TradeNo),
	}
}

// cut keeps so many characters.
func cut(text string, most int) string {
	if utf8.RuneCountInString(text) <= most {
		return text
	}
	return string([]rune(text)[:most])
}

// refundable is the intent that was paid: by its number, or the one of the
// attempt that the list has.
func (p *Provider) refundable(ctx context.Context, trade psp.Trade) (string, *psp.Result) {
	switch {
	case strings.HasPrefix(trade.TradeNo, pagePrefix):
		told := p.readPage(ctx, trade.TradeNo)
		if told.Verdict != psp.Succeeded {
			return "", &psp.Result{Err: fmt.Errorf("stripe: payment %s was not found: %w", trade.TradeNo, cmp.Or(told.Err, errors.New(told.Code)))}
		}
		return told.TradeNo, nil
	case trade.TradeNo != "":
		return trade.TradeNo, nil
	}
	intents, err := p.listed(ctx, trade)
	if err != nil {
		result := failed(asking, err)
		return "", &result
	}
	for _, intent := range intents {
		if intent.Status == sdk.PaymentIntentStatusSucceeded {
			return intent.ID, nil
		}
	}
	return "", &psp.Result{Err: errors.New("stripe: no paid payment intent was found for charge " + trade.Number)}
}

// QueryRefund implements psp.Provider, by the list of the intent's refunds.
func (p *Provider) QueryRefund(ctx context.Context, request psp.RefundRequest) psp.Result {
	intentID, refusal := p.refundable(ctx, request.Trade)
	if refusal != nil {
		return *refusal
	}
	params := &sdk.RefundListParams{PaymentIntent: sdk.String(intentID)}
	params.Limit = sdk.Int64(pageSize)
	for refund, err := range p.client.V1Refunds.List(ctx, params).All(ctx) {
		if err != nil {
			return failed(asking, err)
		}
		if refund.Metadata[metaRefund] == request.RefundID {
			return judgedRefund(refund, request)
		}
	}
	return psp.Result{Verdict: psp.NotFound}
}

// judgedRefund tells what the status of a refund means
// (docs.stripe.com/api/refunds/object).
func judgedRefund(refund *sdk.Refund, request psp.RefundRequest) psp.Result {
	result := psp.Result{TradeNo: refund.ID, Code: string(refund.Status)}
	switch refund.Status {
	case sdk.RefundStatusSucceeded:
		result = paid(result, refund.Amount, string(refund.Currency))
	case sdk.RefundStatusPending, sdk.RefundStatusRequiresAction:
		result.Verdict = psp.Pending
	case sdk.RefundStatusFailed, sdk.RefundStatusCanceled:
		result.Verdict = psp.Terminal
		if refund.FailureReason != "" {
			result.Code = string(refund.FailureReason)
		}
	}
	if result.Verdict == psp.Succeeded && result.Paid != request.Money {
		result.Verdict = psp.InDoubt
		result.Err = fmt.Errorf("stripe: refund %s is over %d %s, not %d %s", request.RefundID,
			result.Paid.Amount, result.Paid.Currency, request.Money.Amount, request.Money.Currency)
	}
	return result
}
