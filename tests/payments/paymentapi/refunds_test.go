package paymentapi_test

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85/webhook"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func refundBody(orderID, refundID string, amount int) string {
	if refundID == "" {
		return fmt.Sprintf(`{"order_id":%q,"amount":%d}`, orderID, amount)
	}
	return fmt.Sprintf(`{"order_id":%q,"refund_id":%q,"amount":%d}`, orderID, refundID, amount)
}

// paidOrder creates an order and pays it. The simulator drops Alipay's response to the charge. That makes payonce
// query Alipay, so the order is paid without waiting for a webhook.
func (h *harness) paidOrder(orderID string, amount int) {
	h.t.Helper()
	h.arm("charge", "drop_after", 1)
	got := h.charge("pay-"+orderID, chargeBody(orderID, amount))
	require.Equal(h.t, http.StatusCreated, got.status, got.body)
	require.Equal(h.t, "paid", h.orderStatus(orderID))
}

func (h *harness) refunds(orderID string) (count, total int) {
	h.t.Helper()
	var ledger []struct {
		OutTradeNo string `json:"out_trade_no"`
		Kind       string `json:"kind"`
		Amount     int    `json:"amount"`
	}
	h.readSim("/ledger", &ledger)
	for _, entry := range ledger {
		if entry.OutTradeNo == orderID && entry.Kind == "refund" {
			count++
			total += entry.Amount
		}
	}
	return count, total
}

func TestFF28_TwoEqualPartialRefunds(t *testing.T) {
	t.Parallel()
	for name, ids := range map[string][2]string{"numbered": {"r1", "r2"}, "not numbered": {"", ""}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := setup(t)
			h.paidOrder("order-1", 1000)
			first := h.post("/v1/refunds", "rk1", refundBody("order-1", ids[0], 300))
			require.Equal(t, http.StatusCreated, first.status, first.body)
			require.Equal(t, "partially_refunded", h.orderStatus("order-1"))
			second := h.post("/v1/refunds", "rk2", refundBody("order-1", ids[1], 300))
			require.Equal(t, http.StatusCreated, second.status, second.body)
			require.NotEqual(t, first.field(t, "refund_id"), second.field(t, "refund_id"))
			again := h.post("/v1/refunds", "rk2", refundBody("order-1", ids[1], 300))
			require.True(t, again.replayed())
			require.Equal(t, second.body, again.body)
			count, total := h.refunds("order-1")
			require.Equal(t, 2, count)
			require.Equal(t, 600, total)
			last := h.post("/v1/refunds", "rk3", refundBody("order-1", "", 400))
			require.Equal(t, http.StatusCreated, last.status, last.body)
			require.Equal(t, "refunded", h.orderStatus("order-1"))
			require.Equal(t, 3, h.sum("SELECT count(*) FROM payments.outbox WHERE withdrawn_at IS NULL AND kind = 'refund_notice'"))
			require.Equal(t, 1000, h.sum(`SELECT sum((payload ->> 'amount')::int) FROM payments.outbox, to_jsonb(snapshot) AS payload
				WHERE kind = 'refund_notice' AND payload ->> 'refund_id' = reference`), "what buyers are told")
		})
	}
}

func TestFF28_RefundInDoubtIsQueried(t *testing.T) {
	t.Parallel()
	for _, number := range []string{"r1", ""} {
		h := setup(t)
		h.paidOrder("order-1", 1000)
		h.arm("refund", "drop_after", 1)
		h.arm("query", "drop_after", 1)
		got := h.post("/v1/refunds", "rk1", refundBody("order-1", number, 300))
		require.Equal(t, http.StatusGatewayTimeout, got.status, got.body)
		require.Equal(t, "in_doubt", h.keyState("rk1"))
		got = h.post("/v1/refunds", "rk1", refundBody("order-1", number, 300))
		require.Equal(t, http.StatusCreated, got.status, got.body)
		count, total := h.refunds("order-1")
		require.Equal(t, 1, count)
		require.Equal(t, 300, total)
		require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.journal WHERE event = 'refund_unanswered'"))
	}
}

