package wechat

import (
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// inFlightWindow and queryLag are payonce's own assumptions: WeChat Pay documents no limit for either.
	inFlightWindow = 10 * time.Minute
	queryLag       = 25 * time.Second
	// passwordTime is how long a payment-code debit is polled while the buyer enters a password. After that it is
	// reversed (page 4011937125 of the API v2 documentation).
	passwordTime = 45 * time.Second
	// earliestReversal is how long WeChat Pay asks merchants to wait between a payment request and its reversal (page
	// 4011937361 of the API v2 documentation).
	earliestReversal = 15 * time.Second
	// refundPeriod is how long a payment can be refunded.
	refundPeriod = 365 * 24 * time.Hour
)

// Policy implements psp.Provider. The refund limits come from page 4013071036. WeChat Pay allows 300 refund queries a
// second. QueriesPerSecond is lower, because it applies to each payonce server and they all share that limit.
func (p *Provider) Policy() psp.Policy {
	return psp.Policy{
		AccountID:    p.config.MchID,
		ChargeWindow: inFlightWindow, RefundWindow: inFlightWindow, ResendCharge: true, ResendRefund: true,
		LostRefundWait: inFlightWindow, MaxRefunds: 50,
		RefundGap: time.Minute, FailedRefundsPerSecond: 6, QueriesPerSecond: 50, Currencies: []string{currency},
		CancelAfter: passwordTime, QueryLag: queryLag, CancelRefunds: true,
	}
}

// DebitsDirectly implements psp.Provider. A payment code is WeChat Pay's only direct debit, so elsewhere in this
// package Trade.Direct means a payment code.
func (p *Provider) DebitsDirectly(request psp.ChargeRequest) bool {
	return methodOf(request) == methodCodePay
}
