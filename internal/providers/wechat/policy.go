package wechat

import (
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

// inFlightWindow is payonce's own assumption: WeChat Pay documents no limit.
const inFlightWindow = 10 * time.Minute

// Policy implements psp.Provider. The refund limits are those of page 4013071036.
// WeChat Pay allows 300 refund queries a second, which several servers share.
func (p *Provider) Policy() psp.Policy {
	return psp.Policy{
		ChargeWindow: inFlightWindow, RefundWindow: inFlightWindow, ResendCharge: true, ResendRefund: true,
		LostRefundWait: inFlightWindow,
		RefundGap:      time.Minute, FailedRefundsPerSecond: 6, QueriesPerSecond: 50, Currencies: []string{currency},
	}
}

// DebitsDirectly implements psp.Provider: every supported method waits for the buyer.
func (p *Provider) DebitsDirectly(psp.ChargeRequest) bool { return false }
