package console_test

import (
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/pspsim"
)

// payTwice pays order-1 twice: first with Alipay, and then on a 2C2P payment page that the buyer had opened earlier.
// It returns the order's page in the console.
func (h *harness) payTwice(v *visitor) answered {
	h.t.Helper()
	return h.payAgainWith(v, "2c2p")
}

// payAgainWith is payTwice with the second payment at the given provider.
func (h *harness) payAgainWith(v *visitor, provider string) answered {
	h.t.Helper()
	require.NoError(h.t, h.simulator.Arm(pspsim.Fault{Provider: provider, Op: "close", Fault: "error_before"}))
	h.simulator.SetBuyer(pspsim.BuyerWaits)
	require.Equal(h.t, http.StatusCreated, h.post("/v1/charges", "page",
		`{"order_id":"order-1","provider":"`+provider+`","amount":1050,"currency":"CNY","subject":"Tea"}`))
	h.simulator.SetBuyer(pspsim.BuyerAtOnce)
	require.Equal(h.t, http.StatusCreated, h.charge("wallet", "order-1"))
	ask := func(provider string) answered {
		id := h.one(`SELECT movement_id FROM payments.movements WHERE provider = $1`, provider)
		return v.submit(v.get("/console/order?id=order-1"), "/console/ask", url.Values{"charge": {id}})
	}
	ask("alipay")
	number := h.one(`SELECT number FROM payments.movements WHERE provider = $1`, provider)
	require.NoError(h.t, h.simulator.Act(provider, number, "pay"))
	page := ask(provider)
	require.Contains(h.t, page.text(), "Paid twice")
	return page
}

// findCase returns the ID of the case of the given kind. Tests cannot assume an ID, because on Citus, IDs do not start
// at 1.
func (h *harness) findCase(kind string) string {
	h.t.Helper()
	return h.one(`SELECT case_id::text FROM payments.cases WHERE kind = $1`, kind)
}

func (h *harness) extraRefundPath() string {
	return "/refund-extra?case=" + h.findCase("second_payment")
}

// refundsAtProviders lists the refunds in the simulator's ledger.
func (h *harness) refundsAtProviders() string {
	var found []string
	for _, entry := range h.simulator.Ledger() {
		if entry.Kind == "refund" {
			found = append(found, fmt.Sprint(entry.Provider, " ", entry.Amount))
		}
	}
	return strings.Join(found, ", ")
}

func TestACaseRefundsItsExtraPaymentOnce(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	order := h.payTwice(ann)
	require.Contains(t, order.body, `href="/console`+h.extraRefundPath()+`"`)
	const warning = "This form refunds the order's own payment, made with Alipay, not the extra one."
	require.Contains(t, order.text(), warning)
	require.Contains(t, ann.fill(order, "1").text(), warning)

	confirm := ann.get("/console" + h.extraRefundPath())
	require.Equal(t, "Refund the extra payment of ¥10.50?", confirm.title())
	require.Empty(t, h.refundsAtProviders())
	var clicks sync.WaitGroup
	for range 4 {
		clicks.Go(func() { ann.submit(confirm, "/console/refund-extra", nil) })
	}
	clicks.Wait()
	page := ann.get("/console/order?id=order-1")
	if strings.Contains(page.body, `action="/console/ask"`) { // another click had the order locked, which leaves the refund to the reconciler
		ann.submit(page, "/console/ask", nil)
	}
	page = ann.submit(confirm, "/console/refund-extra", nil)
	require.Equal(t, "2c2p 1050", h.refundsAtProviders())
	require.Contains(t, page.text(), "This concerns only the extra payment. ¥10.50 was refunded.")
	require.Contains(t, page.text(), "ann asked for a refund of the extra payment of ¥10.50.")
	require.NotContains(t, page.text(), warning)
	require.Equal(t, "paid 0", h.one(`SELECT status || ' ' || refunded FROM payments.orders`))
	require.Equal(t, "0", h.one(`SELECT count(*)::text FROM payments.outbox WHERE kind = 'refund_notice'`))
}

func TestACasesWebhookFollowsItsOrder(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.payTwice(h.ann())
	readPayload := func() string {
		events, err := outbox.List(t.Context(), h.conn, outbox.Filter{OrderID: "order-1"}, outbox.MaxListed)
		require.NoError(t, err)
		at := slices.IndexFunc(events, func(e outbox.Delivery) bool { return e.Kind == "case_opened" })
		require.NotContains(t, string(events[at].Payload), `"state"`)
		return string(events[at].Payload)
	}
	require.Contains(t, readPayload(), "in full in 2C2P's merchant portal")
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "back", `{"order_id":"order-1","amount":1050}`))
	require.Contains(t, readPayload(), "¥10.50 of the order's own payment has gone back")
}

