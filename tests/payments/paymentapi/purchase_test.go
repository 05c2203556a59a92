package paymentapi_test

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// payMethod is one way to charge 10.00 CNY at a provider.
type payMethod struct{ name, provider, method, fields string }

var (
	alipayQR       = payMethod{"alipay QR code", "alipay", "precreate", ""}
	alipayLink     = payMethod{"alipay link", "alipay", "page", ""}
	alipayCode     = payMethod{"alipay payment code", "alipay", "", `,"auth_code":"287634438256643948"`}
	wechatQR       = payMethod{"wechat", "wechat", "native", ""}
	stripeElement  = payMethod{"stripe element", "stripe", "element", ""}
	stripeVisa     = payMethod{"stripe card", "stripe", "", `,"payment_method":"pm_card_visa"`}
	twoctwopHosted = payMethod{"2c2p", "2c2p", "", ""}

	// buyerMethods has one payment method per provider. With each of them, a charge stays pending until the buyer
	// pays.
	buyerMethods  = []payMethod{alipayQR, wechatQR, stripeElement, twoctwopHosted}
	walletMethods = []payMethod{alipayQR, wechatQR}
)

// purchase is a harness for the order "order1", in which nothing happens by itself. The test makes the buyer pay,
// delivers the webhooks, advances time, and decides when delayed requests take effect at the provider.
type purchase struct {
	*harness
	payMethod

	mu       sync.Mutex
	lateWork []func()
	webhooks []pspsim.Webhook
}

func newPurchase(t *testing.T, method payMethod, options ...option) *purchase {
	t.Helper()
	p := &purchase{payMethod: method}
	p.harness = setup(t, append([]option{func(o *setupOptions) {
		o.sim = pspsim.Options{Buyer: pspsim.BuyerWaits, Driver: p}
	}}, options...)...)
	return p
}

func forEachMethod(t *testing.T, methods []payMethod, test func(*testing.T, *purchase), options ...option) {
	t.Helper()
	for _, method := range methods {
		t.Run(method.name, func(t *testing.T) {
			t.Parallel()
			test(t, newPurchase(t, method, options...))
		})
	}
}

func (p *purchase) Schedule(_ time.Duration, run func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.lateWork = append(p.lateWork, run)
}

func (p *purchase) Enqueue(webhook pspsim.Webhook) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.webhooks = append(p.webhooks, webhook)
}

func (p *purchase) Observe(_, _, _ string) {}

func (p *purchase) runLateWork() {
	p.mu.Lock()
	work := p.lateWork
	p.lateWork = nil
	p.mu.Unlock()
	for _, run := range work {
		run()
	}
}

func (p *purchase) takeWebhooks() []pspsim.Webhook {
	p.mu.Lock()
	defer p.mu.Unlock()
	taken := p.webhooks
	p.webhooks = nil
	return taken
}

func (p *purchase) deliver(webhooks []pspsim.Webhook) {
	p.t.Helper()
	for _, webhook := range webhooks {
		if status, acknowledged := webhook.Deliver(p.t.Context(), p.api.Client()); !acknowledged {
			p.t.Errorf("webhook %s got status %d", webhook.Event, status)
		}
	}
}

// age advances time for the database and the provider.
func (p *purchase) age(d time.Duration) {
	p.t.Helper()
	p.simulator.Pass(d)
	for _, table := range []string{"payments.orders", "payments.movements"} {
		var assignments string
		require.NoError(p.t, p.owner.QueryRow(p.t.Context(), `SELECT string_agg(format($$%1$I = (%1$I AT TIME ZONE 'UTC' - $1::interval) AT TIME ZONE 'UTC'$$, attname), ', ')
			FROM pg_attribute WHERE attrelid = $1::regclass AND atttypid = 'timestamptz'::regtype`, table).Scan(&assignments))
		p.exec("UPDATE "+table+" SET "+assignments, d)
	}
}

// findOnlyCharge returns the merchant and ID of the only charge. Tests pass them to SQL functions as arguments,
// because Citus cannot call these functions for each row of a query.
func (p *purchase) findOnlyCharge() (merchant, chargeID string) {
	p.t.Helper()
	require.NoError(p.t, p.owner.QueryRow(p.t.Context(), "SELECT merchant, movement_id FROM payments.movements WHERE kind = 'charge'").Scan(&merchant, &chargeID))
	return merchant, chargeID
}

