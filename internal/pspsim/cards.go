package pspsim

import (
	"fmt"
)

// Actions that end the newest open refund of a Stripe or 2C2P payment.
const (
	actRefundSucceeds = "refund_succeeds"
	actRefundFails    = "refund_fails"
)

// Actions that submit a delayed payment, such as a bank transfer, or that complete or fail it.
const (
	actTransfer      = "transfer"
	actDebitSucceeds = "debit_succeeds"
	actDebitFails    = "debit_fails"
)

// CardRules switch on 2C2P behavior that is undocumented, but that other integrations have observed.
type CardRules struct {
	// NullInvoiceNo leaves invoiceNo null in a "transaction not found" response. It is
	// on in a new simulator.
	NullInvoiceNo bool
	// UnsignedErrors sends the errors of token requests and inquiries without a signature.
	UnsignedErrors bool
	// UnnamedRefunds leaves userDefined1 out of the list of refunds, as 2C2P's own sample does. A pending refund then
	// also gets the code 42 instead of 00.
	UnnamedRefunds bool
}

// SetCardRules changes the rules for all later requests.
func (s *Simulator) SetCardRules(rules CardRules) {
	s.providers[twoctwopName].(*twoctwopAPI).rules.Store(&rules)
}

// RefundInCardDashboard refunds a payment now, as support staff do. Stripe sends its
// events; 2C2P sends none. id is the provider's transaction ID or the merchant reference.
func (s *Simulator) RefundInCardDashboard(provider, id string, amount int64) error {
	return s.refundInCardDashboard(provider, id, amount, false)
}

// StartRefundInCardDashboard is like RefundInCardDashboard, but the refund stays pending until the action
// refund_succeeds or refund_fails ends it.
func (s *Simulator) StartRefundInCardDashboard(provider, id string, amount int64) error {
	return s.refundInCardDashboard(provider, id, amount, true)
}

func (s *Simulator) refundInCardDashboard(provider, id string, amount int64, pending bool) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	dashboard, ok := s.providers[provider].(interface {
		refundInDashboard(*trade, int64, bool) bool
	})
	t := s.find(provider, id)
	if !ok || t == nil || t.status != paid {
		return errNoTrade
	}
	if amount < 1 || !dashboard.refundInDashboard(t, amount, pending) {
		return fmt.Errorf("%d cannot be refunded", amount)
	}
	return nil
}
