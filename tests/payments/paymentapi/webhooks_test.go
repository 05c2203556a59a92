package paymentapi_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

func orderBody(orderID string, amount int, sku string, quantity int) string {
	return fmt.Sprintf(`{"order_id":%q,"amount":%d,"currency":"CNY","items":[{"sku":%q,"quantity":%d}]}`, orderID, amount, sku, quantity)
}

func TestCreateOrderThenReplay(t *testing.T) {
	t.Parallel()
	h := setup(t)
	first := h.post("/v1/orders", "ok1", orderBody("order-1", 1000, "tea", 2))
	require.Equal(t, http.StatusCreated, first.status, first.body)
	again := h.post("/v1/orders", "ok1", orderBody("order-1", 1000, "tea", 2))
	require.True(t, again.replayed())
	require.Equal(t, first.body, again.body)
	taken := h.post("/v1/orders", "ok2", orderBody("order-1", 1000, "tea", 2))
	require.Equal(t, "order_taken", taken.field(t, "code"))

	made := h.post("/v1/orders", "ok3", `{"amount":1000,"currency":"CNY"}`)
	require.Equal(t, http.StatusCreated, made.status, made.body)
	require.Regexp(t, `^[0-9A-Za-z]{6,32}$`, made.field(t, "order_id"))
	require.Equal(t, made.body, h.post("/v1/orders", "ok3", `{"amount":1000,"currency":"CNY"}`).body)
	require.Equal(t, "pending", h.orderStatus(made.field(t, "order_id").(string)))
	require.Equal(t, 2, h.sum("SELECT count(*) FROM payments.orders"))
	for _, items := range []string{`5`, `[{"sku":"","quantity":1}]`, `[{"sku":"a","quantity":0}]`, `[{"sku":"a","quantity":1,"x":1}]`,
		`[{"sku":"a","quantity":1,"quantity":2}]`, `[{"sku":"a","quantity":1,"Quantity":2}]`, `[null]`} {
		got := h.post("/v1/orders", "ok4", `{"amount":1,"currency":"CNY","items":`+items+`}`)
		require.Equal(t, http.StatusBadRequest, got.status, items)
		require.Equal(t, "items", got.field(t, "field"), items)
	}
}

// An order ID may contain any printable character, and the order can be read at the URL in
// Location.
func TestOrderIDsInPaths(t *testing.T) {
	t.Parallel()
	h := setup(t)
	for _, orderID := range []string{"INV/2026/7", "a b?c=d#e", "100%", "%2F", "a+b;c"} {
		created := h.post("/v1/orders", "k-"+orderID, fmt.Sprintf(`{"order_id":%q,"amount":1000,"currency":"USD"}`, orderID))
		require.Equal(t, http.StatusCreated, created.status, created.body)
		found := h.get(created.header.Get("Location"))
		require.Equal(t, http.StatusOK, found.status, "%s: %s", created.header.Get("Location"), found.body)
		require.Equal(t, orderID, found.field(t, "order_id"))
	}
}

func TestPaidNotificationMovesEverythingOnce(t *testing.T) {
	t.Parallel()
	for _, parallel := range []bool{false, true} {
		t.Run(fmt.Sprintf("parallel %v", parallel), func(t *testing.T) {
			t.Parallel()
			h := setup(t)
			h.stock("tea", 10)
			require.Equal(t, http.StatusCreated, h.post("/v1/orders", "ok1", orderBody("order-1", 1000, "tea", 3)).status)
			require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
			require.Equal(t, 3, h.sum("SELECT reserved FROM payments.inventory"))
			for _, told := range h.notify("order-1", "paid", 25, parallel) {
				require.True(t, told.accepted(), "%+v", told)
				require.Equal(t, "text/plain", told.ContentType)
			}
			require.Equal(t, "paid", h.orderStatus("order-1"))
			require.Equal(t, 7, h.sum("SELECT on_hand FROM payments.inventory"))
			require.Equal(t, 0, h.sum("SELECT reserved FROM payments.inventory"))
			require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.journal WHERE event = 'charge_succeeded'"))
			require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"))
			require.Equal(t, 1, h.sum("SELECT count(*) FROM guard.idempotency_keys WHERE starts_with(request_path, 'POST /webhooks/')"))
		})
	}
}

