package pspsim

import (
	"errors"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// WalletRules select behavior that Alipay and WeChat Pay document as optional, or
// that depends on the merchant's account.
type WalletRules struct {
	// OmitPassback leaves passback_params out of Alipay's query responses.
	OmitPassback bool
	// AllAlipayWebhooks also sends the webhooks for closed and fully refunded trades.
	AllAlipayWebhooks bool
	// OneQRCode makes Alipay reject a second precreate for an out_trade_no.
	OneQRCode bool
	// PaceRefunds makes WeChat Pay respond 429 to a second refund of one order within a minute.
	PaceRefunds bool
	// RefuseReversalWhilePaying makes WeChat Pay reject a reversal while the buyer is being asked for a password.
	// The error code is USERPAYING.
	RefuseReversalWhilePaying bool
	// ReversalBarsReference makes WeChat Pay accept the reversal of an unknown out_trade_no, and then reject any
	// payment with that out_trade_no.
	ReversalBarsReference bool
	// OmitReversedPayment applies to a WeChat Pay order that was paid and then reversed. A query then omits the
	// fields of the payment, such as transaction_id.
	OmitReversedPayment bool
}

// walletRefundPeriod is how long after a payment both wallets accept refunds. At
// Alipay it depends on the contract; this is the usual value.
const walletRefundPeriod = 365 * 24 * time.Hour

// SetWalletRules applies the rules to all later requests.
func (s *Simulator) SetWalletRules(rules WalletRules) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.providers[alipayName].(*alipayGateway).rules = rules
	s.wechat().rules = rules
}

// age is the simulated time since a past moment. The caller holds mu.
func (s *Simulator) age(then time.Time) time.Duration {
	return clock.Now().Sub(then) + s.passedSince(then)
}

// RefundInWalletDashboard refunds a payment as support staff do. By default Alipay
// sends a webhook only for a partial refund (opendocs.alipay.com/open/00f7nu). WeChat
// Pay sends none to an API v3 endpoint (page 4013071200).
func (s *Simulator) RefundInWalletDashboard(provider, outTradeNo string, amount int64) error {
	if provider != alipayName && provider != wechatName {
		return fmt.Errorf("provider is %q; it must be alipay or wechat", provider)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	t := s.find(provider, outTradeNo)
	if t == nil || t.status != paid {
		return errNoTrade
	}
	if amount < 1 || amount > t.amount-t.refunded()-s.wechat().processingAmount(t) {
		return errors.New("the amount is not within the refundable balance")
	}
	number := s.nextNumber()
	made := s.giveBack(t, refund{number: number, ownNumber: number, amount: amount})
	if provider == alipayName {
		s.announce(t, refundEvent(t, made))
	}
	return nil
}
