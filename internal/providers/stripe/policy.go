package stripe

import (
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

// chargeWindow is how long a create or confirm with an unknown result may still take effect.
const chargeWindow = 10 * time.Minute

// Policy implements psp.Provider. Stripe may still complete a request after responding with 500, and states no time
// limit for that (docs.stripe.com/error-low-level). payonce can stop a charge from completing late by cancelling its
// intent. It cannot stop a refund, so a refund stays in doubt for the 24 hours that Stripe stores its idempotency key.
func (p *Provider) Policy() psp.Policy {
	return psp.Policy{
		AccountID:    p.accountID,
		ChargeWindow: chargeWindow, RefundWindow: 24 * time.Hour, ResendCharge: true, ResendRefund: true,
		LostRefundWait: 10 * time.Minute,
		CancelAfter:    time.Minute, BankDebits: true,
		QueriesPerSecond: 10, // one endpoint allows 25 (docs.stripe.com/rate-limits)
	}
}

// DebitsDirectly implements psp.Provider.
func (p *Provider) DebitsDirectly(request psp.ChargeRequest) bool {
	return resolveMethod(request.Method) == methodCard
}
