package console_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrderIDOfSeveralMerchants(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("pay-1", "order-1"))
	_, err := h.conn.Exec(t.Context(), `
		INSERT INTO payments.orders (merchant, order_id, listed, amount, currency, status, metadata, created_at, updated_at)
		VALUES ('tea', 'order-1', true, 100, 'CNY', 'pending', '{"note": "<b>"}', now(), now());
		SELECT payments.cancel_order('tea', 'order-1'), payments.record_delivery('tea', 'order-1', 'order_closed', '', 1, true, 'HTTP 204')`)
	require.NoError(t, err)
	ann := h.ann()
	for _, path := range []string{"/order?id=order-1", "/search?q=order-1", "/orders"} {
		page := ann.get("/console" + path)
		require.Contains(t, page.body, "id=order-1&amp;merchant=tea", path)
		require.Contains(t, page.body, "id=order-1&amp;merchant=shop", path)
	}
	require.NotContains(t, ann.get("/console/orders?merchant=tea").body, "merchant=shop")
	require.NotContains(t, ann.get("/console/order?id=order-1&merchant=shop").body, "order_closed")

	page := ann.get("/console/order?id=order-1&merchant=tea")
	require.NotContains(t, page.body, "pay-1")
	require.Contains(t, page.body, "&lt;b&gt;")
	require.Contains(t, page.text(), "HTTP 204")
	require.Contains(t, ann.submit(page, "/console/resend", nil).text(), "queued for delivery")
	require.Equal(t, "tea ann", h.one(`SELECT merchant || ' ' || (detail ->> 'actor') FROM payments.journal JOIN payments.outbox USING (merchant)
		WHERE event = 'operator_resend' AND delivered_at IS NULL`))
}
