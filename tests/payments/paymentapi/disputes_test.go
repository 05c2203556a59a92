package paymentapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

// dispute is the stored state of a chargeback on an order.
type dispute struct {
	open, resolved int // cases
	told           []string
	disputed       any // of the order
}

func (h *harness) dispute(orderID string) dispute {
	h.t.Helper()
	var told string
	require.NoError(h.t, h.owner.QueryRow(h.t.Context(), `SELECT coalesce(string_agg(o.kind, ' ' ORDER BY o.created_at), '')
		  FROM payments.outbox AS o WHERE o.order_id = $1 AND o.kind LIKE 'dispute%'`, orderID).Scan(&told))
	found := dispute{
		open:     h.sum("SELECT count(*) FROM payments.cases WHERE order_id = $1 AND kind = 'dispute' AND resolved_at IS NULL", orderID),
		resolved: h.sum("SELECT count(*) FROM payments.cases WHERE order_id = $1 AND kind = 'dispute' AND resolved_at IS NOT NULL", orderID),
		told:     strings.Fields(told),
	}
	if text := h.get("/v1/orders/" + orderID); strings.Contains(text.body, `"disputed"`) {
		found.disputed = text.field(h.t, "disputed")
	}
	return found
}

// bank makes the buyer's bank perform an action in the simulator.
func (h *harness) bank(provider, number, action string) {
	h.t.Helper()
	h.tellSim("/buyer", map[string]string{"provider": provider, "out_trade_no": number, "action": action}, &struct{}{})
}

// Fault pattern FF-50: the buyer's bank takes the money back, and the merchant wins or loses the dispute. Each step
// checks the order's disputed amount, its cases and its events.
func TestDisputeFF50(t *testing.T) {
	t.Parallel()
	h := setup(t, withNotifications())
	for _, end := range []string{"won", "lost"} {
		order := "order-" + end
		require.Equal(t, "succeeded", h.charge("k-"+end, stripeCharge(order, "pm_card_visa")).field(t, "status"))
		h.bank("stripe", order, "fraud_warning")
		warned := func() int {
			return h.sum("SELECT count(*) FROM payments.cases WHERE order_id = $1 AND kind = 'fraud_warning' AND resolved_at IS NULL", order)
		}
		require.Eventually(t, func() bool { return warned() == 1 }, time.Minute, 20*time.Millisecond)
		require.Equal(t, dispute{told: []string{}}, h.dispute(order), "no money has moved")

		h.bank("stripe", order, "dispute")
		opened := dispute{open: 1, told: []string{"dispute_opened"}, disputed: 1000.0}
		require.Eventually(t, func() bool { return h.dispute(order).open == 1 }, time.Minute, 20*time.Millisecond)
		require.Equal(t, opened, h.dispute(order))
		require.Zero(t, warned(), "what was feared has come")
		require.Equal(t, 1, h.sum(`SELECT count(*) FROM payments.cases WHERE order_id = $1 AND kind = 'dispute' AND detail ->> 'reason' = 'fraudulent'
			AND (detail ->> 'respond_by')::timestamptz > now() + interval '6 days'`, order))
		refused := h.post("/v1/refunds", "r-"+end, refundBody(order, "", 300))
		require.Equal(t, http.StatusConflict, refused.status, refused.body)
		require.Equal(t, "charge_disputed", refused.field(t, "code"))

		h.bank("stripe", order, "dispute_"+end)
		ended := dispute{resolved: 1, told: []string{"dispute_opened", "dispute_" + end}}
		if end == "lost" {
			ended.disputed = 1000.0
		}
		require.Eventually(t, func() bool { return h.dispute(order).resolved == 1 }, time.Minute, 20*time.Millisecond)
		require.Equal(t, ended, h.dispute(order))
		require.Equal(t, "paid", h.orderStatus(order))
	}
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "r-again", refundBody("order-won", "", 300)).status, "what was won can be refunded")
	require.Equal(t, 4, h.sum(`SELECT count(*) FROM payments.outbox, to_jsonb(snapshot) AS payload WHERE kind LIKE 'dispute%' AND payload ->> 'reason' = 'fraudulent'
		AND (payload ->> 'amount')::int = 1000 AND payload ? 'charge_id' AND payload ? 'dispute_id' AND payload ? 'respond_by'`))
}

