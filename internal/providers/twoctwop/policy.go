package twoctwop

import (
	"time"

	"github.com/payonce/payonce/internal/providers/psp"
)

// inFlightWindow is payonce's own assumption: 2C2P documents no limit.
const inFlightWindow = 10 * time.Minute

// Policy implements psp.Provider. 2C2P states neither an in-flight window nor a rate
// limit. It de-duplicates tokens and refunds by their idempotencyID.
func (p *Provider) Policy() psp.Policy {
	return psp.Policy{
		RefundWindow: inFlightWindow, LostRefundWait: inFlightWindow,
		ResendCharge: true, ResendRefund: true, ReferenceMethods: []string{"CC"},
	}
}

// DebitsDirectly implements psp.Provider: the buyer always pays on 2C2P's page.
func (p *Provider) DebitsDirectly(psp.ChargeRequest) bool { return false }
