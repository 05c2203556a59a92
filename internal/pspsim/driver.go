package pspsim

import (
	"context"
	"crypto/rand"
	"crypto/rsa"
	"fmt"
	"net/http"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/money"
)

// Driver decides when things happen, which makes a run repeatable. Its methods may
// be called under the simulator's lock and must not call the simulator.
type Driver interface {
	// Schedule receives work that the provider would do after a delay.
	Schedule(after time.Duration, run func())
	// Enqueue receives a webhook, which the driver may delay, repeat or lose.
	Enqueue(webhook Webhook)
	// Observe is called just before the simulator handles a request. It gets the fault that is injected into the
	// request, if any.
	Observe(provider, op, fault string)
}

// NewSmallKeys makes 640-bit RSA keys, for runs that sign millions of messages.
// They need GODEBUG=rsa1024min=0.
func NewSmallKeys() (*Keys, error) {
	return collectKeys(func(f keyFile) ([]byte, error) {
		if f.rsa == nil {
			return f.generate()
		}
		key, err := rsa.GenerateKey(rand.Reader, 640) //nolint:gosec // protects nothing
		if err != nil {
			return nil, fmt.Errorf("make the key %s: %w", f.name, err)
		}
		return privatePEM(key)
	})
}

// Webhook is an event for one endpoint. Its body is fixed when the event occurs.
type Webhook struct {
	Provider, TradeNo, Event, URL string

	message message
}

// Deliver posts the webhook once. It returns the HTTP status and whether the
// provider counts the response as an acknowledgement.
func (w Webhook) Deliver(ctx context.Context, client *http.Client) (status int, acknowledged bool) {
	response := w.message.post(ctx, client)
	return response.Status, response.Error == "" && w.message.accepted(response)
}

// Trade is a payment as its provider has it.
type Trade struct {
	Provider, OutTradeNo, TradeNo, Subject string
	// Page is the last part of the payment page's URL, if there is one.
	Page string
	// Payable is false once the trade is paid or closed.
	Payable bool
	// LinkExpired means that the buyer can no longer start to pay with the code or link, even if the trade is still open.
	LinkExpired bool
	// RefundDeclined means that the injected fault "decline" rejected a refund of this
	// trade.
	RefundDeclined bool
	// OpenRefunds are the merchant references of the trade's WeChat Pay refunds that are still PROCESSING. Pass one to
	// EndWeChatRefund to end that refund.
	OpenRefunds []string
	// Processing means that a Stripe payment waits for a bank.
	Processing bool
	// PendingRefunds are the amounts of the accepted refunds that are not in the ledger yet.
	PendingRefunds []int64
	// Stranded is the part of the ledger's refunds that waits at the provider, because it could not reach the buyer.
	// Redirected is the part that went to the merchant instead.
	Stranded, Redirected int64
	// Entries are the trade's ledger entries.
	Entries []Entry
}

// Trades lists all trades, oldest first.
func (s *Simulator) Trades() []Trade {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.lapse()
	all := make([]Trade, len(s.trades))
	for i, t := range s.trades {
		all[i] = Trade{
			Provider: t.provider, OutTradeNo: t.outTradeNo, TradeNo: t.tradeNo, Subject: t.subject, Page: t.page,
			Payable: t.payable(), LinkExpired: s.tooLate(t), RefundDeclined: t.refundDeclined, Entries: slices.Clone(t.entries),
		}
		if intent := s.providers[stripeName].(*stripeAPI).intents[t.number]; intent != nil {
			all[i].Processing = intent.intentStatus() == stripeProcessing
		}
		for _, r := range s.wechat().unpaid {
			if r.trade == t && r.status == wechatProcessing {
				all[i].OpenRefunds = append(all[i].OpenRefunds, r.number)
				all[i].PendingRefunds = append(all[i].PendingRefunds, r.amount)
			}
		}
		for _, r := range s.providers[stripeName].(*stripeAPI).refunds {
			if r.trade == t && r.status == stripePending {
				all[i].PendingRefunds = append(all[i].PendingRefunds, r.amount)
			} else if r.trade == t && r.status == stripeNeedsAction {
				all[i].Stranded += r.amount
			}
		}
		for _, r := range t.refunds {
			if r.undelivered {
				all[i].Stranded += r.amount
			} else if r.toMerchant {
				all[i].Redirected += r.amount
			}
		}
	}
	return all
}

// Act does what POST /buyer does. id is the provider's transaction ID or the
// merchant reference.
func (s *Simulator) Act(provider, id, action string) error {
	_, err := s.act(buyerRequest{Provider: provider, OutTradeNo: id, Action: action})
	return err
}

// SetNextPayment gives the next payment this amount and currency, whatever was requested, as if somebody had edited it
// at the provider. The zero value undoes that. Alipay and WeChat Pay report only CNY.
func (s *Simulator) SetNextPayment(paid money.Money) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.nextPayment = paid
}

// SetBuyer changes how buyers respond to the payments offered from now on.
func (s *Simulator) SetBuyer(buyer Buyer) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.buyers[""] = buyer
}