func TestRefundFaultsBeforeTheMoneyMoved(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.paidOrder("order-1", 1000)
	h.arm("refund", "error_before", 1)
	got := h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 300))
	require.Equal(t, http.StatusGatewayTimeout, got.status, "Alipay may make it still: %s", got.body)
	h.timePasses()
	got = h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 300))
	require.Equal(t, http.StatusCreated, got.status, got.body)

	h.arm("refund", "decline", 1)
	got = h.post("/v1/refunds", "rk2", refundBody("order-1", "r2", 300))
	require.Equal(t, http.StatusPaymentRequired, got.status, got.body)
	require.Equal(t, "refund_declined", got.field(t, "code"))
	require.Contains(t, got.field(t, "detail"), "This refund moved no money", "a dashboard refund may have")
	require.True(t, h.post("/v1/refunds", "rk2", refundBody("order-1", "r2", 300)).replayed())
	count, _ := h.refunds("order-1")
	require.Equal(t, 1, count)
}

// An Alipay refund can be invisible to status queries for up to ten seconds. After a
// system error the refund stays in doubt for that long, and is never reported as having
// moved no money.
func TestRefundThatAlipayDoesNotShowYet(t *testing.T) {
	t.Parallel()
	var hidden atomic.Bool
	hidden.Store(true)
	h := setup(t, withProvider(only("alipay", func(p psp.Provider) psp.Provider { return lateRefunds{p, &hidden} })))
	h.paidOrder("order-1", 1000)
	h.arm("refund", "error_after", 1)
	got := h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 300))
	require.Equal(t, http.StatusGatewayTimeout, got.status, got.body)
	h.stopResends()
	require.Equal(t, payments.LeftInDoubt, h.reconcile()[0].Outcome)
	hidden.Store(false)
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 300)).status)
	count, _ := h.refunds("order-1")
	require.Equal(t, 1, count)
}

// lateRefunds is a provider whose status queries do not find refunds while hidden is set.
type lateRefunds struct {
	psp.Provider
	hidden *atomic.Bool
}

func (l lateRefunds) QueryRefund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	if l.hidden.Load() {
		return psp.Response{Verdict: psp.NotFound, Code: "10000"}.ForRefund()
	}
	return l.Provider.QueryRefund(ctx, request)
}

// The provider makes a refund but responds with an error. Status queries do not find the refund, but a webhook reports
// it. A retry with the same idempotency key must not refund again, even though the client gave no refund ID.
//
// The test runs twice. First, the webhook arrives only after payonce has given up on the refund and released the key.
// Then it arrives early, while payonce still holds the key.
func TestRefundReportedAfterItsKeyWasReleased(t *testing.T) {
	t.Parallel()
	for _, before := range []bool{false, true} {
		var h *harness
		tell := func(number string) {
			h.told("wechat", psp.Notification{
				Event: psp.EventRefundPartial, Key: "webhook:wechat:t:refund:1", Number: "order-1", Money: fen(1000),
				RefundID: number, Refunded: fen(300),
			})
		}
		h = setup(t, withProvider(only("wechat", func(p psp.Provider) psp.Provider {
			return unseenRefunds{p, func(r psp.RefundRequest) {
				if before {
					tell(r.RefundID)
				}
			}}
		})))
		providerCases["wechat"].paid(t, h, "wechat", "order-1", 1000)
		h.armFor("wechat", "refund", "error_after")
		first := h.post("/v1/refunds", "rk1", refundBody("order-1", "", 300))
		require.Equal(t, map[bool]int{false: http.StatusGatewayTimeout, true: http.StatusCreated}[before], first.status, first.body)
		if !before {
			h.timePasses()
			h.stopResends()
			require.Equal(t, payments.Released, h.reconcile()[0].Outcome)
			tell(first.field(t, "refund_id").(string))
		}
		retried := h.post("/v1/refunds", "rk1", refundBody("order-1", "", 300))
		require.Equal(t, http.StatusCreated, retried.status, retried.body)
		require.Equal(t, "succeeded", retried.field(t, "status"))
		count, total := h.refunds("order-1")
		require.Equal(t, []int{1, 300}, []int{count, total})
		require.True(t, h.post("/v1/refunds", "rk1", refundBody("order-1", "", 300)).replayed())
		h.exec("DELETE FROM guard.idempotency_keys WHERE key = 'rk1'")
		require.Equal(t, retried.body, h.post("/v1/refunds", "rk1", refundBody("order-1", "", 300)).body)
	}
}

