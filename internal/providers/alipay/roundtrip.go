package alipay

import (
	"context"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Verifiable = (*Provider)(nil)

var smallestAmount = money.Money{Amount: 1, Currency: "CNY"}

// PlanRoundTrip implements psp.Verifiable.
func (p *Provider) PlanRoundTrip(_ context.Context, method string) psp.RoundTrip {
	trip := psp.RoundTrip{
		Live: !p.config.isSandbox(), Paid: psp.ChargeRequest{Money: smallestAmount, Method: method}, NeedsShop: method == methodApp,
		WebhookAdvice: "compare " + psp.NameSetting(Name, "seller_id") + " with the account that was paid, and the server's " +
			"copy of Alipay's public key with " + platform,
		Advice: map[string]string{
			"ACQ.SELLER_BALANCE_NOT_ENOUGH": "top up the merchant's Alipay balance",
			"ACQ.SELLER_NOT_EXIST":          "correct or remove " + psp.NameSetting(Name, "seller_id"),
		},
		NoClose:         "Alipay cannot close a code or link that nobody has opened",
		NoRefundWebhook: "by default, Alipay sends none for a full refund",
		StatementAge:    1, MarkIsOptional: true,
		Assumptions: []psp.Assumption{psp.AssumePaymentTime, psp.AssumeNotFound, psp.AssumeRefundLookup, psp.AssumeRefundedIsPaid},
	}
	if p.config.NotifyURL != "" {
		trip.WebhookURLs = []string{p.config.NotifyURL}
	}
	if p.config.isSandbox() {
		trip.NoStatement = "the sandbox's bills are only templates"
		trip.DoubtfulList = "the sandbox may keep no account log"
	}
	return trip
}
