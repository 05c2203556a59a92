package wechat

import (
	"context"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Verifiable = (*Provider)(nil)

var smallestAmount = money.Money{Amount: 1, Currency: currency}

// PlanRoundTrip implements psp.Verifiable. The test always moves real money, because WeChat Pay has no sandbox.
func (p *Provider) PlanRoundTrip(_ context.Context, method string) psp.RoundTrip {
	trip := psp.RoundTrip{
		Live: true, Paid: psp.ChargeRequest{Money: smallestAmount, Method: method}, WebhookURLs: []string{p.config.NotifyURL},
		WebhookAdvice: "set " + psp.NameSetting(Name, "api_v3_key") + " to the APIv3 key of " + platform + ", 账户中心, API安全",
		Advice: map[string]string{
			"NOT_ENOUGH": "top up the merchant account. With the old settlement, also set " + psp.NameSetting(Name, "refund_from") + " to AVAILABLE",
		},
		StatementAge: 1, NeedsShop: method == methodApp,
		Assumptions: []psp.Assumption{psp.AssumePaymentTime, psp.AssumeNotFound, psp.AssumeRefundLookup, psp.AssumeRefundedIsPaid},
	}
	if method == methodCodePay {
		trip.Paid.Fields = map[string]string{fieldAuthCode: "100000000000000000", fieldStoreID: "payonceverify"}
		trip.PaymentCode = &psp.PaymentCodeTest{Field: fieldAuthCode, ReversalWait: earliestReversal}
		trip.Advice["NO_AUTH"] = "sign up for 付款码支付 at " + platform + ", 产品中心. If you have, this account cannot use it through API v3"
		trip.Advice["NOAUTH"] = trip.Advice["NO_AUTH"]
		for _, code := range []string{"AUTHCODEEXPIRE", codeAuthCodeError, codeAuthCodeInvalid} {
			trip.Advice[code] = "run the command again with a fresh payment code: each works once, for about a minute"
		}
	}
	return trip
}