func TestFF25_SameWebhookTwiceAtOnce(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
	for _, told := range h.notify("order-1", "paid", 2, true) {
		require.True(t, told.accepted())
	}
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"))
}

func TestFF10_WebhookBeforeTheChargeFinishes(t *testing.T) {
	t.Parallel()
	running, release, letGo := gate(t)
	h := setup(t, withProvider(func(p psp.Provider) psp.Provider { return &heldAfter{Provider: p, done: running, release: release} }))
	first := make(chan answer, 1)
	go func() {
		got, _ := h.send(t.Context(), http.MethodPost, "/v1/charges", chargeBody("order-1", 1000), key("k1"))
		first <- got
	}()
	reached(t, running, first)
	h.notifyOnce("order-1", "paid")
	require.Equal(t, "paid", h.orderStatus("order-1"))
	letGo()
	got := <-first
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, "succeeded", got.field(t, "status"), "the notification knew better than the create call")
	require.Equal(t, "paid", h.orderStatus("order-1"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"))
	require.Equal(t, got.body, h.charge("k1", chargeBody("order-1", 1000)).body)
}

// heldAfter is a provider whose response is held back after the money has moved.
type heldAfter struct {
	psp.Provider
	done, release chan struct{}
	once          sync.Once
}

func (p *heldAfter) Charge(ctx context.Context, request psp.ChargeRequest) psp.ChargeResult {
	result := p.Provider.Charge(ctx, request)
	p.once.Do(func() { close(p.done) })
	<-p.release
	return result
}

// Only the response to our own request has the buyer's payment link and the transaction ID. A
// "waiting" webhook that arrives before that response must not cause them to be lost.
func TestFF10_PendingWebhookBeforeTheChargeFinishes(t *testing.T) {
	t.Parallel()
	var h *harness
	h = setup(t, func(o *setupOptions) { o.sim.ManualBuyer = true }, withProvider(func(p psp.Provider) psp.Provider {
		return earlyWaiting{p, func(n psp.Notification) { h.told(p.Name(), n) }}
	}))
	for name, next := range map[string]string{"2c2p": "payment_url", "wechat": "code_url"} {
		got := h.charge("k-"+name, providerCases[name].body(t, name, name+"order", 1000))
		require.Contains(t, got.field(t, "next_action"), next, got.body)
		found := h.get(got.header.Get("Location"))
		require.Equal(t, got.field(t, "next_action"), found.field(t, "next_action"))
	}
	got := h.charge("k-stripe", stripeCharge("order-1", "pm_card_authenticationRequired"))
	require.NotEmpty(t, got.field(t, "trade_no"), got.body)
	require.Equal(t, got.field(t, "trade_no"), h.get(got.header.Get("Location")).field(t, "trade_no"))
}

// earlyWaiting is a provider whose "waiting" webhook arrives before its response.
type earlyWaiting struct {
	psp.Provider
	tell func(psp.Notification)
}

func (e earlyWaiting) Charge(ctx context.Context, r psp.ChargeRequest) psp.ChargeResult {
	result := e.Provider.Charge(ctx, r)
	e.tell(psp.Notification{Event: psp.EventWaiting, Key: "webhook:" + r.Number, Number: r.Number, Money: r.Money})
	return result
}

// The charge request fails, and the status query finds nothing, but the payment's webhook
// arrives at that moment. The client must not be told that no money moved.
func TestFF10_WebhookBeforeTheKeyIsReleased(t *testing.T) {
	t.Parallel()
	var h *harness
	h = setup(t, withProvider(only("alipay", func(p psp.Provider) psp.Provider {
		return paidWhileAsked{p, func() { h.notifyOnce("order-1", "paid") }}
	})))
	h.arm("charge", "error_after", 1)
	got := h.charge("k1", chargeBody("order-1", 1000))
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, "succeeded", got.field(t, "status"))
	require.Equal(t, 1, h.charges("order-1"))
}

// paidWhileAsked is a provider whose payment webhook arrives before its "not found" response
// to a status query.
type paidWhileAsked struct {
	psp.Provider
	tell func()
}