// unseenRefunds is a provider whose status queries never find a refund.
type unseenRefunds struct {
	psp.Provider
	asked func(psp.RefundRequest)
}

func (u unseenRefunds) QueryRefund(_ context.Context, request psp.RefundRequest) psp.RefundResult {
	u.asked(request)
	return psp.Response{Verdict: psp.NotFound}.ForRefund()
}

// A bank may send a refund back days after it succeeded. Whichever order the webhooks
// arrive in, the refund ends as failed, and its amount may be refunded again.
func TestRefundThatFailsAfterItSucceeded(t *testing.T) {
	t.Parallel()
	event := func(kind psp.Event, key string) psp.Notification {
		return psp.Notification{Event: kind, Key: "webhook:stripe:" + key, RefundID: "r1", Refunded: fen(600)}
	}
	made, returned := event(psp.EventRefundPartial, "made"), event(psp.EventRefundFailed, "returned")
	again := event(psp.EventRefundFailed, "again")
	returned.Code = "expired_or_canceled_card"
	for name, told := range map[string][]psp.Notification{"in order": {made, returned}, "late": {returned, again, made}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := setup(t)
			require.Equal(t, http.StatusCreated, h.charge("k1", stripeCharge("order-1", "pm_card_visa")).status)
			require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "rk0", refundBody("order-1", "r0", 400)).status)
			require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 600)).status)
			require.Equal(t, "refunded", h.orderStatus("order-1"))
			for _, n := range told {
				h.toldByStripe(n)
			}
			require.Equal(t, "partially_refunded", h.orderStatus("order-1"))
			require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'refund_failed' AND detail ->> 'refund_id' = 'r1'"))
			require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.journal WHERE event = 'refund_failed'"))
			require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox WHERE withdrawn_at IS NULL AND kind = 'refund_notice'"), "r0's alone")
			require.Equal(t, "refund_not_possible", h.post("/v1/refunds", "rk2", refundBody("order-1", "r1", 600)).field(t, "code"),
				"it is asked for again, and the simulator has given everything back")

			returned := returned
			returned.Key, returned.RefundID, returned.Refunded = returned.Key+"-r0", "r0", fen(400)
			h.toldByStripe(returned)
			require.Equal(t, "partially_refunded", h.orderStatus("order-1"), "the rejection said that r1's money is back")
		})
	}
}

// A refund's failure webhook may arrive before the response to our own request, which is
// then outdated.
func TestRefundThatFailsBeforeOurOwnEnd(t *testing.T) {
	t.Parallel()
	var h *harness
	h = setup(t, withProvider(only("stripe", func(p psp.Provider) psp.Provider {
		return earlyRefund{p, func(r psp.RefundRequest) {
			h.toldByStripe(psp.Notification{
				Event: psp.EventRefundFailed, Key: "webhook:stripe:evt", RefundID: r.RefundID, Refunded: r.Money,
			})
		}}
	})))
	require.Equal(t, http.StatusCreated, h.charge("k1", stripeCharge("order-1", "pm_card_visa")).status)
	got := h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 1000))
	require.Equal(t, http.StatusPaymentRequired, got.status, got.body)
	require.Equal(t, "paid", h.orderStatus("order-1"))
	require.Zero(t, h.sum("SELECT count(*) FROM payments.outbox WHERE withdrawn_at IS NULL AND kind = 'refund_notice'"))
	require.Equal(t, 1000, h.sum("SELECT sum(owed) FROM payments.returns"))
}

// earlyRefund is a provider whose refund webhook arrives before its response.
type earlyRefund struct {
	psp.Provider
	tell func(psp.RefundRequest)
}

func (e earlyRefund) Refund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	result := e.Provider.Refund(ctx, request)
	e.tell(request)
	return result
}

