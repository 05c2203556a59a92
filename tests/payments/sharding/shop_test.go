//go:build citus

package sharding

import (
	"context"
	"fmt"
	"math"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/ledger"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// shop is a merchant from the merchants file, with its own Stripe account and webhook endpoint.
type shop struct {
	*platform

	name      string
	simulator *demoenv.Simulator
	mailbox   *demoenv.Mailbox
	// paid and refunded count the orders for which the shop got 201.
	paid, refunded atomic.Int64
}

func (p *platform) addShop(name string) *shop {
	p.t.Helper()
	mailbox, err := demoenv.NewMailbox(p.t.Context())
	require.NoError(p.t, err)
	p.t.Cleanup(mailbox.Close)
	// The simulator appends its own path to this URL. The "#" turns that path into a fragment, which is ignored.
	added := &shop{platform: p, name: name, mailbox: mailbox, simulator: p.simulate("/webhooks/stripe/" + name + "#")}
	p.shops = append(p.shops, added)
	require.NoError(p.t, apikeys.Store(p.t.Context(), p.connect(0, owner), "sk_"+name, name, ""))
	keys := psptest.Keys(p.t)
	file := []byte("merchants:\n")
	for i, s := range p.shops {
		file = fmt.Appendf(file, "  %s: {number_prefix: s%d, webhook: {url: %q, secret: %q}, "+
			"providers: {stripe: {secret_key: %q, webhook_secret: %q, base_url: %q}}}\n",
			s.name, i, s.mailbox.URL(), demoenv.WebhookSecret,
			keys.StripeSecretKey, keys.StripeWebhookSecret, s.simulator.URL()+"/stripe")
	}
	require.NoError(p.t, os.WriteFile(filepath.Join(p.dir, "merchants.yaml"), file, 0o600))
	return added
}

type request struct{ Path, Key, Body string }

func charge(order string) request {
	return request{"/v1/charges", "charge-" + order,
		fmt.Sprintf(`{"order_id":%q,"provider":"stripe","amount":1000,"currency":"USD","subject":"Tea","payment_method":"pm_card_visa"}`, order)}
}

func refund(order, id string) request {
	return request{"/v1/refunds", "refund-" + order + id, fmt.Sprintf(`{"order_id":%q,"refund_id":%q,"amount":100}`, order, id)}
}

func (s *shop) post(to *demoenv.Server, r request, retry apiclient.Retry) apiclient.Response {
	return apiclient.Client{URL: to.URL(), APIKey: "sk_" + s.name, Header: apiclient.JSON, Retry: retry}.Post(s.t.Context(), r.Path, r.Key, r.Body)
}

// send makes one request. Status 0 means no response.
func (s *shop) send(to *demoenv.Server, r request) (status int, body string) {
	got := s.post(to, r, apiclient.Retry{})
	return got.Status, got.Body
}

// insist retries for as long as the response advises it, and expects 201 in the end.
func (s *shop) insist(to *demoenv.Server, r request) bool {
	deadline := time.Now().Add(patience)
	got := s.post(to, r, apiclient.Retry{Times: math.MaxInt, Pause: 300 * time.Millisecond, While: func(got apiclient.Response) bool {
		return got.WantsSameKey() && got.Status != http.StatusInternalServerError && time.Now().Before(deadline)
	}})
	return s.t.Context().Err() == nil && assert.Equal(s.t, http.StatusCreated, got.Status, "%s %s: %s", s.name, r.Key, got)
}

// buy pays an order and refunds a part of it.
func (s *shop) buy(to *demoenv.Server, order string) {
	if s.insist(to, charge(order)) {
		s.paid.Add(1)
		if s.insist(to, refund(order, "back-"+order)) {
			s.refunded.Add(1)
		}
	}
}

// startTraffic makes every shop sell through every server until the returned function is called.
func (p *platform) startTraffic(servers ...*demoenv.Server) (stop func()) {
	ctx, cancel := context.WithCancel(p.t.Context())
	var running sync.WaitGroup
	for _, s := range p.shops {
		for i, to := range servers {
			running.Go(func() {
				for n := 0; ctx.Err() == nil; n++ {
					s.buy(to, fmt.Sprintf("order-%d-%d", i, n))
					time.Sleep(500 * time.Millisecond)
				}
			})
		}
	}
	stop = func() {
		cancel()
		running.Wait()
	}
	p.t.Cleanup(stop)
	return stop
}

// awaitProgress waits until four more orders are paid and refunded, and merchant webhooks have arrived for them.
func (s *shop) awaitProgress() {
	s.t.Helper()
	goal := s.refunded.Load() + 4
	s.await("sales of "+s.name, func() bool { return s.refunded.Load() >= goal && int64(len(s.mailbox.Mails())) >= 2*goal })
}

// audit compares the shop's responses with the provider's ledger, the database and the webhooks.
func (s *shop) audit() {
	s.t.Helper()
	charges, refunds := s.paid.Load(), s.refunded.Load()
	want := ledger.Totals{Charges: int(charges), Paid: 1000 * charges, Refunds: int(refunds), Refunded: 100 * refunds}
	var moved ledger.Totals
	moved.Book(s.simulator.Ledger()...)
	require.Equal(s.t, want, moved, "the ledger of %s", s.name)
	require.Equal(s.t, fmt.Sprintf("%d %d", charges, want.Refunded),
		s.query(0, "SELECT count(paid_charge_id) || ' ' || sum(refunded) FROM payments.orders WHERE merchant = '%s'", s.name))
	require.Empty(s.t, s.query(0, "SELECT kind FROM payments.cases WHERE merchant = '%s'", s.name))
	s.await("webhooks to "+s.name, func() bool {
		return s.countWebhooks("order_confirmation") == charges && s.countWebhooks("refund_notice") == refunds
	})
	s.t.Logf("%s: %+v, the same in responses, ledger, database and webhooks", s.name, want)
}

func (s *shop) countWebhooks(kind string) (count int64) {
	for _, mail := range s.mailbox.Mails() {
		if mail.Kind == kind {
			count++
		}
	}
	return count
}
