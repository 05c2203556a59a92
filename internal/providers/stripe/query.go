package stripe

import (
	"context"
	"errors"
	"fmt"
	"strings"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Query implements psp.Provider. It cancels nothing: a buyer may be typing the number
// of another card.
//
// A trade whose number is known is read by it. Otherwise the create of a card's intent is
// repeated, which gives the one intent of that key, without Stripe's search, which may be
// an hour behind (docs.stripe.com/api/payment_intents/search). Where the key may be
// forgotten, or the request had more than the trade, the list of all since the start of
// the charge is read.
func (p *Provider) Query(ctx context.Context, trade psp.Trade) psp.Result {
	switch {
	case isPage(trade):
		return p.queryPage(ctx, trade)
	case trade.TradeNo != "":
		intent, err := p.retrieve(ctx, trade.TradeNo)
		if err != nil {
			return failed(asking, err)
		}
		return judgedFor(trade, intent)
	case !repeatable(trade):
		return p.queryListed(ctx, trade)
	}
	intent, err := p.open(ctx, trade)
	switch {
	case errors.Is(err, errSpent):
		return psp.Result{Verdict: psp.NotFound, Message: err.Error()}
	case err != nil:
		return failed(asking, err)
	}
	return judgedFor(trade, intent.PaymentIntent)
}

// Close implements psp.Provider: a cancelled intent, and an expired page, can never be
// paid (docs.stripe.com/api/payment_intents/cancel). One that cannot be cancelled was
// paid in the meantime, or is being paid.
//
// Where no number is known the create is repeated first, if it can be: a request that is
// still on its way then gets the cancelled intent.
func (p *Provider) Close(ctx context.Context, trade psp.Trade) psp.Result {
	if isPage(trade) {
		return p.closePage(ctx, trade)
	}
	if trade.TradeNo == "" {
		if !repeatable(trade) {
			return p.closeListed(ctx, trade)
		}
		intent, err := p.open(ctx, trade)
		switch {
		case errors.Is(err, errSpent):
			return spent()
		case err != nil:
			return failed(asking, err)
		}
		trade.TradeNo = intent.ID
	}
	_, err := p.client.V1PaymentIntents.Cancel(ctx, trade.TradeNo, &sdk.PaymentIntentCancelParams{
		CancellationReason: sdk.String(string(sdk.PaymentIntentCancellationReasonAbandoned)),
	})
	if err == nil {
		return psp.Result{Verdict: psp.Terminal, TradeNo: trade.TradeNo, Code: string(sdk.PaymentIntentStatusCanceled), Message: cancelled}
	}
	told := p.Query(ctx, trade)
	if told.Verdict == psp.NotFound || (told.Verdict == psp.Terminal && told.Code != string(sdk.PaymentIntentStatusCanceled)) {
		told.Verdict = psp.Pending // nobody pays it now, and somebody still can
	}
	return told
}

// repeatable tells whether the create can be repeated by who knows the trade alone.
func repeatable(trade psp.Trade) bool {
	return way(trade.Method) == methodCard && clock.Now().Sub(trade.StartedAt) < keyLife
}

const cancelled = "the payment intent was cancelled unpaid"

// closeListed closes all intents that the list has of a charge.
func (p *Provider) closeListed(ctx context.Context, trade psp.Trade) psp.Result {
	intents, err := p.listed(ctx, trade)
	if err != nil {
		return failed(asking, err)
	}
	for _, intent := range intents {
		trade.TradeNo = intent.ID
		if told := p.Close(ctx, trade); told.Verdict != psp.Terminal {
			return told
		}
	}
	return psp.Result{Verdict: psp.Terminal, Message: cancelled}
}

// queryListed judges by all intents of the charge: the one that was paid or may be, if
// there is one.
func (p *Provider) queryListed(ctx context.Context, trade psp.Trade) psp.Result {
	intents, err := p.listed(ctx, trade)
	if err != nil {
		return failed(asking, err)
	}
	result := psp.Result{Verdict: psp.NotFound}
	for _, intent := range intents {
		told := judgedFor(trade, intent)
		if told.Verdict != psp.NotFound && told.Verdict != psp.Terminal {
			return told
		}
		if told.Verdict == psp.Terminal && attempted(intent) {
			result = told
		}
	}
	return result
}

// listed reads the intents of a charge from the list of all since it began. The list is
// read to its end: one that breaks off is an error.
func (p *Provider) listed(ctx context.Context, trade psp.Trade) ([]*sdk.PaymentIntent, error) {
	params := &sdk.PaymentIntentListParams{CreatedRange: since(trade)}
	params.Limit = sdk.Int64(pageSize)
	var intents []*sdk.PaymentIntent
	for intent, err := range p.client.V1PaymentIntents.List(ctx, params).All(ctx) {
		if err != nil {
			return nil, err
		}
		if number, _, ours := joined(intent.Metadata); ours && number == trade.Number {
			intents = append(intents, intent)
		}
	}
	return intents, nil
}

func since(trade psp.Trade) *sdk.RangeQueryParams {
	return &sdk.RangeQueryParams{GreaterThanOrEqual: max(1, trade.StartedAt.Add(-clockLeeway).Unix())}
}

// judgedFor judges an intent that has to be of the trade's order. In schema version 3 its
// attempt may be an earlier one, with whose intent a later one went on.
func judgedFor(trade psp.Trade, intent *sdk.PaymentIntent) psp.Result {
	if order := metadata(trade)[metaOrder]; intent.Metadata[metaOrder] != order {
		return psp.Result{Err: fmt.Errorf("stripe: payment intent %s is not one of order %s", intent.ID, order)}
	}
	return judged(intent)
}

const pagePrefix = "cs_"

// isPage tells whether a trade is known as a page of Checkout. Once that is paid, it has
// an intent.
func isPage(trade psp.Trade) bool {
	return strings.HasPrefix(trade.TradeNo, pagePrefix) || (trade.TradeNo == "" && way(trade.Method) == methodCheckout)
}