func (p paidWhileAsked) Query(context.Context, psp.Trade) psp.ChargeResult {
	p.tell()
	return psp.Response{Verdict: psp.NotFound}.ForCharge()
}

func TestFF10_WebhookForAChargeThatNeverFinishes(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.arm("charge", "drop_after", 1)
	h.arm("query", "drop_after", 1)
	require.Equal(t, http.StatusGatewayTimeout, h.charge("k1", chargeBody("order-1", 1000)).status)
	h.notifyOnce("order-1", "paid")
	require.Equal(t, "paid", h.orderStatus("order-1"))
	var before, after map[string]int
	h.readSim("/requests", &before)
	got := h.charge("k1", chargeBody("order-1", 1000))
	require.Equal(t, http.StatusCreated, got.status, got.body)
	require.Equal(t, "succeeded", got.field(t, "status"))
	h.readSim("/requests", &after)
	require.Equal(t, before, after, "what the notification told need not be asked again")
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"))
}

func TestFF21_WebhookThatFailsIsNotAcknowledged(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
	// Make the database fail once while it applies the webhook.
	_, err := h.owner.Exec(t.Context(), "ALTER TABLE payments.outbox RENAME TO gone")
	require.NoError(t, err)
	told := h.notify("order-1", "paid", 1, false)[0]
	require.Equal(t, http.StatusServiceUnavailable, told.Status)
	require.NotContains(t, told.Body, "success")
	require.Equal(t, 0, h.sum("SELECT count(*) FROM guard.idempotency_keys WHERE starts_with(request_path, 'POST /webhooks/')"), "the failure left no trace")
	require.Equal(t, "processing", h.orderStatus("order-1"))
	_, err = h.owner.Exec(t.Context(), "ALTER TABLE payments.gone RENAME TO outbox")
	require.NoError(t, err)
	h.notifyOnce("order-1", "paid")
	require.Equal(t, "paid", h.orderStatus("order-1"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"))
}

func TestFF23_LaterEventsMoveNothingBackward(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
	h.notifyOnce("order-1", "paid")
	for _, event := range []string{"waiting", "closed", "paid"} {
		h.notifyOnce("order-1", event)
		require.Equal(t, "paid", h.orderStatus("order-1"), event)
	}
	// The webhook is not applied twice, even after its de-duplication key was purged.
	_, err := h.owner.Exec(t.Context(), "DELETE FROM guard.idempotency_keys WHERE starts_with(request_path, 'POST /webhooks/')")
	require.NoError(t, err)
	h.notifyOnce("order-1", "paid")
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.journal WHERE event = 'charge_succeeded'"))
}

func TestFF24_PartialRefundThenFinished(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
	for _, event := range []string{"paid", "refund_partial", "finished", "refund_partial"} {
		h.notifyOnce("order-1", event)
	}
	require.Equal(t, "partially_refunded", h.orderStatus("order-1"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.refunds"))
	require.Equal(t, 500, h.sum("SELECT amount FROM payments.refunds"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.journal WHERE event = 'charge_succeeded'"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'order_confirmation'"))
}

// The ID of a refund that was made outside payonce is unique only within its payment.
func TestExternalRefundsMayShareAnID(t *testing.T) {
	t.Parallel()
	h := setup(t)
	for _, orderID := range []string{"order-1", "order-2"} {
		require.Equal(t, http.StatusCreated, h.charge("k-"+orderID, chargeBody(orderID, 1000)).status)
		h.notifyOnce(orderID, "paid")
		for range 2 {
			h.told("alipay", psp.Notification{
				Event: psp.EventRefundPartial, Key: "webhook:alipay:" + orderID + ":refund:1", Number: orderID, Money: fen(1000),
				RefundID: "1", RefundedTotal: fen(300),
			})
			// Repeat the webhook after its de-duplication key was purged.
			h.exec("DELETE FROM guard.idempotency_keys WHERE starts_with(request_path, 'POST /webhooks/')")
		}
		require.Equal(t, "partially_refunded", h.orderStatus(orderID))
		require.Equal(t, 300, h.sum("SELECT sum(amount) FROM payments.refunds WHERE order_id = $1", orderID))
		again := h.post("/v1/refunds", "r-"+orderID, refundBody(orderID, "1", 300))
		require.Equal(t, http.StatusConflict, again.status, "the number is used up: %s", again.body)
	}
}

// If a webhook has no refund ID, payonce identifies the refund by the webhook's de-duplication key. With a long order
// ID, that key exceeds the maximum length of a refund ID. The refund must still be stored.
func TestRefundWithoutAnIDOfALongOrderID(t *testing.T) {
	t.Parallel()
	h := setup(t)
	orderID := strings.Repeat("o", 64)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody(orderID, 1000)).status)
	h.notifyOnce(orderID, "paid")
	for _, total := range []int64{300, 300, 500} {
		h.told("alipay", psp.Notification{
			Event: psp.EventRefundPartial, Key: fmt.Sprintf("webhook:alipay:%s:refunded:%d", orderID, total), Number: orderID,
			Money: fen(1000), RefundedTotal: fen(total),
		})
	}
	require.Equal(t, "partially_refunded", h.orderStatus(orderID))
	require.Equal(t, 2, h.sum("SELECT count(*) FROM payments.refunds"))
	require.Equal(t, 500, h.sum("SELECT sum(amount) FROM payments.refunds"))
}

// Fault pattern FF-27, tested with the providers' own protocols: the buyer pays with both Alipay and WeChat Pay. The
// second payment is acknowledged and stored, and opens a case.
func TestFF27_AlipayAndWeChatBothPay(t *testing.T) {
	t.Parallel()
	h := setup(t, withProvider(only("alipay", func(p psp.Provider) psp.Provider { return unclosable{p} })))
	for _, name := range []string{"alipay", "wechat"} {
		got := h.charge("k-"+name, providerCases[name].body(t, name, "order-1", 1000))
		require.Equal(t, http.StatusCreated, got.status, got.body)
	}
	require.Equal(t, 2, h.charges("order-1"))
	for range 2 {
		for _, name := range []string{"alipay", "wechat"} {
			providerCases[name].notified(t, h, name, "order-1", "paid", 2, true)
		}
	}
	require.Equal(t, "paid", h.orderStatus("order-1"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'order_confirmation'"))
	require.Equal(t, 2, h.sum("SELECT count(*) FROM payments.charges WHERE status = 'succeeded'"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'second_payment' AND resolved_at IS NULL"))
}

// unclosable is a provider whose Close leaves the trade open.
type unclosable struct{ psp.Provider }

func (unclosable) Close(context.Context, psp.Trade) psp.CloseResult {
	return psp.Response{Verdict: psp.Pending}.ForClose()
}

// paidTwice prepares an order for a double payment. It creates two Stripe PaymentIntents: the first is not paid yet,
// and the second pays the order. It returns the ID of the first, which a test can then report as paid too.
func paidTwice(t *testing.T) (h *harness, unheardOf string) {
	t.Helper()
	h = setup(t)
	first := h.charge("k1", stripeCharge("order-1", "pm_card_authenticationRequired"))
	// Mark the first charge as declined, so that the order accepts a second charge.
	h.exec("UPDATE payments.movements SET status = 'failed', failure_kind = 'refused', due_at = NULL")
	require.Equal(t, "succeeded", h.charge("k2", stripeCharge("order-1", "pm_card_visa")).field(t, "status"))
	return h, first.field(t, "trade_no").(string)
}

func TestFF27_SecondPaymentAtOneProvider(t *testing.T) {
	t.Parallel()
	h, second := paidTwice(t)
	h.told("stripe", psp.Notification{
		Event: psp.EventPaid, Key: "webhook:stripe:evt_1", Mark: psp.Mark{OrderID: "order-1"}, TradeNo: second, Money: fen(1000),
	})
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'second_payment' AND detail ->> 'trade_no' = $1", second))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'order_confirmation'"))
}

// An order is paid twice, and the second payment is refunded. The order must stay paid, even if payonce first learns
// of that payment from the refund's webhook. The second_payment case is resolved once that payment is fully refunded.
//
// "totals" imitates Alipay, whose webhooks report the refunded total. "parts" imitates WeChat Pay and Stripe, whose
// webhooks report single refunds. One refund is reported twice, as Stripe does.
func TestRefundOfASecondPaymentLeavesTheOrderPaid(t *testing.T) {
	t.Parallel()
	type step struct {
		event       psp.Event
		number      string
		part, total int64
		open        int
	}
	for name, steps := range map[string][]step{
		"totals": {{psp.EventRefundPartial, "", 0, 400, 1}, {psp.EventRefundFailed, "", 0, 0, 1}, {psp.EventRefundFull, "", 0, 1000, 0}},
		"parts": {
			{psp.EventRefundPartial, "1", 400, 0, 1}, {psp.EventRefundFailed, "2", 600, 0, 1}, {psp.EventRefundPartial, "3", 500, 0, 1},
			{psp.EventRefundPartial, "3", 500, 0, 1}, {psp.EventRefundPartial, "4", 100, 0, 0},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h, second := paidTwice(t)
			for i, step := range steps {
				h.told("stripe", psp.Notification{
					Event: step.event, Key: fmt.Sprintf("webhook:stripe:evt_%d", i), Mark: psp.Mark{OrderID: "order-1"}, TradeNo: second, Money: fen(1000),
					RefundID: step.number, Refunded: fen(step.part), RefundedTotal: fen(step.total),
				})
				require.Equal(t, "paid", h.orderStatus("order-1"))
				require.Equal(t, step.open, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'second_payment' AND resolved_at IS NULL"))
			}
			require.Zero(t, h.sum("SELECT refunded FROM payments.orders"), "it is none of what the order bought")
			require.Zero(t, h.sum("SELECT count(*) FROM payments.cases WHERE resolved_at IS NULL"), "nobody is advised to refund the order")
		})
	}
}

// One 2C2P payment page is paid twice, so two payments belong to one charge. The second must be stored as a separate
// charge, and open a case.
func TestFF27_OnePagePaidTwice(t *testing.T) {
	t.Parallel()
	h := setup(t)
	charged := h.charge("k1", providerCases["2c2p"].body(t, "2c2p", "order1", 1000))
	require.Equal(t, http.StatusCreated, charged.status)
	tell := func(event psp.Event, tradeNo string) {
		h.told("2c2p", psp.Notification{
			Event: event, Key: "webhook:2c2p:order1:" + tradeNo + string(event), Number: "order1", TradeNo: tradeNo,
			Money: money.Money{Amount: 1000, Currency: "SGD"}, Mark: psp.Mark{ChargeID: charged.field(t, "charge_id").(string)},
		})
	}
	tell(psp.EventPaid, "t1")
	tell(psp.EventClosed, "t2")
	require.Zero(t, h.sum("SELECT count(*) FROM payments.cases"), "another try that came to nothing is no payment")
	tell(psp.EventPaid, "t3")
	tell(psp.EventFinished, "t3")
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'second_payment' AND detail ->> 'trade_no' = 't3'"))
	require.Equal(t, "paid", h.orderStatus("order1"))
	require.Empty(t, h.reconcile(), "nothing is left to ask")
	require.Equal(t, 2, h.sum("SELECT count(*) FROM payments.charges WHERE status = 'succeeded'"))
}

func TestFF26_AcknowledgementBytes(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
	told := h.notify("order-1", "paid", 1, false)[0]
	require.Equal(t, acknowledgement{Status: 200, ContentType: "text/plain", Body: "success"}, told)
}

func TestForgedAndForeignWebhooks(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
	keys := h.countKeys()
	for name, body := range map[string]string{
		"empty": "", "no form": "%zz", "no signature": "out_trade_no=order-1&trade_status=TRADE_SUCCESS&total_amount=10.00",
	} {
		got, err := h.send(t.Context(), http.MethodPost, "/webhooks/alipay", body, nil)
		require.NoError(t, err)
		require.Equal(t, http.StatusBadRequest, got.status, name)
		require.Equal(t, "notification_invalid", got.field(t, "code"))
	}
	got, err := h.send(t.Context(), http.MethodPost, "/webhooks/alipay", strings.Repeat("x", 300<<10), nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusRequestEntityTooLarge, got.status)
	got, err = h.send(t.Context(), http.MethodPost, "/webhooks/cash", "", nil)
	require.NoError(t, err)
	require.Equal(t, http.StatusNotFound, got.status)
	require.Equal(t, keys, h.countKeys(), "nothing was written")
	require.Equal(t, "processing", h.orderStatus("order-1"))
}

func TestWebhookWithAnotherAmountOpensACase(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("order-1", 1000)).status)
	h.exec("UPDATE payments.orders SET amount = 999")
	h.exec("UPDATE payments.movements SET amount = 999")
	h.notifyOnce("order-1", "paid")
	require.Equal(t, "pending", h.orderStatus("order-1"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'amount_mismatch'"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox"), "that a case was opened")
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'case_opened'"))
}

// Another program of the same merchant, such as a test shop, has already taken a payment under the order's reference.
// Only that program got the webhook, so payonce finds the payment by a status query. That payment must not pay the
// order.
func TestStatusQueryFindsAnotherAmount(t *testing.T) {
	t.Parallel()
	h := setup(t)
	atProvider := providerCases["2c2p"]
	_, err := h.simulator.Pay(pspsim.Payment{Provider: "2c2p", OutTradeNo: "order1", Amount: 100, Currency: "SGD", Mark: "ch_" + strings.Repeat("f", 32)})
	require.NoError(t, err)
	for range 2 {
		got := h.charge("k1", atProvider.body(t, "2c2p", "order1", 1000))
		require.Equal(t, http.StatusPaymentRequired, got.status, got.body)
		require.Equal(t, "number_in_use", got.field(t, "provider_code"))
	}
	got := h.charge("k1 again", atProvider.body(t, "2c2p", "order1", 1000))
	require.Equal(t, http.StatusCreated, got.status, "under a number of its own: %s", got.body)

	// If the status query for our own charge reports a different amount, a case opens.
	require.Equal(t, http.StatusCreated, h.charge("k2", chargeBody("order-2", 1000)).status)
	h.exec("UPDATE payments.orders SET amount = 999 WHERE order_id = 'order-2'")
	h.exec("UPDATE payments.movements SET amount = 999 WHERE order_id = 'order-2'")
	h.reconcile()
	require.Equal(t, "pending", h.orderStatus("order-2"))
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'amount_mismatch'"))
}

// A webhook about an unknown order, or with a different amount, opens a case only if it reports a payment. Otherwise
// there is nothing to deliver or refund.
func TestUnpaidTradeIsNoCase(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.post("/v1/orders", "ok1", `{"order_id":"uncharged","amount":1000,"currency":"CNY"}`).status)
	require.Equal(t, http.StatusCreated, h.charge("k1", chargeBody("charged", 999)).status)
	for _, event := range []psp.Event{psp.EventWaiting, psp.EventFailed, psp.EventClosed, psp.EventPaid} {
		require.Zero(t, h.sum("SELECT count(*) FROM payments.cases"))
		for _, orderID := range []string{"unknown", "uncharged", "charged"} {
			h.told("alipay", psp.Notification{
				Event: event, Key: orderID + string(event), Number: orderID, TradeNo: "t-" + orderID, Money: fen(1000),
			})
		}
	}
	require.Equal(t, 3, h.sum("SELECT count(*) FROM payments.cases"))
}

// A failover lost the order or its charge. Webhooks then report two payments, t1 and t2, and each opens a case. The
// client retries the charge, and the provider responds that it is already paid, by t1. payonce must credit t1 to the
// order and resolve t1's case, so that no operator refunds t1 by mistake. The case for t2 stays open.
func TestPaymentOfALostOrderIsFoundAgain(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"unknown_order", "unknown_charge"} {
		h := setup(t, withProvider(only("alipay", func(p psp.Provider) psp.Provider { return paidBefore{p} })))
		if kind == "unknown_charge" {
			require.Equal(t, http.StatusCreated, h.post("/v1/orders", "ok1", orderBody("order-1", 1000, "tea", 1)).status)
			h.stock("tea", 1)
		}
		for _, trade := range []string{"t1", "t2"} {
			h.told("alipay", psp.Notification{
				Event: psp.EventPaid, Key: "webhook:alipay:order-1:" + trade, Number: "order-1", TradeNo: trade, Money: fen(1000),
			})
		}
		require.Equal(t, 2, h.sum("SELECT count(*) FROM payments.cases WHERE kind = $1 AND resolved_at IS NULL", kind))
		// Without a mark, only staff can say that the payment is the order's.
		require.Equal(t, http.StatusGatewayTimeout, h.charge("k1", chargeBody("order-1", 1000)).status)
		require.Equal(t, "processing", h.orderStatus("order-1"))
		(&purchase{harness: h}).resolveAsMoved("k1", "")
		require.Equal(t, "paid", h.orderStatus("order-1"))
		require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE resolved_at IS NULL AND detail ->> 'trade_no' = 't2'"))
		require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE resolved_at IS NULL"))
	}
}