// The provider accepted a refund, which later fails. A case opens, whether a webhook or a
// status query reports the failure.
func TestPendingRefundThatFails(t *testing.T) {
	t.Parallel()
	for name, fails := range map[string]func(*harness){
		"notification": func(h *harness) {
			h.toldByStripe(psp.Notification{
				Event: psp.EventRefundFailed, Key: "webhook:stripe:evt", RefundID: "r1", Refunded: fen(600),
				Code: "insufficient_funds",
			})
		},
		"inquiry": func(h *harness) { require.Len(h.t, h.reconcile(), 1) },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := setup(t, withProvider(only("stripe", func(p psp.Provider) psp.Provider { return failingLater{p} })))
			require.Equal(t, http.StatusCreated, h.charge("k1", stripeCharge("order-1", "pm_card_visa")).status)
			got := h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 600))
			require.Equal(t, http.StatusCreated, got.status, got.body)
			require.Equal(t, "pending", got.field(t, "status"))
			fails(h)
			require.Equal(t, 1, h.sum(`
				SELECT count(*) FROM payments.cases
				 WHERE kind = 'refund_failed' AND detail - 'provider'
				       = '{"refund_id": "r1", "amount": 600, "failure_code": "insufficient_funds"}'`))
			require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.journal WHERE event = 'refund_failed'"))
			require.Equal(t, "paid", h.orderStatus("order-1"))
			require.Empty(t, h.reconcile(), "nothing is left to ask")
			require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "rk2", refundBody("order-1", "r2", 1000)).status,
				"its amount may be refunded again")
		})
	}
}

// failingLater is a provider that accepts refunds and fails them afterwards.
type failingLater struct{ psp.Provider }

func (failingLater) Refund(context.Context, psp.RefundRequest) psp.RefundResult {
	return psp.Response{Verdict: psp.Pending}.ForRefund()
}

func (failingLater) QueryRefund(context.Context, psp.RefundRequest) psp.RefundResult {
	return psp.Response{Verdict: psp.Terminal, Code: "insufficient_funds"}.ForRefund()
}

// If the buyer's card is closed, WeChat Pay holds the refund until the merchant names another destination. payonce may
// learn of this from a webhook, a status query or both, and must open exactly one case. It must open none if it
// already knows that the money has arrived.
func TestRefundThatCannotReachTheBuyer(t *testing.T) {
	t.Parallel()
	told := func(event psp.Event, state string) psp.Notification {
		return psp.Notification{
			Event: event, Key: "webhook:wechat:t:refund:5030" + state, Number: "order-1", Money: fen(1000), RefundID: "r1",
			Refunded: fen(300), Code: state,
		}
	}
	waits, arrived := told(psp.EventRefundUndelivered, "ABNORMAL"), told(psp.EventRefundPartial, "")
	for name, test := range map[string]struct {
		happens func(*harness)
		cases   int
	}{
		"notification": {func(h *harness) { h.told("wechat", waits) }, 1},
		"inquiry":      {func(h *harness) { require.Len(h.t, h.reconcile(), 1) }, 1},
		"both": {func(h *harness) {
			h.told("wechat", waits)
			require.Len(h.t, h.reconcile(), 1)
			require.Len(h.t, h.reconcile(), 1, "it may arrive yet")
		}, 1},
		"told late": {func(h *harness) {
			h.told("wechat", arrived)
			h.told("wechat", waits)
		}, 0},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := setup(t, withProvider(only("wechat", func(p psp.Provider) psp.Provider { return undelivered{p} })))
			providerCases["wechat"].paid(t, h, "wechat", "order-1", 1000)
			require.Equal(t, "pending", h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 300)).field(t, "status"))
			test.happens(h)
			require.Equal(t, test.cases, h.sum(`SELECT count(*) FROM payments.cases`))
			require.Equal(t, test.cases, h.sum(`SELECT count(*) FROM payments.cases WHERE kind = 'refund_undelivered'
				AND detail = '{"refund_id": "r1", "trade_no": "5030", "amount": 300, "provider": "wechat"}'`))
			h.told("wechat", arrived)
			require.Equal(t, "partially_refunded", h.orderStatus("order-1"))
		})
	}
}

// undelivered is a provider that accepts refunds and cannot deliver them to the buyer.
type undelivered struct{ psp.Provider }

func (undelivered) Refund(context.Context, psp.RefundRequest) psp.RefundResult {
	return psp.Response{Verdict: psp.Pending, TradeNo: "5030"}.ForRefund()
}

func (undelivered) QueryRefund(context.Context, psp.RefundRequest) psp.RefundResult {
	return psp.RefundResult{
		Response:    psp.Response{Verdict: psp.Pending, TradeNo: "5030", Code: "ABNORMAL"},
		Destination: psp.Undelivered,
	}
}