// advance moves time forward by d, and then runs the reconciler once. The reconciler does only the work that is due,
// so tests that use advance also check its schedule.
func (p *purchase) advance(d time.Duration) {
	p.t.Helper()
	p.age(d)
	ctx, cancel := context.WithTimeout(p.t.Context(), 2*time.Minute) // ends a polling loop
	defer cancel()
	_, err := p.reconciler.Once(ctx)
	require.NoError(p.t, err)
}

func (p *purchase) fail(op, fault string, times int) {
	p.t.Helper()
	require.NoError(p.t, p.simulator.Arm(pspsim.Fault{Provider: p.provider, Op: op, Fault: fault, Times: times}))
}

func (p *purchase) chargeBy(idempotencyKey string, m payMethod) answer {
	p.t.Helper()
	return p.charge(idempotencyKey, way(m.provider, m.method, "order1", m.fields))
}

// tap sends the charge request, as when the buyer taps Pay.
func (p *purchase) tap(idempotencyKey string) answer {
	p.t.Helper()
	return p.chargeBy(idempotencyKey, p.payMethod)
}

func (p *purchase) start() answer {
	p.t.Helper()
	return p.expect(p.tap("start"), http.StatusCreated, "status", "pending")
}

func (p *purchase) act(action string) {
	p.t.Helper()
	trades := p.simulator.Trades()
	require.NotEmpty(p.t, trades)
	require.NoError(p.t, p.simulator.Act(p.provider, trades[len(trades)-1].TradeNo, action))
}

func (p *purchase) complete() {
	p.t.Helper()
	p.start()
	p.act("pay")
	p.deliver(p.takeWebhooks())
	p.expectOrder("status", "paid")
}

func (p *purchase) refund(idempotencyKey, refundID string) answer {
	p.t.Helper()
	return p.post("/v1/refunds", idempotencyKey, refundBody("order1", refundID, 300))
}

func (p *purchase) cancel() {
	p.t.Helper()
	got, err := p.send(p.t.Context(), http.MethodPost, "/v1/orders/order1/cancel", "", nil)
	require.NoError(p.t, err)
	require.Contains(p.t, []int{http.StatusOK, http.StatusAccepted}, got.status, got.body)
}

// expect checks a response's status, and fields given as pairs of name and value.
func (p *purchase) expect(got answer, status int, fields ...any) answer {
	p.t.Helper()
	require.Equal(p.t, status, got.status, got.body)
	for pair := range slices.Chunk(fields, 2) {
		require.EqualValues(p.t, pair[1], got.field(p.t, fmt.Sprint(pair[0])), got.body)
	}
	return got
}

func (p *purchase) expectOrder(fields ...any) {
	p.t.Helper()
	p.expect(p.get("/v1/orders/order1"), http.StatusOK, fields...)
}

// expectLedger checks the complete list of money movements at the simulated providers, such as "charge 1000".
func (p *purchase) expectLedger(want ...string) {
	p.t.Helper()
	var entries []string
	for _, entry := range p.simulator.Ledger() {
		entries = append(entries, fmt.Sprint(entry.Kind, " ", entry.Amount))
	}
	require.Equal(p.t, want, entries)
}

func (p *purchase) expectCases(want ...string) {
	p.t.Helper()
	var kinds []string
	require.NoError(p.t, p.owner.QueryRow(p.t.Context(), "SELECT array_agg(kind::text) FROM payments.cases WHERE resolved_at IS NULL").Scan(&kinds))
	require.ElementsMatch(p.t, want, kinds)
}

func (p *purchase) expectEvents(kind string, count int) {
	p.t.Helper()
	require.Equal(p.t, count, p.sum("SELECT count(*) FROM payments.outbox WHERE kind = $1 AND order_id = 'order1'", kind), kind)
}

func (p *purchase) calls(op string) int { return p.simulator.Requests()[p.provider+"/"+op] }

// intercepted wraps a provider so that a test can act before payonce handles a call's result. When a refund or close
// call returns, intercepted runs the function in `then`, if any, and clears it.
type intercepted struct {
	psp.Provider
	then *atomic.Pointer[func()]
}

func withInterception(then *atomic.Pointer[func()]) option {
	return withProvider(func(p psp.Provider) psp.Provider { return intercepted{p, then} })
}

func (i intercepted) pass() {
	if run := i.then.Swap(nil); run != nil {
		(*run)()
	}
}

func (i intercepted) Refund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	defer i.pass()
	return i.Provider.Refund(ctx, request)
}

func (i intercepted) Close(ctx context.Context, trade psp.Trade) psp.CloseResult {
	defer i.pass()
	return i.Provider.Close(ctx, trade)
}
