package paymentapi_test

import (
	"net/http"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// press opens a payment's page as a browser does, and presses one of its buttons.
func press(t *testing.T, address, button string) {
	t.Helper()
	opened, err := http.Get(address) //nolint:noctx // a test's browser
	require.NoError(t, err)
	require.NoError(t, opened.Body.Close())
	pressed, err := http.PostForm(opened.Request.URL.String(), url.Values{"do": {button}}) //nolint:noctx // as before
	require.NoError(t, err)
	require.NoError(t, pressed.Body.Close())
	require.Equal(t, http.StatusOK, pressed.StatusCode)
}

// The methods for a website (page), a mobile site (wap) and an app each return a signed link, at which the buyer pays.
func TestAlipayByLink(t *testing.T) {
	t.Parallel()
	h := setup(t, func(o *setupOptions) { o.sim.Buyer = pspsim.BuyerWaits })
	for method, next := range map[string]string{"page": "payment_url", "wap": "payment_url", "app": "order_string"} {
		got := h.charge("k-"+method, `{"order_id":"order.`+method+`","provider":"alipay","method":"`+method+`","amount":1000,"currency":"CNY"}`)
		require.Equal(t, http.StatusCreated, got.status, got.body)
		require.Equal(t, "pending", got.field(t, "status"))
		link, _ := got.field(t, "next_action").(map[string]any)[next].(string)
		if method == "app" {
			link = h.sim.URL + "/alipay/gateway.do?" + link
		}
		press(t, link, "pay")
		h.reconcile()
		require.Equal(t, "paid", h.orderStatus("order."+method))
	}
}

// A refund that the buyer's card cannot receive waits until an operator names another
// destination.
func TestUndeliveredRefundIsSentOn(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("k1", strings.Replace(chargeBody("order-1", 1000), "alipay", "wechat", 1)).status)
	h.reconcile()
	require.Equal(t, "paid", h.orderStatus("order-1"))
	h.armWith(map[string]any{"provider": "wechat", "op": "refund", "fault": "undelivered"})
	refunded := h.post("/v1/refunds", "k2", `{"order_id":"order-1","refund_id":"r1","amount":300}`)
	require.Equal(t, http.StatusCreated, refunded.status, refunded.body)
	h.reconcile()
	require.Equal(t, 1, h.sum(`SELECT count(*) FROM payments.cases WHERE kind = 'refund_undelivered' AND resolved_at IS NULL`))

	told, err := h.service.Deliver(t.Context(), "merchant", "r1", map[string]string{"type": "MERCHANT_BANK_CARD"})
	require.NoError(t, err)
	require.Equal(t, psp.ToMerchant, told.Destination, "%+v", told)
	h.reconcile()
	require.Equal(t, "paid", h.orderStatus("order-1"), "the money went to the merchant, so the buyer is still owed it")
	_, err = h.service.Deliver(t.Context(), "other", "r1", nil)
	require.ErrorIs(t, err, payments.ErrNotFound)
}

// A refund that fails for lack of funds succeeds once the merchant's account has money. It
// keeps its reference, because a new one could refund twice.
func TestRefundOnceThereIsMoney(t *testing.T) {
	t.Parallel()
	h := setup(t)
	for _, provider := range []string{"alipay", "wechat"} {
		order := "order-" + provider
		require.Equal(t, http.StatusCreated, h.charge("k-"+provider, strings.Replace(chargeBody(order, 1000), "alipay", provider, 1)).status)
		h.reconcile()
		h.armWith(map[string]any{"provider": provider, "op": "refund", "fault": "low_balance"})
		body := `{"order_id":"` + order + `","refund_id":"r-` + provider + `","amount":300}`
		refused := h.post("/v1/refunds", "first-"+provider, body)
		require.Equal(t, http.StatusPaymentRequired, refused.status, refused.body)
		again := h.post("/v1/refunds", "second-"+provider, body)
		require.Equal(t, http.StatusCreated, again.status, again.body)
		require.Equal(t, 1, h.sum(`SELECT count(DISTINCT number) FROM payments.movements WHERE order_id = $1 AND kind = 'refund'`, order))
	}
}