// Dispute webhooks may arrive twice, late and in any order. The bank's last
// decision counts.
func TestDisputeEventsInAnyOrder(t *testing.T) {
	t.Parallel()
	h := setup(t)
	body := providerCases["2c2p"].body(t, "2c2p", "order1", 1000)
	require.Equal(t, http.StatusCreated, h.charge("k1", body).status)
	h.reconcile()
	require.Equal(t, "paid", h.orderStatus("order1"))
	h.bank("2c2p", "order1", "chargeback")
	h.bank("2c2p", "order1", "chargeback_rejected")
	require.Equal(t, http.StatusOK, h.notifyFor("2c2p", "order1", "told", 3, true)[0].Status)
	require.Equal(t, dispute{told: []string{"dispute_won"}}, h.dispute("order1"), "won before it was heard of")
	require.Equal(t, http.StatusOK, h.notifyFor("2c2p", "order1", "disputed", 2, false)[0].Status)
	require.Equal(t, dispute{told: []string{"dispute_won"}}, h.dispute("order1"), "an opening that comes late")
	require.Equal(t, 1, h.sum("SELECT count(*) FROM payments.movements WHERE kind = 'dispute'"), fmt.Sprint(h.dispute("order1")))
}

func TestAnAppealMovesTheDeadline(t *testing.T) {
	t.Parallel()
	h := setup(t)
	paid := h.expect(http.StatusCreated, h.charge("k", stripeCharge("order1", "pm_card_visa")))
	began := time.Now().Truncate(time.Second)
	inDays := func(days int) time.Time { return began.Add(time.Duration(days) * 24 * time.Hour) }
	report := func(event psp.Event, second, days int) {
		h.toldByStripe(psp.Notification{
			Event: event, Key: fmt.Sprint("webhook:stripe:evt_", second), TradeNo: fmt.Sprint(paid.field(t, "trade_no")),
			DisputeID: "du_1", RespondBy: inDays(days), ReportedAt: began.Add(time.Duration(second) * time.Second),
		})
	}
	readDeadline := func() int { return h.sum("SELECT coalesce(extract(epoch FROM payments.next_deadline()), 0)::bigint") }
	report(psp.EventDisputeOpened, 1, 7)
	report(psp.EventDisputeOpened, 3, 20)
	report(psp.EventDisputeOpened, 2, 7)
	require.EqualValues(t, inDays(20).Unix(), readDeadline(), "an older report changes nothing")

	h.exec("UPDATE payments.cases SET resolved_at = now(), resolved_by = 'ann', reason = 'evidence sent'")
	report(psp.EventDisputeOpened, 4, 20)
	require.Zero(t, readDeadline(), "the same deadline leaves the case resolved")
	report(psp.EventDisputeOpened, 5, 40)
	require.EqualValues(t, inDays(40).Unix(), readDeadline())

	report(psp.EventDisputeWon, 6, 40)
	report(psp.EventDisputeWon, 7, 50)
	require.Zero(t, readDeadline())
	require.Equal(t, dispute{resolved: 1, told: []string{"dispute_opened", "dispute_won"}}, h.dispute("order1"))
}

func TestARadarReviewOpensACase(t *testing.T) {
	t.Parallel()
	h := setup(t)
	paid := h.expect(http.StatusCreated, h.charge("k", stripeCharge("order1", "pm_card_visa")))
	for _, id := range []string{"evt_1", "evt_2"} {
		h.stripeEvent(id, "review.opened", fmt.Sprintf(
			`{"id":"prv_1","object":"review","open":true,"reason":"rule","payment_intent":%q}`, paid.field(t, "trade_no")))
	}
	require.Equal(t, 1, h.sum(`SELECT count(*) FROM payments.cases
		WHERE kind = 'fraud_warning' AND order_id = 'order1'
		  AND detail ->> 'reason' = 'radar_review' AND resolved_at IS NULL`))
}
