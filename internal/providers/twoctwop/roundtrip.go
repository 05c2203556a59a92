package twoctwop

import (
	"context"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Verifiable = (*Provider)(nil)

// PlanRoundTrip implements psp.Verifiable. The user must choose the test payment's currency. A default might differ
// from the account's currency. 2C2P might then convert the payment, and payonce cannot refund a converted payment.
func (p *Provider) PlanRoundTrip(_ context.Context, method string) psp.RoundTrip {
	const voided = "the payment was not settled yet, so it was voided instead of refunded"
	paymentTime, refundLookup := psp.AssumePaymentTime, psp.AssumeRefundLookup
	paymentTime.Do = "set " + psp.NameSetting(Name, "time_zone") + " to the UTC offset of your 2C2P account"
	refundLookup.Inconclusive = map[string]string{"V": voided, "VP": voided}
	trip := psp.RoundTrip{
		Live: !hasSameHost(p.tokenURL, sandboxBase), Paid: psp.ChargeRequest{Money: money.Money{Amount: 100}, Method: method},
		WebhookAdvice: "copy the secret key (SHA key) of this merchant id to the server again: " + portal,
		Advice: map[string]string{
			"9009": "choose a larger amount with --amount",
			"9010": "choose a currency of your account with --currency",
			"9059": "choose a payment channel of your account with --method, such as CC",

			"payonce_converted_payment": "refund this payment in 2C2P's portal, and choose your account's own currency with --currency",
		},
		NoClose:         "2C2P cannot close a payment page",
		NoRefundWebhook: "2C2P sends one only for a delayed refund",
		Assumptions:     []psp.Assumption{paymentTime, psp.AssumeNotFound, refundLookup},
	}
	if p.notifyURL != "" {
		trip.WebhookURLs = []string{p.notifyURL}
	}
	return trip
}
