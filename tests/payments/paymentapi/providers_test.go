package paymentapi_test

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// providerCase holds one provider's settings for the test suite that every provider must pass. The suite's order IDs
// have only letters and digits, because 2C2P accepts nothing else.
type providerCase struct {
	currency string
	// fields are the provider's own request fields.
	fields map[string]any
	// directFields make the charge a direct debit, if the provider has one.
	directFields map[string]any
	// charged is the expected status of a new charge: pending if the provider waits for the buyer, and succeeded if
	// the request alone completes the payment.
	charged string
	// acknowledged is the exact response that acknowledges a webhook. It is omitted if the
	// provider accepts any 200.
	acknowledged acknowledgement
	// stories lists sequences of webhooks that arrive after the payment. The map's key is the status that the order
	// must have after the sequence.
	stories map[string][]string
}

var providerCases = map[string]providerCase{
	"alipay": {
		currency: "CNY", charged: "pending", fields: map[string]any{"buyer_id": "2088102146225135"},
		directFields: map[string]any{"auth_code": "287634438256643948"},
		acknowledged: acknowledgement{Status: http.StatusOK, ContentType: "text/plain", Body: "success"},
		stories: map[string][]string{
			"paid": {"waiting", "closed", "paid"}, "partially_refunded": {"refund_partial", "finished", "refund_partial"},
			"refunded": {"refund_full", "paid", "refund_full"},
		},
	},
	"wechat": {
		currency: "CNY", charged: "pending",
		acknowledged: acknowledgement{Status: http.StatusOK, ContentType: "application/json", Body: `{"code":"SUCCESS"}`},
		stories: map[string][]string{
			"paid": {"paid"}, "partially_refunded": {"refund_partial", "paid", "refund_partial"},
			"refunded": {"refund_full", "paid", "refund_full"},
		},
	},
	"2c2p": {
		currency: "SGD", charged: "pending",
		acknowledged: acknowledgement{Status: http.StatusOK, ContentType: "text/plain", Body: "OK"},
		stories:      map[string][]string{"paid": {"failed", "waiting", "closed", "paid"}},
	},
	"stripe": {
		currency: "USD", charged: "succeeded", fields: map[string]any{"payment_method": "pm_card_visa"},
		directFields: map[string]any{"payment_method": "pm_card_visa"},
		acknowledged: acknowledgement{Status: http.StatusOK, ContentType: "application/json", Body: "{}"},
		stories: map[string][]string{
			"paid": {"waiting", "failed", "closed", "paid"}, "partially_refunded": {"refund_partial", "failed", "refund_partial"},
			"refunded": {"refund_full", "paid", "refund_full"},
		},
	},
}

// The response with the buyer's QR code is lost, or the server that received it died. The
// retry must get a code for the same order, not a pending charge that nobody can pay.
func TestLostCodeOfWeChatPay(t *testing.T) {
	t.Parallel()
	for _, died := range []bool{false, true} {
		h := setup(t, func(o *setupOptions) { o.sim.ManualBuyer = true })
		body := providerCases["wechat"].body(t, "wechat", "order1", 1000)
		h.armFor("wechat", "charge", "drop_after")
		if died {
			h.armFor("wechat", "query", "error_before")
		}
		first := h.charge("k1", body)
		require.Equal(t, map[bool]int{false: http.StatusServiceUnavailable, true: http.StatusGatewayTimeout}[died], first.status, first.body)
		retried := h.charge("k1", body)
		require.Equal(t, http.StatusCreated, retried.status, retried.body)
		require.Contains(t, retried.field(t, "next_action"), "code_url")
		require.Empty(t, h.reconcile()[0].Outcome, "the buyer has still to pay")
		require.Equal(t, "pending", h.get(retried.header.Get("Location")).field(t, "status"))
	}
}

// stripeCharge returns the body of a request that charges 10.00 CNY to one of Stripe's test cards.
func stripeCharge(orderID, method string) string {
	return fmt.Sprintf(`{"order_id":%q,"provider":"stripe","payment_method":%q,"amount":1000,"currency":"CNY"}`, orderID, method)
}

