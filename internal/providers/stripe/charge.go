package stripe

import (
	"context"
	"errors"
	"strconv"
	"time"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Charge implements psp.Provider.
func (p *Provider) Charge(ctx context.Context, request psp.ChargeRequest) psp.Result {
	switch way(request.Method) {
	case methodCheckout:
		return p.openPage(ctx, request)
	case methodElement:
		return p.offer(ctx, request)
	default:
		return p.chargeCard(ctx, request)
	}
}

// offer makes the PaymentIntent that the shop's page confirms, by any method that the
// merchant has switched on (docs.stripe.com/payments/accept-a-payment).
func (p *Provider) offer(ctx context.Context, request psp.ChargeRequest) psp.Result {
	params, err := intentParams(tradeOf(request))
	if err != nil {
		return psp.Result{Verdict: psp.Transient, Err: err}
	}
	params.AutomaticPaymentMethods = &sdk.PaymentIntentCreateAutomaticPaymentMethodsParams{Enabled: sdk.Bool(true)}
	params.Description, params.ReceiptEmail = optional(cut(request.Subject, maxDescription)), optional(request.Fields[fieldReceipt])
	params.Customer, params.Shipping = optional(request.Fields[fieldCustomer]), shipping(request.Fields)
	return p.offered(ctx, request, p.queryListed, func(key *string) (psp.Result, error) {
		params.IdempotencyKey = key
		intent, err := p.client.V1PaymentIntents.Create(ctx, params)
		if err == nil && replayed(intent.LastResponse) {
			intent, err = p.retrieve(ctx, intent.ID)
		}
		if err != nil {
			return psp.Result{}, err
		}
		return judged(intent), nil
	})
}

// repeatTime is how long after its first request a charge may be repeated.
const repeatTime = time.Hour

// offered makes what the buyer pays by himself. Where Stripe has kept a failure of its own
// under the key, it may have made it all the same: only when the list has it not is it made
// under the next key.
func (p *Provider) offered(
	ctx context.Context, request psp.ChargeRequest, find func(context.Context, psp.Trade) psp.Result, create func(key *string) (psp.Result, error),
) psp.Result {
	trade := tradeOf(request)
	trade.StartedAt = clock.Now().Add(-repeatTime)
	for generation := 1; generation <= maxGenerations; generation++ {
		made, err := create(key(request.Number, generation, "create"))
		switch {
		case err == nil:
			return made
		case !neverChanges(err):
			return failed(charging, err)
		}
		if told := find(ctx, trade); told.Verdict != psp.NotFound {
			return told
		}
	}
	return spent()
}

// chargeCard makes a PaymentIntent and confirms it, each under its own key.
func (p *Provider) chargeCard(ctx context.Context, request psp.ChargeRequest) psp.Result {
	intent, err := p.open(ctx, tradeOf(request))
	switch {
	case errors.Is(err, errSpent):
		return spent()
	case err != nil:
		return unmoved(failed(charging, err))
	}
	if told := judged(intent.PaymentIntent); told.Verdict != psp.NotFound {
		return told
	}
	if refused := p.describe(ctx, intent.ID, request); refused != nil {
		return *refused
	}
	return p.confirm(ctx, intent, request)
}

// confirm charges the card. A failure that Stripe has kept under the key is got past with
// the next one, once the intent says that nothing was tried on it: an intent is paid once,
// however often it is confirmed.
func (p *Provider) confirm(ctx context.Context, intent found, request psp.ChargeRequest) psp.Result {
	params := &sdk.PaymentIntentConfirmParams{
		PaymentMethod: optional(request.Fields[fieldMethod]), ConfirmationToken: optional(request.Fields[fieldToken]),
		ReturnURL: optional(request.Fields[fieldReturnURL]),
	}
	for again := range maxGenerations {
		step := "confirm"
		if again > 0 {
			step += strconv.Itoa(again + 1)
		}
		params.IdempotencyKey = key(request.Number, intent.generation, step)
		confirmed, err := p.client.V1PaymentIntents.Confirm(ctx, intent.ID, params)
		if err == nil {
			told := judged(confirmed)
			if confirmed.ID != intent.ID || told.Verdict == psp.NotFound {
				told.Verdict = psp.InDoubt // no answer to a confirm says that nothing was tried
			}
			return told
		}
		result := failed(charging, err)
		result.TradeNo = intent.ID
		if !neverChanges(err) && result.Code != codeIdempotency {
			return result
		}
		trade := tradeOf(request)
		trade.TradeNo = intent.ID
		told := p.Query(ctx, trade)
		if told.Verdict != psp.NotFound {
			return told
		}
		if result.Code == codeIdempotency {
			return result // refused for good: nothing came of the key's first use either
		}
	}
	return spent()
}

func tradeOf(request psp.ChargeRequest) psp.Trade {
	return psp.Trade{Number: request.Number, Mark: request.Mark, Money: request.Money, Method: request.Method}
}

const (
	// maxDescription is in characters (docs.stripe.com/api/payment_intents/update).
	maxDescription = 1000
	// describeTime leaves the confirmation its time where Stripe is slow.
	describeTime = 5 * time.Second
)

// describe puts on the intent what the request has beside its money: for the receipt,
// the dashboard and Stripe's fraud rules. It is a call of its own, since the create has
// to be repeated by who knows the trade alone, with the same parameters. A payment does
// not fail for the lack of a description; for a customer that Stripe does not know it
// does, before money moves.
func (p *Provider) describe(ctx context.Context, id string, request psp.ChargeRequest) *psp.Result {
	params := sdk.PaymentIntentUpdateParams{
		Description: optional(cut(request.Subject, maxDescription)), ReceiptEmail: optional(request.Fields[fieldReceipt]),
		Customer: optional(request.Fields[fieldCustomer]), Shipping: shipping(request.Fields),
	}
	mayFail := params.ReceiptEmail == nil && params.Customer == nil && params.Shipping == nil
	if mayFail && params.Description == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeTime)
	defer cancel()
	_, err := p.client.V1PaymentIntents.Update(ctx, id, &params)
	if err == nil || mayFail {
		return nil
	}
	result := unmoved(failed(charging, err))
	result.TradeNo = id
	return &result
}

// unmoved judges a failure before we confirm anything: whatever became of it, no money
// moved, unless another request is at this charge.
func unmoved(result psp.Result) psp.Result {
	if result.Verdict == psp.InDoubt && !result.Underway {
		result.Verdict = psp.Transient
	}
	return result
}

// spent is a charge for which nothing can be made any more: only another charge can.
func spent() psp.Result {
	return psp.Result{Verdict: psp.Terminal, Code: codeSpent, Message: errSpent.Error()}
}
