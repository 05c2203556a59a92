package paymentapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// These tests follow buyers who switch payment methods: one order has several charges, and
// must be paid only once.

// waiting returns a harness whose providers send webhooks, and whose buyers pay only when the test says so.
func waiting(t *testing.T, options ...option) *harness {
	t.Helper()
	return setup(t, append([]option{withNotifications(), func(o *setupOptions) { o.sim.ManualBuyer = true }}, options...)...)
}

func way(provider, method, orderID string, fields ...string) string {
	return fmt.Sprintf(`{"order_id":%q,"provider":%q,"method":%q,"amount":1000,"currency":"CNY","subject":"Tea"%s}`,
		orderID, provider, method, strings.Join(fields, ""))
}

// cardPays charges the order to a Stripe card, makes the buyer confirm the payment, and waits until the order is paid.
func (h *harness) cardPays(idempotencyKey, orderID string) {
	h.t.Helper()
	got := h.charge(idempotencyKey, stripeCharge(orderID, "pm_card_visa"))
	require.Equal(h.t, http.StatusCreated, got.status, got.body)
	h.buyer("stripe", orderID, "pay")
	require.Eventually(h.t, func() bool {
		return h.sum("SELECT count(*) FROM payments.orders WHERE order_id = $1 AND status = 'paid'", orderID) == 1
	}, time.Minute, 10*time.Millisecond)
}

// oneOpen asserts that exactly one charge of the order can be paid, and returns its reference.
func (h *harness) oneOpen(orderID string) (number string) {
	h.t.Helper()
	require.NoError(h.t, h.owner.QueryRow(h.t.Context(), `SELECT string_agg(m.number, ' ') FROM payments.movements AS m
		WHERE m.order_id = $1 AND m.kind = 'charge' AND m.status IN ('processing', 'pending', 'in_doubt')`, orderID).Scan(&number))
	require.NotContains(h.t, number, " ", "one charge is open")
	return number
}

// FF-43: the buyer switches between WeChat Pay's methods: a QR code, a page inside WeChat, a mobile browser, and a QR
// code again. Each switch closes the previous charge.
func TestFF43_AnotherWayAtOneProvider(t *testing.T) {
	t.Parallel()
	h := waiting(t)
	numbers := map[string]bool{}
	for i, body := range []string{
		way("wechat", "native", "order-1"),
		way("wechat", "jsapi", "order-1", `,"openid":"oUpF8uMuAJO_M2pxb1Q9zNjWeS6o"`),
		way("wechat", "h5", "order-1", `,"payer_client_ip":"203.0.113.7","h5_type":"Wap"`),
		way("wechat", "native", "order-1"),
	} {
		got := h.charge(fmt.Sprintf("k%d", i), body)
		require.Equal(t, http.StatusCreated, got.status, got.body)
		number := h.oneOpen("order-1")
		require.Equal(t, number, got.field(t, "number"))
		require.False(t, numbers[number], "a number is never used again")
		numbers[number] = true
	}
	h.buyer("wechat", h.oneOpen("order-1"), "pay")
	require.Eventually(t, func() bool { return h.orderStatus("order-1") == "paid" }, time.Minute, 10*time.Millisecond)
	require.Equal(t, "order_paid", h.charge("k9", way("wechat", "native", "order-1")).field(t, "code"))
	require.Zero(t, h.sum("SELECT count(*) FROM payments.cases"))
}

// FF-44: the buyer's code or link expires or is abandoned, and the order stays open.
func TestFF44_AnotherWayAfterOneRanOut(t *testing.T) {
	t.Parallel()
	for name, first := range map[string]string{
		"alipay": way("alipay", "precreate", "order1"), "wechat": way("wechat", "native", "order1"), "2c2p": way("2c2p", "", "order1"),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			h := waiting(t)
			require.Equal(t, http.StatusCreated, h.charge("k1", first).status)
			h.tellSim("/clock", map[string]string{"pass": "3h"}, &struct{}{})
			h.later("3 hours")
			h.reconcile()
			h.cardPays("k2", "order1")
		})
	}
}