// paidBefore is a provider that reports every charge as already paid, with the transaction ID t1.
type paidBefore struct{ psp.Provider }

func (paidBefore) Charge(_ context.Context, r psp.ChargeRequest) psp.ChargeResult {
	return psp.ChargeResult{Response: psp.Response{Verdict: psp.Succeeded, TradeNo: "t1"}, Paid: r.Money}
}

func TestStockIsSoldExactlyOnce(t *testing.T) {
	t.Parallel()
	h := setup(t, withNotifications())
	const pieces = 5
	h.stock("tea", pieces)
	var wait sync.WaitGroup
	var mu sync.Mutex
	told := map[string]int{}
	for i := range 10 * pieces {
		wait.Go(func() {
			orderID := fmt.Sprintf("order-%d", i)
			// Create the order first, because a charge alone reserves no stock. A busy server
			// may ask for a retry.
			for {
				got, err := h.send(t.Context(), http.MethodPost, "/v1/orders", orderBody(orderID, 1000, "tea", 1), key("ok-"+orderID))
				if err != nil || got.status == http.StatusCreated {
					break
				}
			}
			for tries := 0; tries < 3; tries++ { // impatient buyers
				got, err := h.send(t.Context(), http.MethodPost, "/v1/charges", chargeBody(orderID, 1000), key("k-"+orderID))
				if got.status == http.StatusServiceUnavailable || strings.Contains(got.body, "order_busy") {
					tries--
					continue
				}
				mu.Lock()
				switch {
				case err != nil:
					told["error"]++
				case got.replayed():
				case got.status == http.StatusCreated:
					told["sold"]++
				default:
					told[strings.SplitN(strings.SplitN(got.body, `"code":"`, 2)[1], `"`, 2)[0]]++
				}
				mu.Unlock()
			}
		})
	}
	wait.Wait()
	require.Equal(t, pieces, told["sold"], "%v", told)
	require.Equal(t, 3*9*pieces, told["out_of_stock"], "the rest is told clearly: %v", told)
	require.Eventually(t, func() bool {
		return h.sum("SELECT count(*) FROM payments.orders WHERE status = 'paid'") == pieces
	}, time.Minute, 10*time.Millisecond)
	require.Equal(t, 0, h.sum("SELECT on_hand FROM payments.inventory"))
	require.Equal(t, 0, h.sum("SELECT reserved FROM payments.inventory"))
	require.Equal(t, pieces, h.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'order_confirmation'"))
}

func TestStockIsReleased(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.stock("tea", 1)
	require.Equal(t, http.StatusCreated, h.post("/v1/orders", "ok1", orderBody("order-1", 1000, "tea", 1)).status)
	for i, fault := range []string{"decline", "error_before"} {
		h.arm("charge", fault, 1)
		got := h.charge(fmt.Sprintf("k%d", i), chargeBody("order-1", 1000))
		require.GreaterOrEqual(t, got.status, 400)
		require.Equal(t, 0, h.sum("SELECT reserved FROM payments.inventory"), fault)
	}
	require.Equal(t, http.StatusCreated, h.charge("k9", chargeBody("order-1", 1000)).status)
	require.Equal(t, 1, h.sum("SELECT reserved FROM payments.inventory"))
}