// Two orders were paid with Alipay, and a refund of the first is in doubt. Alipay is then removed from the settings. A
// refund of the second order must get 503 and leave no work for the reconciler. The reconciler must log that it cannot
// query the refund that is in doubt.
func TestRefundAtAProviderThatWasRemoved(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.paidOrder("order-1", 1000)
	h.paidOrder("order-2", 1000)
	h.arm("refund", "drop_after", 1)
	h.arm("query", "drop_after", 1)
	require.Equal(t, http.StatusGatewayTimeout, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 300)).status)

	stripe, _ := h.service.Provider("", "stripe")
	var log bytes.Buffer
	logger := slog.New(slog.NewJSONHandler(&log, nil))
	served, _ := servertest.New(t, h.pool.Config().ConnString(), []psp.Provider{stripe}, server.DefaultConfig(), logger)
	h.api = httptest.NewServer(served.API)
	defer h.api.Close()
	for range 2 {
		got := h.post("/v1/refunds", "rk2", refundBody("order-2", "r2", 300))
		require.Equal(t, http.StatusServiceUnavailable, got.status, got.body)
		require.Equal(t, "provider_unavailable", got.field(t, "code"))
	}
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.refunds WHERE due_at IS NOT NULL"), "r1 alone")
	require.Equal(t, http.StatusGatewayTimeout, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 300)).status)
	h.api.Close() // stops all writes to the log

	_, err := served.Reconciler.Once(t.Context())
	require.NoError(t, err)
	require.Contains(t, log.String(), `"msg":"refund not possible: its provider is no longer configured","provider":"alipay"`)
	require.Contains(t, log.String(), `their provider is not configured","provider":"alipay","number":1}`)
}

// A refund is made in Stripe's dashboard, and later fails. Stripe sends a webhook for each of these events, with a
// refund ID that Stripe chose. The webhooks may arrive in either order, and may be repeated. The failed refund must
// not count as refunded.
func TestRefundPastUsThatFails(t *testing.T) {
	t.Parallel()
	event := func(kind psp.Event, key, number string) psp.Notification {
		return psp.Notification{
			Event: kind, Key: "webhook:stripe:" + key, RefundID: number, Refunded: fen(300), Code: "unknown",
		}
	}
	made := func(number string) psp.Notification { return event(psp.EventRefundPartial, "made-"+number, number) }
	failed := func(number string) psp.Notification { return event(psp.EventRefundFailed, "failed-"+number, number) }
	again := event(psp.EventRefundFailed, "again", "re_1")
	for name, test := range map[string]struct {
		told       []psp.Notification
		left, owed int
		status     string
	}{
		"the only one":      {[]psp.Notification{made("re_1"), failed("re_1"), again}, 0, 300, "paid"},
		"one of two alike":  {[]psp.Notification{made("re_1"), made("re_2"), failed("re_1"), again}, 300, 300, "partially_refunded"},
		"both of two alike": {[]psp.Notification{made("re_1"), made("re_2"), failed("re_1"), failed("re_2")}, 0, 600, "paid"},
		"told before it":    {[]psp.Notification{failed("re_1"), made("re_1")}, 0, 300, "paid"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := setup(t)
			require.Equal(t, http.StatusCreated, h.charge("k1", stripeCharge("order-1", "pm_card_visa")).status)
			for _, n := range test.told {
				h.toldByStripe(n)
			}
			require.Equal(t, test.left, h.sum("SELECT coalesce(sum(amount), 0) FROM payments.refunds WHERE status = 'succeeded'"))
			require.Equal(t, test.status, h.orderStatus("order-1"))
			require.Equal(t, test.owed,
				h.sum("SELECT (detail ->> 'amount')::int FROM payments.cases WHERE kind = 'refund_failed'"))
			require.Empty(t, h.reconcile(), "nothing is left to ask")
		})
	}
}

// toldByStripe applies an event about the only charge.
func (h *harness) toldByStripe(n psp.Notification) {
	h.t.Helper()
	require.NoError(h.t, h.owner.QueryRow(h.t.Context(), "SELECT number FROM payments.charges").Scan(&n.Number))
	h.told("stripe", n)
}