// FF-45: a card is declined. The order is pending again, and waits for another card.
func TestFF45_DeclinedThenAnotherCard(t *testing.T) {
	t.Parallel()
	h := waiting(t)
	require.Equal(t, http.StatusPaymentRequired, h.charge("k1", stripeCharge("order-1", "pm_card_visa_chargeDeclined")).status)
	require.Equal(t, "pending", h.orderStatus("order-1"))
	h.cardPays("k2", "order-1")
}

// FF-46: the buyer pays with WeChat Pay in a new tab, and then on the old tab's 2C2P page, which payonce cannot close.
// The second payment is refunded if AutoRefund is on, and otherwise opens a case.
func TestFF46_TwoTabs(t *testing.T) {
	t.Parallel()
	for _, givesBack := range []bool{true, false} {
		t.Run(fmt.Sprintf("gives back %t", givesBack), func(t *testing.T) {
			t.Parallel()
			h := waiting(t, func(o *setupOptions) { o.config.AutoRefund = givesBack })
			old := h.charge("k1", way("2c2p", "", "order1"))
			require.Equal(t, http.StatusCreated, old.status, old.body)
			require.Equal(t, http.StatusCreated, h.charge("k2", way("wechat", "native", "order1")).status)
			h.buyer("wechat", "order1", "pay")
			require.Eventually(t, func() bool { return h.orderStatus("order1") == "paid" }, time.Minute, 10*time.Millisecond)
			h.buyerOf2C2P("order1", "pay")
			require.Eventually(t, func() bool {
				h.reconcile()
				return h.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'payment_not_taken'") == 1
			}, time.Minute, 10*time.Millisecond)
			if !givesBack {
				require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.cases WHERE kind = 'second_payment' AND charge_id = $1", old.field(t, "charge_id")))
				return
			}
			require.Eventually(t, func() bool {
				h.reconcile()
				return h.sum("SELECT count(*) FROM payments.refunds WHERE charge_id = $1 AND amount = 1000 AND status = 'succeeded'", old.field(t, "charge_id")) == 1
			}, time.Minute, 10*time.Millisecond)
			require.Equal(t, "paid", h.orderStatus("order1"))
			require.Zero(t, h.sum("SELECT count(*) FROM payments.cases"))
		})
	}
}

// FF-47: two programs share a merchant account, and both number their orders from 1. A
// payment for one never pays the other's order, with or without a reference prefix.
func TestFF47_TwoProgramsAtOneAccount(t *testing.T) {
	t.Parallel()
	for _, prefix := range []string{"", "t"} {
		t.Run("prefix "+prefix, func(t *testing.T) {
			t.Parallel()
			h := waiting(t, func(o *setupOptions) { o.config.NumberPrefix = prefix })
			got := h.charge("k1", way("wechat", "native", "order-1"))
			require.Equal(t, prefix+"order-1", got.field(t, "number"))
			effect, err := h.service.ApplyNotification(t.Context(), "", "wechat", psp.Notification{
				Event: psp.EventPaid, Key: "webhook:wechat:1", Number: "order-1", TradeNo: "1", Money: fen(1000),
				Mark: psp.Mark{ChargeID: "ch_0123456789ab8def0123456789abcdef", OrderID: "order-1"},
			})
			require.NoError(t, err)
			require.Equal(t, payments.Foreign, effect)
			// Another program shares our provider account, and has taken a payment under the reference order-1.
			// Without a NumberPrefix, our charge has the same reference, so it fails and our order is unpaid again
			// ("pending"). With a prefix, the references differ, so our charge still waits for the buyer
			// ("processing").
			require.Equal(t, map[string]string{"": "pending", "t": "processing"}[prefix], h.orderStatus("order-1"))
			require.Zero(t, h.sum("SELECT count(*) FROM payments.cases"))
		})
	}
}

