// Package pspsim simulates payment service providers over their real
// protocols: it verifies every request as strictly as they do, signs its
// answers and notifications, and keeps a ledger of the money that moved.
//
// It shares no code with the adapters: each side is written from the
// provider's documentation, so that each checks the other.
package pspsim

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// Options say how the simulator behaves.
type Options struct {
	Keys    *Keys
	Account Account
	// NotifyURL is the base address of the server that gets notifications,
	// such as http://127.0.0.1:8080. A request's own notify_url goes first.
	// With neither, no notification is sent.
	NotifyURL string
	// Quiet sends only the notifications that POST /notify asks for.
	Quiet bool
	// Buyer is how buyers behave, until PUT /buyer changes it; empty: BuyerEager.
	Buyer Buyer
	// ManualBuyer is BuyerWaits.
	ManualBuyer bool
	// PublicURL is the address at which buyers' browsers reach the simulator;
	// empty: the one that the first request named.
	PublicURL string
	// StripeVersion is the API version of Stripe's webhook endpoint, which its
	// events have; empty: the account's.
	StripeVersion string
	// AlipayCertificates lets the application at Alipay sign with certificates; nil: it
	// has a key pair only.
	AlipayCertificates *AlipayCertificates
	// WeChatCertificates are for a merchant who has platform certificates; nil: there is
	// WeChat Pay's public key alone.
	WeChatCertificates *WeChatCertificates
	// Unsettled leaves 2C2P's payments as they are before the acquirer's cut-off:
	// they can be voided and not yet refunded.
	Unsettled bool
	// StripeEndpoints are further webhook URLs of the Stripe account. Each gets every event.
	StripeEndpoints []string
	// Driver takes over timers and webhook delivery; nil: both run in the background.
	Driver Driver
	// Logger gets the notifications that nobody acknowledged; nil: no log.
	Logger *slog.Logger
}

// Simulator is all simulated providers with one ledger.
type Simulator struct {
	options   Options
	client    *http.Client
	providers map[string]provider

	mu       sync.Mutex // guards what follows, and every trade
	trades   []*trade   // oldest first
	byNumber map[tradeKey]*trade
	ledger   []Entry
	faults   []*Fault
	requests map[string]int
	number   int64
	buyers   map[string]Buyer // by what the order's number begins with; empty: all others
	lapsing  []*trade         // those that end by themselves
	ahead    time.Duration    // how far the orders' clock was put forward
	passes   []pass           // how it got there
	pages    map[string]*trade
	unseen   []undeliveredCode
	messages []told // to the merchant, oldest first

	listLags map[string]time.Duration // by provider, see SetListLag

	address atomic.Pointer[string] // the host of the first request

	hurried context.Context // ends with stopped, too
	hurry   context.CancelFunc
	slow    atomic.Int64 // calls that are delayed, until they are answered

	stopped context.Context
	stop    context.CancelFunc
	pending sync.WaitGroup
}

// provider is one simulated payment service provider.
type provider interface {
	// routes adds the provider's addresses, each below the provider's own path.
	routes(mux *http.ServeMux)
	// message writes the notification of an event, or says that the provider
	// has no such notification. The caller holds the simulator's lock.
	message(t *trade, e event) (message, error)
}

// New makes a simulator.
func New(options Options) *Simulator {
	if options.Logger == nil {
		options.Logger = slog.New(slog.DiscardHandler)
	}
	stopped, stop := context.WithCancel(context.Background())
	hurried, hurry := context.WithCancel(stopped)
	s := &Simulator{
		options: options, client: newNotifier(),
		byNumber: map[tradeKey]*trade{}, requests: map[string]int{}, pages: map[string]*trade{},
		buyers:  map[string]Buyer{"": cmp.Or(options.Buyer, BuyerEager)},
		stopped: stopped, stop: stop, hurried: hurried, hurry: hurry, listLags: map[string]time.Duration{},
	}
	if options.ManualBuyer {
		s.buyers[""] = BuyerWaits
	}
	s.providers = map[string]provider{
		alipayName: &alipayGateway{Simulator: s}, wechatName: &wechatAPI{Simulator: s}, stripeName: newStripe(s),
		twoctwopName: newTwoCTwoP(s),
	}
	return s
}

// Hurry ends the delays of calls, for good, and returns when those that were delayed
// have done their work.
func (s *Simulator) Hurry() {
	s.hurry()
	for s.slow.Load() > 0 {
		time.Sleep(time.Millisecond)
	}
}

// Close ends delayed answers and notifications that are still on their way.
func (s *Simulator) Close() {
	s.mu.Lock()
	s.stop()
	s.mu.Unlock()
	s.pending.Wait()
	s.client.CloseIdleConnections()
}

// Handler serves the providers, the payment pages and the control interface. Each
// provider is there below its own path, and at the addresses that its SDKs know.
func (s *Simulator) Handler() http.Handler {
	mux := http.NewServeMux()
	s.control(mux)
	s.payPages(mux)
	for _, p := range s.providers {
		p.routes(mux)
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		s.address.CompareAndSwap(nil, &r.Host)
		mux.ServeHTTP(w, r)
	})
}

// wait waits like a slow provider, or until the simulator is closed.
func (s *Simulator) wait(d time.Duration) {
	select {
	case <-time.After(d):
	case <-s.stopped.Done():
	}
}