// stripeEvent sends an event as Stripe does.
func (h *harness) stripeEvent(id, kind, object string) {
	h.t.Helper()
	body := fmt.Sprintf(`{"id":%q,"object":"event","type":%q,"livemode":false,"data":{"object":%s}}`, id, kind, object)
	keys, err := pspsim.SharedKeys()
	require.NoError(h.t, err)
	signed := webhook.GenerateTestSignedPayload(&webhook.UnsignedPayload{Payload: []byte(body), Secret: keys.StripeWebhookSecret})
	got, err := h.send(h.t.Context(), http.MethodPost, "/webhooks/stripe", body, http.Header{"Stripe-Signature": {signed.Header}})
	require.NoError(h.t, err)
	require.Equal(h.t, http.StatusOK, got.status, got.body)
}

// Stripe's webhooks report both single refunds and the charge's refunded total. Here 300 is refunded in Stripe's
// dashboard, and then 200 through payonce. The webhooks for the 300 arrive last, and payonce must count 500 as
// refunded. Then both refunds fail. payonce must count 0, even after a late webhook reports the old total of 500.
func TestRefundsInStripesDashboardAmongOurs(t *testing.T) {
	t.Parallel()
	h := setup(t)
	intent := h.charge("k1", stripeCharge("order-1", "pm_card_visa")).field(t, "trade_no")
	total := func(id string, refunded int) {
		h.stripeEvent(id, "charge.refunded", fmt.Sprintf(`{"id":"ch_1","object":"charge","amount":1000,"amount_refunded":%d,
			"refunded":false,"currency":"cny","payment_intent":%q,"metadata":{"order_id":"order-1","attempt":"1"}}`, refunded, intent))
	}
	refund := func(id, kind, number, status string, amount int, metadata string) {
		h.stripeEvent(id, kind, fmt.Sprintf(`{"id":%q,"object":"refund","amount":%d,"currency":"cny","payment_intent":%q,
			"status":%q,"metadata":%s}`, number, amount, intent, status, metadata))
	}
	given := func() int {
		return h.sum("SELECT coalesce(sum(amount), 0) FROM payments.refunds WHERE status = 'succeeded'")
	}
	ours := h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 200))
	require.Equal(t, http.StatusCreated, ours.status)
	total("evt_1", 300)
	refund("evt_2", "refund.created", "re_1", "succeeded", 300, "{}")
	require.Equal(t, 500, given())
	require.Equal(t, 300, h.sum("SELECT amount FROM payments.refunds WHERE refund_id = 're_1'"), "what its buyer is told")

	refund("evt_3", "refund.failed", "re_1", "failed", 300, "{}")
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'refund_failed' AND detail ->> 'refund_id' = 're_1'"))
	refund("evt_4", "refund.failed", ours.field(t, "trade_no").(string), "failed", 200, `{"order_id":"order-1","refund_id":"r1"}`)
	total("evt_5", 500)
	require.Zero(t, given())
	require.Equal(t, "paid", h.orderStatus("order-1"))
}

func TestRefundsRejectedByTheOrder(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.paidOrder("order-1", 1000)
	h.paidOrder("order-2", 1000)
	require.Equal(t, http.StatusCreated, h.charge("k3", chargeBody("order-3", 1000)).status)
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 600)).status)
	keys := h.countKeys()
	tests := []struct {
		name, body string
		status     int
		code       string
	}{
		{"unknown order", refundBody("order-9", "", 1), http.StatusNotFound, "order_unknown"},
		{"not paid yet", refundBody("order-3", "", 1), http.StatusConflict, "order_not_paid"},
		{"above the capture", refundBody("order-1", "", 401), http.StatusConflict, "refund_exceeds_capture"},
		{"the number of another order", refundBody("order-2", "r1", 600), http.StatusConflict, "refund_mismatch"},
		{"the number of another amount", refundBody("order-1", "r1", 1), http.StatusConflict, "refund_mismatch"},
		{"made under another key", refundBody("order-1", "r1", 600), http.StatusConflict, "refund_exists"},
		{"no amount", `{"order_id":"order-1"}`, http.StatusBadRequest, "field_invalid"},
		{"unknown field", `{"order_id":"order-1","amount":1,"colour":"red"}`, http.StatusBadRequest, "field_invalid"},
	}
	for _, test := range tests {
		t.Run(test.name, func(t *testing.T) {
			got := h.post("/v1/refunds", "rk-"+test.code, test.body)
			require.Equal(t, test.status, got.status, got.body)
			require.Equal(t, test.code, got.field(t, "code"))
		})
	}
	require.Equal(t, keys, h.countKeys(), "no refused request used a key up")
	other := http.Header{"Idempotency-Key": {"rk9"}, "Authorization": {"Bearer " + otherAPIKey}}
	got, err := h.send(t.Context(), http.MethodPost, "/v1/refunds", refundBody("order-1", "", 1), other)
	require.NoError(t, err)
	require.Equal(t, "order_unknown", got.field(t, "code"))
}