// Fault pattern FF-45: the buyer starts a Stripe card payment, but does not finish the bank's authentication. The
// buyer then tries Alipay, is declined, and pays with another card. At no time may two of these charges be payable.
func TestRejectionElsewhereOpensNoSecondTrade(t *testing.T) {
	t.Parallel()
	h := setup(t)
	first := h.charge("k1", stripeCharge("order-1", "pm_card_authenticationRequired"))
	require.Equal(t, "pending", first.field(t, "status"), first.body)
	h.arm("charge", "decline", 1)
	require.Equal(t, http.StatusPaymentRequired, h.charge("k2", chargeBody("order-1", 1000)).status)
	third := h.charge("k3", stripeCharge("order-1", "pm_card_visa"))
	require.Equal(t, "succeeded", third.field(t, "status"), third.body)
	require.NotEqual(t, first.field(t, "trade_no"), third.field(t, "trade_no"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.movements WHERE movement_id = $1 AND failure_kind = 'closed'", first.field(t, "charge_id")))
	require.Equal(t, http.StatusPaymentRequired, h.charge("k4", stripeCharge("order-2", "pm_card_visa_chargeDeclined")).status)
	require.Equal(t, "succeeded", h.charge("k5", stripeCharge("order-2", "pm_card_visa")).field(t, "status"),
		"its own refusal does open another: Stripe replays it")
}

// The buyer's first card is declined on 2C2P's page, and that webhook arrives late, while
// a second charge is being made. It must not fail the second charge.
func TestLateRejectionOfAnEarlierTry(t *testing.T) {
	t.Parallel()
	running, release, letGo := gate(t)
	var charges atomic.Int64
	h := setup(t, func(o *setupOptions) { o.sim.ManualBuyer = true }, withProvider(only("2c2p", func(p psp.Provider) psp.Provider {
		return secondHeld{Provider: p, charges: &charges, running: running, release: release}
	})))
	body := providerCases["2c2p"].body(t, "2c2p", "order1", 1000)
	require.Equal(t, http.StatusCreated, h.charge("k1", body).status)
	second := make(chan answer, 1)
	go func() {
		another := strings.Replace(body, `"subject"`, `"method":"CC","subject"`, 1)
		got, _ := h.send(t.Context(), http.MethodPost, "/v1/charges", another, key("k2"))
		second <- got
	}()
	reached(t, running, second)
	require.Equal(t, http.StatusOK, h.notifyFor("2c2p", "order1", "failed", 1, false)[0].Status)
	letGo()
	got := <-second
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, "pending", got.field(t, "status"))
}

// secondHeld delays the response to the second charge until the test releases it.
type secondHeld struct {
	psp.Provider
	charges          *atomic.Int64
	running, release chan struct{}
}

func (s secondHeld) Charge(ctx context.Context, request psp.ChargeRequest) psp.ChargeResult {
	result := s.Provider.Charge(ctx, request)
	if s.charges.Add(1) == 2 {
		close(s.running)
		<-s.release
	}
	return result
}

// The buyer returns after an hour, and the shop sends a new idempotency key. The shop must get the same charge, which
// is still open.
func TestTradeStaysOpenForALaterKey(t *testing.T) {
	t.Parallel()
	c := providerCases["wechat"]
	h := setup(t, func(o *setupOptions) { o.sim.ManualBuyer = true })
	first := c.waitsForBuyer(t, h, "wechat")
	h.later("-24 hours") // the code is an hour old
	require.Equal(t, first, h.charge("k2", c.body(t, "wechat", "order1", 1000)).field(t, "charge_id"))
	h.reconcile()
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.charges WHERE status = 'pending'"))
	h.later("25 hours")
	h.reconcile()
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.charges WHERE status = 'failed'"))
	require.Equal(t, "closed", h.orderStatus("order1"))
	require.Zero(t, h.sum("SELECT reserved FROM payments.inventory"))
}

// If no checkout time is configured, an order never closes. Its charge still fails when the QR code expires, and the
// order then accepts a new charge.
func TestBuyerHasForEver(t *testing.T) {
	t.Parallel()
	c := providerCases["wechat"]
	h := setup(t, func(o *setupOptions) { o.sim.ManualBuyer = true }, withLimits(shortLease))
	require.Equal(t, http.StatusCreated, h.charge("k1", c.body(t, "wechat", "order1", 1000)).status)
	h.later("1 year")
	h.reconcile()
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.charges WHERE status = 'failed'"))
	require.Equal(t, "pending", h.orderStatus("order1"))
	require.Equal(t, http.StatusCreated, h.charge("k2", c.body(t, "wechat", "order1", 1000)).status)

	short := shortLease
	short.Checkout = time.Minute
	require.ErrorContains(t, short.Validate(), "at least 10m0s", "WeChat Pay closes no order that is younger than five minutes")
}

func (c providerCase) body(t *testing.T, provider, orderID string, amount int) string {
	t.Helper()
	request := map[string]any{
		"order_id": orderID, "provider": provider, "amount": amount, "currency": c.currency, "subject": "Tea",
	}
	for name, value := range c.fields {
		request[name] = value
	}
	body, err := json.Marshal(request)
	require.NoError(t, err)
	return string(body)
}

func (h *harness) armFor(provider, op, fault string) {
	h.t.Helper()
	h.armWith(map[string]any{"provider": provider, "op": op, "fault": fault, "times": 1, "delay_ms": 50})
}

// Every registered provider must have an entry in providerCases.
func TestEveryProviderIsInTheSuite(t *testing.T) {
	t.Parallel()
	keys, err := pspsim.SharedKeys()
	require.NoError(t, err)
	all, err := providers.Configured(keys.Configure("http://"+freeport.Closed(), "http://"+freeport.Closed()), nil)
	require.NoError(t, err)
	for _, provider := range all {
		require.Contains(t, providerCases, provider.Name())
	}
	require.Len(t, providerCases, len(all))
}

func (c providerCase) success(t *testing.T, provider string) {
	h := setup(t)
	got := h.charge("k1", c.body(t, provider, "order1", 1000))
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, c.charged, got.field(t, "status"), got.body)
	again := h.charge("k1", c.body(t, provider, "order1", 1000))
	require.True(t, again.replayed())
	require.Equal(t, got.body, again.body)
	require.Equal(t, 1, h.charges("order1"))
}

