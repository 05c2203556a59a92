package stripe

import (
	"context"
	"net/http"
	"slices"
	"time"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.DebitLister = (*Provider)(nil)

// ListDebits implements psp.DebitLister by listing intents. A card charge first creates an intent, and then confirms
// it to move the money. So the list also includes debits that have started but have not moved money yet.
func (p *Provider) ListDebits(ctx context.Context, since time.Time) ([]psp.Trade, error) {
	ctx = startReading(ctx)
	created := &sdk.RangeQueryParams{GreaterThanOrEqual: max(1, since.Unix())}
	var debits []psp.Trade
	err := readPages(ctx, func(ctx context.Context, page sdk.ListParams) *sdk.V1List[*sdk.PaymentIntent] {
		return p.client.V1PaymentIntents.List(ctx, &sdk.PaymentIntentListParams{ListParams: page, CreatedRange: created})
	}, func(page []*sdk.PaymentIntent) (string, error) {
		found, err := psp.LookUpEach(ctx, page, func(intent *sdk.PaymentIntent) (psp.Trade, error) { return p.readDebit(ctx, intent) })
		debits = append(debits, slices.DeleteFunc(found, func(debit psp.Trade) bool { return debit.TradeNo == "" })...)
		return page[len(page)-1].ID, err
	})
	if err != nil {
		return nil, err
	}
	slices.Reverse(debits)
	return debits, nil
}

// readDebit returns the Trade of an intent, or the zero Trade if ListDebits must leave the intent out.
func (p *Provider) readDebit(ctx context.Context, intent *sdk.PaymentIntent) (psp.Trade, error) {
	number, mark, ours := readOwner(intent.Metadata)
	if !ours || mark.ChargeID == "" || isClientConfirmed(intent) ||
		intent.Status == sdk.PaymentIntentStatusCanceled || intent.Status == sdk.PaymentIntentStatusRequiresCapture {
		return psp.Trade{}, nil
	}
	if intent.Status != sdk.PaymentIntentStatusSucceeded {
		if onPage, err := p.belongsToPage(ctx, intent.ID); onPage || err != nil {
			return psp.Trade{}, err
		}
	}
	price, _ := minor(intent.Amount, string(intent.Currency)) // An unreadable amount must not stop the list; no order is restored from it.
	return psp.Trade{Number: number, Mark: mark, Money: price, TradeNo: intent.ID, StartedAt: time.Unix(intent.Created, 0), Direct: true}, nil
}

// belongsToPage reports whether a Checkout Session made the intent. Such an intent can look like that of a card
// charge, but Stripe refuses to cancel it (docs.stripe.com/api/payment_intents/cancel).
func (p *Provider) belongsToPage(ctx context.Context, intentID string) (found bool, err error) {
	err = readPages(ctx, func(ctx context.Context, page sdk.ListParams) *sdk.V1List[*sdk.CheckoutSession] {
		return p.client.V1CheckoutSessions.List(ctx, &sdk.CheckoutSessionListParams{ListParams: page, PaymentIntent: sdk.String(intentID)})
	}, func(page []*sdk.CheckoutSession) (string, error) {
		found = true
		return page[len(page)-1].ID, nil
	})
	if hasStatus(err, http.StatusForbidden) { // a key without access to sessions cannot have created any
		return false, nil
	}
	return found, err
}
