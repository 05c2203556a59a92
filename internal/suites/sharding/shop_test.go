//go:build citus

package sharding

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

// shop is a listed merchant with its own Stripe account and webhook endpoint.
type shop struct {
	*platform

	name      string
	simulator *testenv.Simulator
	mailbox   *testenv.Mailbox
	// paid and refunded count the orders for which the shop got 201.
	paid, refunded atomic.Int64
}

func (p *platform) addShop(name string) *shop {
	p.t.Helper()
	mailbox, err := testenv.NewMailbox(p.t.Context())
	require.NoError(p.t, err)
	p.t.Cleanup(mailbox.Close)
	// The path that the simulator appends ends up in the fragment.
	added := &shop{platform: p, name: name, mailbox: mailbox, simulator: p.simulate("/webhooks/stripe/" + name + "#")}
	p.shops = append(p.shops, added)
	require.NoError(p.t, apikeys.Store(p.t.Context(), p.connect(0, owner), "sk_"+name, name, ""))
	keys, err := simulatorKeys()
	require.NoError(p.t, err)
	file := []byte("merchants:\n")
	for i, s := range p.shops {
		file = fmt.Appendf(file, "  %s: {number_prefix: s%d, webhook: {url: %q}, providers: {stripe: {secret_key: %q, webhook_secret: %q, base_url: %q}}}\n",
			s.name, i, s.mailbox.URL(), keys.StripeSecretKey, keys.StripeWebhookSecret, s.simulator.URL()+"/stripe")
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

// send makes one request. Status 0 means no response.
func (s *shop) send(to *testenv.Server, r request) (status int, body string) {
	call, err := http.NewRequestWithContext(s.t.Context(), http.MethodPost, to.URL()+r.Path, strings.NewReader(r.Body))
	if err != nil {
		return 0, err.Error()
	}
	call.Header = http.Header{"Authorization": {"Bearer sk_" + s.name}, "Idempotency-Key": {r.Key}, "Content-Type": {"application/json"}}
	response, err := http.DefaultClient.Do(call)
	if err != nil {
		return 0, err.Error()
	}
	defer func() { _ = response.Body.Close() }()
	content, _ := io.ReadAll(response.Body)
	return response.StatusCode, string(content)
}

// insist retries while the response says so, and expects 201 in the end.
func (s *shop) insist(to *testenv.Server, r request) bool {
	for deadline := time.Now().Add(patience); s.t.Context().Err() == nil; time.Sleep(300 * time.Millisecond) {
		status, body := s.send(to, r)
		if s.t.Context().Err() != nil {
			break
		}
		if !strings.Contains(body, `"same_key"`) || status == http.StatusInternalServerError || time.Now().After(deadline) {
			return assert.Equal(s.t, http.StatusCreated, status, "%s %s: %s", s.name, r.Key, body)
		}
	}
	return false
}

// buy pays an order and refunds a part of it.
func (s *shop) buy(to *testenv.Server, order string) {
	if s.insist(to, charge(order)) {
		s.paid.Add(1)
		if s.insist(to, refund(order, "back-"+order)) {
			s.refunded.Add(1)
		}
	}
}

// startTraffic has every shop sell through every server until the returned function is called.
func (p *platform) startTraffic(servers ...*testenv.Server) (stop func()) {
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

// awaitProgress waits for new sales, and for a webhook about one of them.
func (s *shop) awaitProgress() {
	s.t.Helper()
	goal := s.refunded.Load() + 4
	s.await("sales of "+s.name, func() bool { return s.refunded.Load() >= goal && int64(len(s.mailbox.Mails())) >= 2*goal })
}

// audit compares the shop's responses with the provider's ledger, the database and the webhooks.
func (s *shop) audit() {
	s.t.Helper()
	want := map[string]int64{"charge": s.paid.Load(), "refund": s.refunded.Load()}
	moved := map[string]int64{"charge": 0, "refund": 0}
	for _, entry := range s.simulator.Ledger() {
		moved[entry.Kind]++
	}
	require.Equal(s.t, want, moved, "the ledger of %s", s.name)
	require.Equal(s.t, fmt.Sprintf("%d %d", want["charge"], 100*want["refund"]),
		s.query(0, "SELECT count(paid_charge_id) || ' ' || sum(refunded) FROM payments.orders WHERE merchant = '%s'", s.name))
	require.Empty(s.t, s.query(0, "SELECT kind FROM payments.cases WHERE merchant = '%s'", s.name))
	s.await("webhooks to "+s.name, func() bool {
		return s.countWebhooks("order_confirmation") == want["charge"] && s.countWebhooks("refund_notice") == want["refund"]
	})
	s.t.Logf("%s: %v, the same in responses, ledger, database and webhooks", s.name, want)
}

func (s *shop) countWebhooks(kind string) (count int64) {
	for _, mail := range s.mailbox.Mails() {
		if mail.Kind == kind {
			count++
		}
	}
	return count
}
