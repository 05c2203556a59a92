package stripe

import (
	"context"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Verifiable = (*Provider)(nil)

// advice says what to change after a rejection with one of these codes.
var advice = map[string]string{
	"amount_too_small":      "choose an amount above your account's minimum with --amount and --currency",
	"testmode_charges_only": "activate the account for live payments in Stripe's dashboard",
	"resource_missing":      "if the server has a live key, give this command the same one: test cards exist only in a sandbox",
	"balance_insufficient":  "add funds to the Stripe balance",
}

// PlanRoundTrip implements psp.Verifiable. The test payment is US$1.00, because US$0.50 is below Stripe's minimum in
// some settlement currencies (docs.stripe.com/currencies).
func (p *Provider) PlanRoundTrip(ctx context.Context, method string) psp.RoundTrip {
	page := psp.ChargeRequest{Method: methodCheckout, Fields: map[string]string{fieldReturnURL: dashboardURL}}
	trip := psp.RoundTrip{
		Live: p.live, Paid: psp.ChargeRequest{Method: method}, Unpaid: page, Advice: advice, NeedsShop: method == methodElement,
		WebhookAdvice: "set " + psp.NameSetting(Name, "webhook_secret") + " to the signing secret of this endpoint. " +
			"Each endpoint has its own, and so have the sandbox and live mode: " + webhooksPage,
		Assumptions: []psp.Assumption{psp.AssumePaymentTime, psp.AssumeRefundLookup, psp.AssumeRefundedIsPaid},
	}
	switch {
	case method == methodCheckout, method == "" && p.live:
		trip.Paid = page
	case resolveMethod(method) == methodCard && !p.live:
		trip.Paid.Fields = map[string]string{fieldMethod: "pm_card_visa"}
	}
	trip.Paid.Money = money.Money{Amount: 100, Currency: "USD"}
	endpoints, _ := p.listEndpoints(ctx) // the endpoints only help to explain a missing webhook
	for _, endpoint := range endpoints {
		trip.WebhookURLs = append(trip.WebhookURLs, endpoint.URL)
	}
	return trip
}