func TestFF12_OneKeyOnTwoPaths(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.paidOrder("order-1", 1000)
	got := h.post("/v1/refunds", "pay-order-1", refundBody("order-1", "", 1))
	require.Equal(t, http.StatusUnprocessableEntity, got.status, got.body)
	shown, err := h.send(t.Context(), http.MethodGet, "/v1/orders/order-1", "", key("pay-order-1"))
	require.NoError(t, err)
	require.Equal(t, http.StatusOK, shown.status, "a key on GET is ignored")
}

// Twenty clients each request a refund of 300 from one payment of 1000, so exactly three must succeed. The clients
// have to retry, because payonce refuses a new refund while an earlier one has no result. The new one could be the
// same refund under another key (fault pattern FF-39).
func TestRefundsInParallelNeverExceedTheCapture(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.paidOrder("order-1", 1000)
	var wait sync.WaitGroup
	for i := range 20 {
		wait.Go(func() {
			for retry := any("same_key"); retry == "same_key"; time.Sleep(time.Millisecond) {
				got, err := h.send(t.Context(), http.MethodPost, "/v1/refunds", refundBody("order-1", "", 300), key(fmt.Sprintf("rk%d", i)))
				if err != nil || got.status == http.StatusCreated {
					return
				}
				retry = got.field(t, "retry")
			}
		})
	}
	wait.Wait()
	count, total := h.refunds("order-1")
	require.Equal(t, 3, count)
	require.Equal(t, 900, total)
}

// Our refund gets no response and was never applied. Meanwhile, somebody refunds the payment in Alipay's merchant
// portal. Alipay's webhook reports only the refunded total, which could come from our refund. So payonce cannot apply
// the webhook until our refund has a result.
func TestRefundPastUsWhileOursIsOpen(t *testing.T) {
	t.Parallel()
	made := psp.Notification{
		Event: psp.EventRefundFull, Key: "webhook:alipay:made", Number: "order-1", RefundedTotal: fen(1000),
	}
	var h *harness
	var acknowledged, known atomic.Bool
	tell := func() {
		if !acknowledged.Load() {
			effect, err := h.service.ApplyNotification(t.Context(), "", "alipay", made)
			acknowledged.Store(err == nil && effect.Acknowledged())
		}
	}
	h = setup(t, withProvider(only("alipay", func(p psp.Provider) psp.Provider { return lostRefunds{p, tell, &known} })))
	h.paidOrder("order-1", 1000)
	require.Equal(t, http.StatusGatewayTimeout, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 1000)).status)
	tell()
	known.Store(true)
	h.holderDies()
	h.stopResends()
	require.Len(t, h.reconcile(), 1)
	tell()
	require.True(t, acknowledged.Load())
	require.Equal(t, "refunded", h.orderStatus("order-1"), "or it is delivered to a buyer who has the money back")
}

// Somebody refunds in Stripe's dashboard while our own refund is in doubt. Stripe's webhook has the ID of the
// dashboard refund, so payonce can apply it without waiting for the result of ours.
func TestExternalRefundWithAnIDWhileOursIsOpen(t *testing.T) {
	t.Parallel()
	var known atomic.Bool
	h := setup(t, withProvider(only("stripe", func(p psp.Provider) psp.Provider { return lostRefunds{p, func() {}, &known} })))
	require.Equal(t, http.StatusCreated, h.charge("k1", stripeCharge("order-1", "pm_card_visa")).status)
	require.Equal(t, http.StatusGatewayTimeout, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 1000)).status)
	h.toldByStripe(psp.Notification{
		Event: psp.EventRefundPartial, Key: "webhook:stripe:made", RefundID: "re_1", Refunded: fen(1000),
	})
	require.Equal(t, "refunded", h.orderStatus("order-1"))
	known.Store(true)
	h.holderDies()
	require.Len(t, h.reconcile(), 1)
	require.Equal(t, 1000, h.sum("SELECT sum(amount) FROM payments.refunds WHERE status <> 'failed'"))
}