func TestTheButtonRetriesAFailedRefund(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.payTwice(ann)
	// Queue a refund and record that the provider declined it, as happens when the merchant's balance is too low.
	id := h.one(`SELECT r ->> 'refund_id' FROM payments.operator_refund_extra('shop', ` + h.findCase("second_payment") + `, 0, 'ann') AS r`)
	require.Contains(t, ann.get("/console/cases").text(), "Do not refund anything: this payment is being refunded.")
	_, err := h.conn.Exec(t.Context(), `SELECT payments.record_evidence('shop', 'order-1', $1, '{"source": "response", "result": "declined"}', 0)`, id)
	require.NoError(t, err)
	require.Equal(t, "refused", h.one(`SELECT failure_kind FROM payments.movements WHERE kind = 'refund'`))

	page := ann.submit(ann.get("/console"+h.extraRefundPath()), "/console/refund-extra", nil)
	require.Contains(t, page.text(), "This concerns only the extra payment. ¥10.50 was refunded.")
	require.Equal(t, "2c2p 1050", h.refundsAtProviders())
	require.Equal(t, id+" automatic", h.one(`SELECT string_agg(number || ' ' || origin, ', ') FROM payments.movements WHERE kind = 'refund'`))
}

func TestTheButtonGoesAfterAFinalRejection(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.payAgainWith(ann, "wechat")
	rejection := pspsim.Fault{Provider: "wechat", Op: "refund", Fault: "decline", Code: "USER_ACCOUNT_ABNORMAL"}
	require.NoError(t, h.simulator.Arm(rejection))
	confirm := ann.get("/console" + h.extraRefundPath())
	ann.submit(confirm, "/console/refund-extra", nil)
	for _, path := range []string{"", "/cases", "/order?id=order-1", h.extraRefundPath()} {
		page := ann.get("/console" + path)
		require.NotContains(t, page.body, "/console/refund-extra", path)
		require.Contains(t, page.text(), "Pay the buyer ¥10.50 in another way", path)
	}

	// A colleague still has the confirmation open, and the buyer may have been repaid by now.
	h.exec(forgetForms)
	require.Contains(t, ann.submit(confirm, "/console/refund-extra", nil).text(), "Nothing was sent")
	require.Empty(t, h.refundsAtProviders())
}

func TestAdviceFollowsARefundOfTheFirstPayment(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	order := h.payTwice(ann)
	stale := ann.get("/console" + h.extraRefundPath())
	ann.submit(ann.fill(order, "10.50"), "/console/refund", nil)
	const advice = "¥10.50 of the order's own payment has gone back to the buyer"
	for _, path := range []string{"", "/cases", "/order?id=order-1", h.extraRefundPath()} {
		require.Contains(t, ann.get("/console"+path).text(), advice, path)
	}
	require.Contains(t, ann.submit(stale, "/console/refund-extra", nil).text(), "Nothing was sent")
	require.Equal(t, "alipay 1050", h.refundsAtProviders())
	ann.submit(ann.get("/console"+h.extraRefundPath()), "/console/refund-extra", nil)
	require.Equal(t, "alipay 1050, 2c2p 1050", h.refundsAtProviders(), "the operator has read the warning")
}

func TestTheButtonRefundsNoOtherPayment(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.payTwice(ann)
	confirm := ann.get("/console" + h.extraRefundPath())
	_, err := h.conn.Exec(t.Context(), `SELECT payments.open_case('shop', 'paid_after_close', 'order-1', $1, 'own', '{}')`,
		h.one(`SELECT paid_charge_id FROM payments.orders`))
	require.NoError(t, err)
	require.Contains(t, ann.submit(confirm, "/console/refund-extra", url.Values{"case": {h.findCase("paid_after_close")}}).text(), "Nothing was sent")
	require.Equal(t, http.StatusNotFound, ann.submit(confirm, "/console/refund-extra", url.Values{"case": {"9"}}).status)
	_, err = h.conn.Exec(t.Context(), `SELECT payments.open_recovery(now())`)
	require.NoError(t, err)
	require.Contains(t, ann.submit(confirm, "/console/refund-extra", nil).text(), "Nothing was sent or recorded: the database may have lost")
	require.Empty(t, h.refundsAtProviders())
}

func TestResolvingACaseWithoutAnOrder(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	_, err := h.conn.Exec(t.Context(), `SELECT payments.open_case('', 'unknown_order', 'nobodys', NULL, 'T1', '{}')`)
	require.NoError(t, err)
	page := ann.submit(ann.get("/console/cases"), "/console/case", url.Values{"reason": {"another shop's"}})
	require.Equal(t, http.StatusOK, page.status)
	require.Contains(t, page.text(), "The case is closed.")
}

func TestSwitchingMethodsIsNoFailure(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.simulator.SetBuyer(pspsim.BuyerWaits)
	require.Equal(t, http.StatusCreated, h.post("/v1/charges", "first", `{"order_id":"order-1","provider":"wechat","amount":1050,"currency":"CNY","subject":"Tea"}`))
	require.Equal(t, http.StatusCreated, h.charge("second", "order-1"))
	require.Equal(t, "replaced", h.one(`SELECT failure_code FROM payments.movements WHERE provider = 'wechat'`))
	require.Contains(t, ann.get("/console/order?id=order-1").text(), "The buyer switched to Alipay.")
	require.Contains(t, ann.get("/console/payments").text(), "closed The buyer switched to another payment method.")
}
