package wechat

import (
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// inFlightWindow and queryLag are payonce's own assumptions: WeChat Pay documents no limit for either.
	inFlightWindow = 10 * time.Minute
	queryLag       = 25 * time.Second
	// passwordTime is how long a payment by payment code is polled while the buyer enters a password. After that it is
	// reversed (v2 page 4011937125).
	passwordTime = 45 * time.Second
	// earliestReversal is how long WeChat Pay asks merchants to wait between a payment request and its reversal (v2
	// page 4011937361).
	earliestReversal = 15 * time.Second
)

// Policy implements psp.Provider. The refund limits are those of page 4013071036. WeChat Pay allows 300 refund queries
// a second, and all payonce servers share that limit.
func (p *Provider) Policy() psp.Policy {
	return psp.Policy{
		ChargeWindow: inFlightWindow, RefundWindow: inFlightWindow, ResendCharge: true, ResendRefund: true,
		LostRefundWait: inFlightWindow,
		RefundGap:      time.Minute, FailedRefundsPerSecond: 6, QueriesPerSecond: 50, Currencies: []string{currency},
		CancelAfter: passwordTime, QueryLag: queryLag, CancelRefunds: true,
	}
}

// DebitsDirectly implements psp.Provider. A payment code is the only direct debit, so Trade.Direct identifies it later.
func (p *Provider) DebitsDirectly(request psp.ChargeRequest) bool {
	return methodOf(request) == methodCodePay
}