// Alipay reports the refunded total so far. A refund from its merchant portal and a later
// one of ours both count in full, whichever is reported first.
func TestRefundPastUsBeforeOneOfOurs(t *testing.T) {
	t.Parallel()
	theirs := psp.Notification{
		Event: psp.EventRefundPartial, Key: "webhook:alipay:order-1:refund:c1", Number: "order-1", Money: fen(1000),
		RefundID: "c1", RefundedTotal: fen(300),
	}
	ours := theirs
	ours.Key, ours.RefundID, ours.RefundedTotal = "webhook:alipay:order-1:refund:r1", "r1", fen(500)
	for name, told := range map[string][]psp.Notification{
		"in order": {theirs, ours}, "ours first": {ours, theirs}, "theirs never": {ours},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := setup(t)
			h.paidOrder("order-1", 1000)
			require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 200)).status)
			for _, n := range told {
				h.told("alipay", n)
			}
			require.Equal(t, 500, h.sum("SELECT sum(amount) FROM payments.refunds WHERE status = 'succeeded'"))
			require.Equal(t, 200, h.sum("SELECT amount FROM payments.refunds WHERE refund_id = 'r1'"))
			require.Equal(t, "refund_exceeds_capture", h.post("/v1/refunds", "rk2", refundBody("order-1", "", 501)).field(t, "code"))
		})
	}
}

// lostRefunds is a provider whose refund requests never arrive. It calls tell during each request. Its status queries
// get no response until known is set, and then report "not found".
type lostRefunds struct {
	psp.Provider
	tell  func()
	known *atomic.Bool
}

func (l lostRefunds) Refund(context.Context, psp.RefundRequest) psp.RefundResult {
	l.tell()
	return psp.RefundResult{}
}

func (l lostRefunds) QueryRefund(context.Context, psp.RefundRequest) psp.RefundResult {
	if l.known.Load() {
		return psp.Response{Verdict: psp.NotFound}.ForRefund()
	}
	return psp.RefundResult{}
}

// Alipay's webhook for our own refund arrives before the response to our refund request, and reports only a refunded
// total. The webhook handler waits for that response and then acknowledges the webhook.
func TestTotalOfARefundThatIsOnItsWay(t *testing.T) {
	t.Parallel()
	var h *harness
	acknowledged := make(chan int, 1)
	send := func() {
		got, err := h.send(t.Context(), http.MethodPost, "/webhooks/alipay", "{}", nil)
		if err != nil {
			got.status = 0
		}
		acknowledged <- got.status
	}
	o, _ := observed(t)
	countTries := func() (tries int) {
		for _, span := range o.spans() {
			if span.Name == "payments.apply_webhook" {
				tries++
			}
		}
		return tries
	}
	tell := func() {
		before := countTries()
		go send()
		assert.Eventually(t, func() bool { return countTries() > before }, time.Minute, 5*time.Millisecond)
	}
	h = setupAlone(t, func(options *setupOptions) { options.config.Tracing = o.tracing },
		withProvider(only("alipay", func(p psp.Provider) psp.Provider { return earlyEvents{p, tell} })))
	h.paidOrder("order-1", 1000)
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 400)).status)
	require.Equal(t, http.StatusOK, <-acknowledged)
	require.Equal(t, 400, h.sum("SELECT sum(amount) FROM payments.refunds WHERE order_id = 'order-1'"))
}

// earlyEvents is a provider that sends a refund's webhook before its response.
type earlyEvents struct {
	psp.Provider
	tell func() // returns once the server has tried to apply the webhook
}

func (e earlyEvents) Refund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	e.tell()
	return e.Provider.Refund(ctx, request)
}

func (e earlyEvents) ParseNotification(context.Context, http.Header, []byte) (psp.Notification, error) {
	return psp.Notification{
		Event: psp.EventRefundPartial, Key: "webhook:alipay:early", Number: "order-1", RefundedTotal: fen(400),
	}, nil
}