func (c providerCase) decline(t *testing.T, provider string) {
	h := setup(t)
	h.armFor(provider, "charge", "decline")
	got := h.charge("k1", c.body(t, provider, "order1", 1000))
	require.Equal(t, http.StatusPaymentRequired, got.status, got.body)
	again := h.charge("k1", c.body(t, provider, "order1", 1000))
	require.True(t, again.replayed())
	require.Equal(t, got.body, again.body)
	require.Zero(t, h.charges("order1"))
	// A new key starts a new attempt, so the provider must not replay the first attempt's decline.
	got = h.charge("k2", c.body(t, provider, "order1", 1000))
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, 1, h.charges("order1"))
}

func (c providerCase) chargeFault(t *testing.T, provider, fault string) {
	h := setup(t)
	h.armFor(provider, "charge", fault)
	got := h.charge("k1", c.body(t, provider, "order1", 1000))
	if fault == "error_before" {
		require.GreaterOrEqual(t, got.status, 500, got.body)
		require.Zero(t, h.charges("order1"))
		got = h.charge("k1", c.body(t, provider, "order1", 1000))
	}
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, 1, h.charges("order1"))
}

func (c providerCase) queryFault(t *testing.T, provider, fault string) {
	h := setup(t)
	h.armFor(provider, "charge", "drop_after")
	h.armFor(provider, "query", fault)
	got := h.charge("k1", c.body(t, provider, "order1", 1000))
	if got.status == http.StatusGatewayTimeout {
		got = h.charge("k1", c.body(t, provider, "order1", 1000))
	}
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, 1, h.charges("order1"))
}

func (c providerCase) refundFault(t *testing.T, provider, fault string) {
	h := setup(t)
	c.paid(t, h, provider, "order1", 1000)
	h.armFor(provider, "refund", fault)
	got := h.post("/v1/refunds", "rk1", refundBody("order1", "", 300))
	for range 3 {
		if got.status < 500 {
			break
		}
		h.timePasses() // a refund that is not found may still be made for a while
		got = h.post("/v1/refunds", "rk1", refundBody("order1", "", 300))
	}
	require.Equal(t, http.StatusCreated, got.status, got.body)
	count, total := h.refunds("order1")
	require.Equal(t, 1, count)
	require.Equal(t, 300, total)
}

func (c providerCase) inDoubt(t *testing.T, provider string) {
	h := setup(t)
	c.leaveInDoubt(t, h, provider)
	var got answer
	for range 4 {
		got = h.charge("k1", c.body(t, provider, "order1", 1000))
		if got.status == http.StatusCreated {
			break
		}
	}
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, 1, h.charges("order1"))
}