// FF-48: a refund is refused because the merchant's balance is too low, and is requested
// again once there is money. It keeps its reference and is made once.
func TestFF48_RefundOnceThereIsMoney(t *testing.T) {
	t.Parallel()
	for _, provider := range []string{"alipay", "wechat"} {
		t.Run(provider, func(t *testing.T) {
			t.Parallel()
			h := setup(t)
			providerCases[provider].paid(t, h, provider, "order-1", 1000)
			h.armWith(map[string]any{"provider": provider, "op": "refund", "fault": "decline", "times": 1})
			require.Equal(t, http.StatusPaymentRequired, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 300)).status)
			require.Equal(t, http.StatusPaymentRequired, h.post("/v1/refunds", "rk1", refundBody("order-1", "r1", 300)).status, "replayed")
			require.Equal(t, "paid", h.orderStatus("order-1"))
			got := h.post("/v1/refunds", "rk2", refundBody("order-1", "r1", 300))
			require.Equal(t, http.StatusCreated, got.status, got.body)
			h.reconcile()
			require.Equal(t, "succeeded", h.get("/v1/refunds/r1").field(t, "status"))
			count, total := h.refunds("order-1")
			require.Equal(t, []int{1, 300}, []int{count, total})
		})
	}
}

// FF-39: a refund is in doubt, and somebody refunds the same order again under a new key.
func TestFF39_SecondRefundWhileOneIsInDoubt(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.paidOrder("order-1", 1000)
	h.arm("refund", "drop_after", 1)
	h.arm("query", "drop_after", 1)
	require.Equal(t, http.StatusGatewayTimeout, h.post("/v1/refunds", "rk1", refundBody("order-1", "", 300)).status)
	require.Equal(t, "refund_in_progress", h.post("/v1/refunds", "rk2", refundBody("order-1", "", 300)).field(t, "code"))
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "rk1", refundBody("order-1", "", 300)).status)
	count, total := h.refunds("order-1")
	require.Equal(t, []int{1, 300}, []int{count, total})
}

// FF-40: reconcilers, webhooks, refunds, cancels and charges run concurrently on a few
// orders. There is no deadlock, and nobody pays twice.
func TestFF40_EverybodyMeetsOnFewOrders(t *testing.T) {
	t.Parallel()
	h := waiting(t, func(o *setupOptions) { o.config.AutoRefund = true })
	orders := []string{"meet01", "meet02", "meet03"}
	var all sync.WaitGroup
	until := time.Now().Add(3 * time.Second)
	for worker := range 8 {
		all.Go(func() {
			for n := 0; time.Now().Before(until); n++ {
				order, id := orders[n%len(orders)], fmt.Sprintf("w%d-%d", worker, n)
				switch worker {
				case 0, 1:
					_, _ = h.reconciler.Once(t.Context())
				case 2:
					_, _ = h.send(t.Context(), http.MethodPost, "/v1/orders/"+order+"/cancel", "", nil)
				case 3, 4:
					_, _ = h.send(t.Context(), http.MethodPost, "/v1/refunds", refundBody(order, "", 100), key(id))
				default:
					method := []string{"native", "precreate"}[worker%2]
					provider := map[string]string{"native": "wechat", "precreate": "alipay"}[method]
					_, _ = h.send(t.Context(), http.MethodPost, "/v1/charges", way(provider, method, order), key(id))
				}
			}
		})
	}
	for _, order := range orders {
		var number *string
		if err := h.owner.QueryRow(t.Context(), "SELECT max(number) FROM payments.charges WHERE order_id = $1 AND provider = 'wechat'", order).Scan(&number); err == nil && number != nil {
			h.buyer("wechat", *number, "pay")
		}
	}
	all.Wait()
	require.Zero(t, h.sum("SELECT deadlocks FROM pg_catalog.pg_stat_database WHERE datname = current_database()"))
	rows, err := h.owner.Query(t.Context(), `SELECT o.order_id FROM payments.orders AS o WHERE 1 < (
		SELECT count(*) FROM payments.movements AS m WHERE m.merchant = o.merchant AND m.order_id = o.order_id AND m.kind = 'charge' AND m.status = 'succeeded'
		   AND NOT EXISTS (SELECT 1 FROM payments.movements AS r WHERE r.merchant = m.merchant AND r.of_id = m.movement_id AND r.amount = m.amount))`)
	require.NoError(t, err)
	twice, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(t, err)
	require.Empty(t, twice)
}