// inDoubtNewKey checks that a new key is refused while the first key's charge is in doubt,
// and does not charge again once that charge has succeeded.
func (c providerCase) inDoubtNewKey(t *testing.T, provider string) {
	h := setup(t)
	c.leaveInDoubt(t, h, provider)
	got := h.charge("k2", c.body(t, provider, "order1", 1000))
	require.Equal(t, http.StatusConflict, got.status, got.body)
	require.Equal(t, "charge_in_progress", got.field(t, "code"))
	require.Eventually(t, func() bool {
		h.reconcile()
		return h.keyState("k1") == "completed"
	}, time.Minute, 10*time.Millisecond)
	got = h.charge("k2", c.body(t, provider, "order1", 1000))
	if got.status == http.StatusConflict {
		require.Equal(t, "order_paid", got.field(t, "code"))
	} else {
		require.Equal(t, http.StatusCreated, got.status, got.body)
	}
	require.Equal(t, 1, h.charges("order1"))
}

// leaveInDoubt drops the responses to a charge and to its status queries.
func (c providerCase) leaveInDoubt(t *testing.T, h *harness, provider string) {
	t.Helper()
	h.armFor(provider, "charge", "drop_after")
	for range 3 {
		h.armFor(provider, "query", "drop_after")
	}
	got := h.charge("k1", c.body(t, provider, "order1", 1000))
	require.Equal(t, http.StatusGatewayTimeout, got.status, got.body)
}

// reconciled checks that the reconciler alone resolves a charge in doubt, and that the
// client's later retry gets that result.
func (c providerCase) reconciled(t *testing.T, provider string) {
	h := setup(t)
	c.leaveInDoubt(t, h, provider)
	require.Eventually(t, func() bool {
		h.reconcile()
		return h.keyState("k1") == "completed"
	}, time.Minute, 10*time.Millisecond)
	got := h.charge("k1", c.body(t, provider, "order1", 1000))
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.True(t, got.replayed())
	require.Equal(t, 1, h.charges("order1"))
}

func (c providerCase) refundReconciled(t *testing.T, provider string) {
	h := setup(t)
	c.paid(t, h, provider, "order1", 1000)
	h.armFor(provider, "refund", "drop_after")
	if provider == "2c2p" {
		h.armFor(provider, "query", "delay") // lets the status query before the refund succeed
	}
	for range 3 {
		h.armFor(provider, "query", "drop_after")
	}
	got := h.post("/v1/refunds", "rk1", refundBody("order1", "", 300))
	require.Contains(t, []int{http.StatusGatewayTimeout, http.StatusCreated}, got.status, got.body)
	require.Eventually(t, func() bool {
		h.reconcile()
		return h.keyState("rk1") == "completed" &&
			h.sum("SELECT count(*) FROM payments.refunds WHERE status = 'succeeded'") == 1
	}, time.Minute, 10*time.Millisecond)
	got = h.post("/v1/refunds", "rk1", refundBody("order1", "", 300))
	require.Equal(t, http.StatusCreated, got.status, got.body)
	count, total := h.refunds("order1")
	require.Equal(t, 1, count)
	require.Equal(t, 300, total)
}

// never is a delay, in milliseconds, that outlasts any test. A test ends the delay with simulator.Hurry.
const never = 600_000

// late checks a charge request that takes effect late, after payonce has timed out and a status query has found
// nothing. The provider meanwhile declines a retry. That decline must not fail the charge, because the first request
// can still succeed. The buyer must pay once.
func (c providerCase) late(t *testing.T, provider string) {
	h := setup(t, withLimits(shortLease))
	h.armWith(map[string]any{"provider": provider, "op": "charge", "fault": "delay", "delay_ms": never})
	body := c.body(t, provider, "order1", 1000)
	got := h.charge("k1", body)
	require.GreaterOrEqual(t, got.status, http.StatusInternalServerError, got.body)
	h.armFor(provider, "charge", "decline")
	got = h.charge("k1", body)
	require.GreaterOrEqual(t, got.status, http.StatusInternalServerError, got.body)
	require.Zero(t, h.charges("order1"), "not yet")
	h.simulator.Hurry()
	require.Eventually(t, func() bool {
		got = h.charge("k1", body)
		return got.status < http.StatusInternalServerError
	}, time.Minute, 50*time.Millisecond)
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, 1, h.charges("order1"))
}

// again retries a request that the simulator is delaying: it calls the function do until the status is 201. Normally,
// the simulator applies the delayed request after the retry has succeeded. With Stripe, it applies the delayed request
// before the retry, because Stripe refuses a retry while the original request is running.
func (h *harness) again(provider string, do func() answer) {
	h.t.Helper()
	if provider == "stripe" {
		h.simulator.Hurry()
	}
	require.Eventually(h.t, func() bool { return do().status == http.StatusCreated }, time.Minute, 50*time.Millisecond)
	h.simulator.Hurry()
}

// lateAfterAll checks a charge request that is delayed beyond its in-flight window. By the time it takes effect,
// payonce has released the key and the client has retried. Both requests have the same reference, so the provider
// makes one payment.
func (c providerCase) lateAfterAll(t *testing.T, provider string) {
	h := setup(t, withLimits(shortLease))
	h.armWith(map[string]any{"provider": provider, "op": "charge", "fault": "delay", "delay_ms": never})
	body := c.body(t, provider, "order1", 1000)
	require.GreaterOrEqual(t, h.charge("k1", body).status, http.StatusInternalServerError)
	h.timePasses()
	h.reconcile()
	h.again(provider, func() answer { return h.charge("k1", body) })
	require.Equal(t, 1, h.charges("order1"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.movements"))
}

// neverCame checks a charge request that the provider still does not know at the end of its in-flight window. The
// reconciler then releases the key, so that the client's retry can charge.
func (c providerCase) neverCame(t *testing.T, provider string) {
	h := setup(t, withLimits(shortLease))
	h.armWith(map[string]any{"provider": provider, "op": "charge", "fault": "delay", "delay_ms": never})
	body := c.body(t, provider, "order1", 1000)
	require.GreaterOrEqual(t, h.charge("k1", body).status, http.StatusInternalServerError)
	h.reconcile()
	require.Equal(t, "in_doubt", h.keyState("k1"))
	h.timePasses()
	h.reconcile()
	require.Empty(t, h.keyState("k1"))
	if provider == "stripe" { // Stripe refuses the key while the first request is running
		h.simulator.Hurry()
	}
	require.Eventually(t, func() bool { return h.charge("k1", body).status == http.StatusCreated }, time.Minute, 50*time.Millisecond)
	require.Equal(t, 1, h.charges("order1"))
}

// refundLate checks a refund request that is delayed beyond its in-flight window. payonce releases the key, and the
// client retries. The retry uses the same reference as the delayed request, so the provider makes one refund.
func (c providerCase) refundLate(t *testing.T, provider string) {
	h := setup(t, withLimits(shortLease))
	c.paid(t, h, provider, "order1", 1000)
	h.armWith(map[string]any{"provider": provider, "op": "refund", "fault": "delay", "delay_ms": never})
	body := refundBody("order1", "", 300)
	got := h.post("/v1/refunds", "rk1", body)
	require.Equal(t, http.StatusGatewayTimeout, got.status, got.body)
	h.timePasses()
	h.stopResends()
	h.reconcile()
	require.Empty(t, h.keyState("rk1"))
	h.again(provider, func() answer { return h.post("/v1/refunds", "rk1", body) })
	count, total := h.refunds("order1")
	require.Equal(t, 1, count)
	require.Equal(t, 300, total)
}

// refundLateRejected checks that a declined retry does not fail a refund whose first
// request may still be accepted.
func (c providerCase) refundLateRejected(t *testing.T, provider string) {
	h := setup(t, withLimits(shortLease))
	c.paid(t, h, provider, "order1", 1000)
	h.armWith(map[string]any{"provider": provider, "op": "refund", "fault": "delay", "delay_ms": never})
	body := refundBody("order1", "", 300)
	require.Equal(t, http.StatusGatewayTimeout, h.post("/v1/refunds", "rk1", body).status)
	h.armFor(provider, "refund", "decline")
	require.Equal(t, http.StatusGatewayTimeout, h.post("/v1/refunds", "rk1", body).status)
	h.simulator.Hurry()
	require.Eventually(t, func() bool {
		return h.post("/v1/refunds", "rk1", body).status == http.StatusCreated
	}, time.Minute, 50*time.Millisecond)
	count, total := h.refunds("order1")
	require.Equal(t, 1, count)
	require.Equal(t, 300, total)
}

// anotherTab charges an order again with a second key, before payonce knows that the first charge was paid. The second
// request may succeed or get 409. Either way the buyer pays once, and no case opens.
func (c providerCase) anotherTab(t *testing.T, provider string) {
	h := setup(t)
	body := c.body(t, provider, "order1", 1000)
	require.Equal(t, http.StatusCreated, h.charge("k1", body).status)
	other := h.charge("k2", body)
	require.Contains(t, []int{http.StatusCreated, http.StatusConflict}, other.status, other.body)
	c.notified(t, h, provider, "order1", "paid", 1, false)
	h.reconcile()
	require.Equal(t, "paid", h.orderStatus("order1"))
	require.Equal(t, 1, h.charges("order1"))
	require.Zero(t, h.sum("SELECT count(*) FROM payments.cases"))
	require.Zero(t, h.sum("SELECT count(*) FROM payments.charges WHERE status <> 'succeeded'"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"))
}

// anotherTabLater starts a charge under key k1, and then repeats the request under k2 and k3. k2 is unused, and k3 was
// claimed by a server that then died. Both repeats must return the original charge, so that the buyer cannot pay twice.
func (c providerCase) anotherTabLater(t *testing.T, provider string) {
	h := setup(t, func(o *setupOptions) { o.sim.ManualBuyer = true })
	body := c.body(t, provider, "order1", 1000)
	first := h.charge("k1", body)
	require.Equal(t, "pending", first.field(t, "status"), first.body)
	h.later("10 minutes")
	require.Equal(t, first.field(t, "charge_id"), h.charge("k2", body).field(t, "charge_id"), "the buyer could pay both")
	h.exec(`SELECT guard.claim('merchant', 'k3', 'POST /v1/charges', sha256($1))`, []byte(body))
	require.NotEmpty(t, h.keyState("k3"))
	h.holderDies()
	require.Equal(t, first.field(t, "charge_id"), h.charge("k3", body).field(t, "charge_id"), "its first holder died")

	h.buyer(provider, "order1", "pay")
	h.reconcile()
	require.Equal(t, "paid", h.orderStatus("order1"))
	require.Equal(t, 1, h.charges("order1"))
	require.Zero(t, h.sum("SELECT count(*) FROM payments.cases"))
	require.Zero(t, h.sum("SELECT count(*) FROM payments.charges WHERE status <> 'succeeded'"))
}

// buyer makes the simulated buyer pay or cancel an unpaid charge.
func (h *harness) buyer(provider, orderID, action string) {
	h.t.Helper()
	h.tellSim("/buyer", map[string]any{"provider": provider, "out_trade_no": orderID, "action": action}, &struct{}{})
}

// waitsForBuyer creates an order for one unit of tea, whose charge has been waiting for
// its buyer for just over a day.
func (c providerCase) waitsForBuyer(t *testing.T, h *harness, provider string) (chargeID string) {
	t.Helper()
	h.stock("tea", 1)
	order, err := json.Marshal(map[string]any{
		"order_id": "order1", "amount": 1000, "currency": c.currency, "items": []map[string]any{{"sku": "tea", "quantity": 1}},
	})
	require.NoError(t, err)
	require.Equal(t, http.StatusCreated, h.post("/v1/orders", "o1", string(order)).status)
	got := h.charge("k1", c.body(t, provider, "order1", 1000))
	require.Equal(t, "pending", got.field(t, "status"), got.body)
	h.reconcile()
	require.Equal(t, 1, h.sum("SELECT reserved FROM payments.inventory"), "the buyer has a day")
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.charges WHERE due_at <= created_at + interval '24 hours'"))
	h.later("25 hours")
	return got.field(t, "charge_id").(string)
}

// abandoned checks an order that the buyer never pays. The charge is closed at the
// provider. Until the provider confirms that, the stock stays reserved and the close is
// retried.
func (c providerCase) abandoned(t *testing.T, provider string) {
	for _, fault := range []string{"error_before", "drop_after"} {
		h := setup(t, func(o *setupOptions) { o.sim.ManualBuyer = true })
		chargeID := c.waitsForBuyer(t, h, provider)
		for _, op := range []string{"close", "query"} {
			h.armFor(provider, op, fault)
		}
		h.reconcile()
		require.Equal(t, "pending", h.get("/v1/charges/"+chargeID).field(t, "status"))
		require.Equal(t, 1, h.sum("SELECT reserved FROM payments.inventory"))
		require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.charges WHERE due_at < now() + interval '1 hour'"))

		require.Eventually(t, func() bool {
			h.reconcile()
			return h.get("/v1/charges/"+chargeID).field(t, "status") == "failed"
		}, time.Minute, 10*time.Millisecond)
		require.Equal(t, "closed", h.get("/v1/charges/"+chargeID).field(t, "failure_code"))
		require.Equal(t, "closed", h.orderStatus("order1"))
		require.Zero(t, h.sum("SELECT reserved FROM payments.inventory"))
		require.Equal(t, 1, h.sum("SELECT on_hand FROM payments.inventory"))
		require.Equal(t, 2, h.sum("SELECT count(*) FROM payments.journal WHERE event IN ('charge_failed', 'order_closed')"))
		require.Zero(t, h.sum("SELECT count(*) FROM payments.charges WHERE due_at IS NOT NULL"))
		require.Equal(t, "order_closed", h.charge("k2", c.body(t, provider, "order1", 1000)).field(t, "code"))
		require.Zero(t, h.charges("order1"))
	}
}

// paidAtTheLastMoment is a provider whose buyer pays just before payonce closes the charge.
type paidAtTheLastMoment struct {
	psp.Provider
	pay func()
}

func (p paidAtTheLastMoment) Close(ctx context.Context, trade psp.Trade) psp.CloseResult {
	p.pay()
	return p.Provider.Close(ctx, trade)
}

func (c providerCase) paidWhileClosing(t *testing.T, provider string) {
	var h *harness
	h = setup(t, func(o *setupOptions) { o.sim.ManualBuyer = true }, withProvider(only(provider, func(p psp.Provider) psp.Provider {
		return paidAtTheLastMoment{p, func() { h.buyer(provider, "order1", "pay") }}
	})))
	chargeID := c.waitsForBuyer(t, h, provider)
	h.reconcile()
	require.Equal(t, "succeeded", h.get("/v1/charges/"+chargeID).field(t, "status"))
	require.Equal(t, "paid", h.orderStatus("order1"))
	require.Equal(t, 1, h.charges("order1"))
	require.Zero(t, h.sum("SELECT on_hand + reserved FROM payments.inventory"))
	require.Zero(t, h.sum("SELECT count(*) FROM payments.cases"))
}

// paidElsewhere checks a buyer who opens a charge at this provider and pays at another.
// The open charge is closed at its next status query, so that it cannot be paid too.
func (c providerCase) paidElsewhere(t *testing.T, provider string) {
	h := setup(t, func(o *setupOptions) { o.sim.ManualBuyer = true })
	payer, waits, pays := "stripe", c.body(t, provider, "order1", 1000),
		strings.Replace(stripeCharge("order1", "pm_card_visa"), "CNY", c.currency, 1)
	if provider == "stripe" {
		payer, waits, pays = "alipay", stripeCharge("order1", "pm_card_authenticationRequired"), chargeBody("order1", 1000)
	}
	first := h.charge("k1", waits)
	require.Equal(t, "pending", first.field(t, "status"), first.body)
	require.Equal(t, "pending", h.charge("k2", pays).field(t, "status"))
	h.buyer(payer, "order1", "pay")
	h.notifyFor(payer, "order1", "paid", 1, false)
	require.Equal(t, "paid", h.orderStatus("order1"))
	h.later("3 hours") // 2C2P's page and Alipay's code have ended by themselves
	h.reconcile()
	require.Contains(t, []any{"closed", "replaced"}, h.get(first.header.Get("Location")).field(t, "failure_code"))
	require.Equal(t, "paid", h.orderStatus("order1"))
}

// lostNotification checks a payment whose webhook never arrives.
func (c providerCase) lostNotification(t *testing.T, provider string) {
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", c.body(t, provider, "order1", 1000)).status)
	h.reconcile()
	require.Equal(t, "paid", h.orderStatus("order1"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'order_confirmation'"))
	require.Zero(t, h.sum("SELECT count(*) FROM payments.charges WHERE due_at IS NOT NULL"))
}

func (c providerCase) refunds(t *testing.T, provider string) {
	h := setup(t)
	c.paid(t, h, provider, "order1", 1000)
	for i, key := range []string{"rk1", "rk2", "rk2"} {
		got := h.post("/v1/refunds", key, refundBody("order1", "", 300))
		require.Equal(t, http.StatusCreated, got.status, got.body)
		require.Equal(t, i == 2, got.replayed())
		h.endRefundInterval()
	}
	got := h.post("/v1/refunds", "rk3", refundBody("order1", "", 401))
	require.Equal(t, "refund_exceeds_capture", got.field(t, "code"))
	count, total := h.refunds("order1")
	require.Equal(t, 2, count)
	require.Equal(t, 600, total)
	h.armFor(provider, "refund", "decline")
	got = h.post("/v1/refunds", "rk4", refundBody("order1", "", 100))
	require.Equal(t, http.StatusPaymentRequired, got.status, got.body)
}

// paid creates an order that a webhook has marked as paid.
func (c providerCase) paid(t *testing.T, h *harness, provider, orderID string, amount int) {
	t.Helper()
	got := h.charge("pay-"+orderID, c.body(t, provider, orderID, amount))
	require.Equal(t, http.StatusCreated, got.status, got.body)
	c.notified(t, h, provider, orderID, "paid", 1, false)
	require.Equal(t, "paid", h.orderStatus(orderID))
}

// notified sends a webhook several times. Every delivery must be acknowledged.
func (c providerCase) notified(t *testing.T, h *harness, provider, orderID, event string, times int, parallel bool) {
	t.Helper()
	for _, told := range h.notifyFor(provider, orderID, event, times, parallel) {
		require.Equal(t, http.StatusOK, told.Status, "%s: %+v", event, told)
		if c.acknowledged.Status != 0 {
			require.Equal(t, c.acknowledged, told)
		}
	}
}

// notificationThatFails makes the database fail while a webhook reports a payment that payonce does not know yet. The
// webhook must get 503 and store nothing, so that it takes effect when the provider sends it again.
func (c providerCase) notificationThatFails(t *testing.T, provider string) {
	h := setup(t)
	c.leaveInDoubt(t, h, provider)
	_, err := h.owner.Exec(t.Context(), "ALTER TABLE payments.outbox RENAME TO gone")
	require.NoError(t, err)
	told := h.notifyFor(provider, "order1", "paid", 1, false)[0]
	require.Equal(t, http.StatusServiceUnavailable, told.Status)
	require.Zero(t, h.sum("SELECT count(*) FROM guard.idempotency_keys WHERE starts_with(request_path, 'POST /webhooks/')"))
	_, err = h.owner.Exec(t.Context(), "ALTER TABLE payments.gone RENAME TO outbox")
	require.NoError(t, err)
	c.notified(t, h, provider, "order1", "paid", 1, false)
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"))
}

// story pays an order and then sends each of the given webhooks twice. No webhook may move the order back to an
// earlier status, and each refund must count once.
func (c providerCase) story(t *testing.T, provider, end string, events []string) {
	h := setup(t)
	c.paid(t, h, provider, "order1", 1000)
	for _, event := range events {
		c.notified(t, h, provider, "order1", event, 2, false)
	}
	require.Equal(t, end, h.orderStatus("order1"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.journal WHERE event = 'charge_succeeded'"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'order_confirmation'"))
	refunded := map[string]int{"partially_refunded": 500, "refunded": 1000}[end]
	require.Equal(t, refunded, h.sum("SELECT coalesce(sum(amount), 0) FROM payments.refunds WHERE status = 'succeeded'"))
}

// forged checks that forged webhooks are refused and write nothing.
func (c providerCase) forged(t *testing.T, provider string) {
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", c.body(t, provider, "order1", 1000)).status)
	keys, effects := h.countKeys(), h.sum("SELECT count(*) FROM payments.outbox")
	for _, body := range []string{"", "%zz", "{}", "null", `{"out_trade_no":"order1"}`, "out_trade_no=order1&trade_status=TRADE_SUCCESS"} {
		got, err := h.send(t.Context(), http.MethodPost, "/webhooks/"+provider, body, nil)
		require.NoError(t, err)
		require.Equal(t, http.StatusBadRequest, got.status, body)
		require.Equal(t, "notification_invalid", got.field(t, "code"))
	}
	require.Equal(t, keys, h.countKeys())
	require.Equal(t, effects, h.sum("SELECT count(*) FROM payments.outbox"))
}

func (c providerCase) notifications(t *testing.T, provider string) {
	for _, parallel := range []bool{false, true} {
		h := setup(t)
		h.stock("tea", 10)
		body, err := json.Marshal(map[string]any{
			"order_id": "order1", "amount": 1000, "currency": c.currency, "items": []map[string]any{{"sku": "tea", "quantity": 1}},
		})
		require.NoError(t, err)
		require.Equal(t, http.StatusCreated, h.post("/v1/orders", "ok1", string(body)).status)
		require.Equal(t, http.StatusCreated, h.charge("k1", c.body(t, provider, "order1", 1000)).status)
		c.notified(t, h, provider, "order1", "paid", 25, parallel)
		require.Equal(t, "paid", h.orderStatus("order1"))
		require.Equal(t, 9, h.sum("SELECT on_hand FROM payments.inventory"))
		require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.journal WHERE event = 'charge_succeeded'"))
		require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"))
	}
}

// wrongKeys connects the API to a simulator with other keys. The charge must fail with a
// clear error and move no money.
func (c providerCase) wrongKeys(t *testing.T, provider string) {
	h := setup(t, withSimulatorKeys(pspsim.NewKeys))
	got := h.charge("k1", c.body(t, provider, "order1", 1000))
	require.GreaterOrEqual(t, got.status, 500, got.body)
	require.Zero(t, h.charges("order1"))
}