// When a merchant cancels an order, its open charge is closed at the provider. If the buyer has already paid, the
// cancel is refused and the order stays paid.
func TestCancelOrder(t *testing.T) {
	t.Parallel()
	h := waiting(t)
	cancel := func(order string) answer {
		got, err := h.send(t.Context(), http.MethodPost, "/v1/orders/"+order+"/cancel", "", nil)
		require.NoError(t, err)
		return got
	}
	require.Equal(t, http.StatusNotFound, cancel("nobodys").status)
	require.Equal(t, http.StatusCreated, h.charge("k1", way("wechat", "native", "order-1")).status)
	got := cancel("order-1")
	require.Equal(t, http.StatusAccepted, got.status, got.body)
	require.Equal(t, "processing", got.field(t, "status"))
	require.NotNil(t, got.field(t, "cancelled_at"))
	require.Equal(t, "charge_in_progress", h.charge("k2", way("alipay", "precreate", "order-1")).field(t, "code"))
	require.Eventually(t, func() bool { h.reconcile(); return h.orderStatus("order-1") == "closed" }, time.Minute, 10*time.Millisecond)
	require.Equal(t, "order_closed", h.charge("k2", way("alipay", "precreate", "order-1")).field(t, "code"))
	require.Equal(t, http.StatusOK, cancel("order-1").status)
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'order_closed'"))

	h.cardPays("k3", "order-2")
	require.Equal(t, "order_paid", cancel("order-2").field(t, "code"))
}

// An order closes at the expiry that its merchant set, even if it never had a charge.
func TestOrderExpires(t *testing.T) {
	t.Parallel()
	h := waiting(t)
	body := strings.Replace(orderBody("order-1", 1000, "tea", 1), "{", `{"expires_at":"`+time.Now().Add(time.Hour).Format(time.RFC3339)+`",`, 1)
	h.stock("tea", 1)
	require.Equal(t, http.StatusCreated, h.post("/v1/orders", "ok1", body).status)
	h.reconcile()
	require.Equal(t, "pending", h.orderStatus("order-1"))
	h.later("2 hours")
	require.Equal(t, "order_closed", h.charge("k1", chargeBody("order-1", 1000)).field(t, "code"))
	h.reconcile()
	require.Equal(t, "closed", h.orderStatus("order-1"))
	past := strings.Replace(orderBody("order-2", 1000, "tea", 1), "{", `{"expires_at":"2020-01-01T00:00:00Z",`, 1)
	require.Equal(t, "expires_at", h.post("/v1/orders", "ok2", past).field(t, "field"))
}

func TestListOrders(t *testing.T) {
	t.Parallel()
	h := setup(t)
	for i := range 7 {
		require.Equal(t, http.StatusCreated, h.charge(fmt.Sprintf("k%d", i), chargeBody(fmt.Sprintf("order-%d", i), 1000)).status)
	}
	var seen []any
	for next := "?limit=3"; next != ""; {
		page := h.get("/v1/orders" + next)
		require.Equal(t, http.StatusOK, page.status, page.body)
		for _, order := range page.field(t, "orders").([]any) {
			seen = append(seen, order.(map[string]any)["order_id"])
		}
		next = ""
		if strings.Contains(page.body, `"next"`) {
			next = "?limit=3&cursor=" + page.field(t, "next").(string)
		}
	}
	require.Equal(t, []any{"order-6", "order-5", "order-4", "order-3", "order-2", "order-1", "order-0"}, seen)
	for filter, number := range map[string]int{
		"status=processing": 7, "status=paid": 0, "provider=alipay": 7, "provider=stripe": 0, "before=2020-01-01T00:00:00Z": 0, "from=2020-01-01T00:00:00Z": 7,
	} {
		require.Len(t, h.get("/v1/orders?"+filter).field(t, "orders"), number, filter)
	}
	for _, wrong := range []string{"status=lost", "provider=bank", "limit=0", "limit=101", "limit=x", "cursor=x", "from=noon", "colour=red", "limit=1&limit=2"} {
		require.Equal(t, "field_invalid", h.get("/v1/orders?"+wrong).field(t, "code"), wrong)
	}
}
