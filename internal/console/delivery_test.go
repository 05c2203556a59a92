package console_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOrderPageSaysWhetherToDeliver(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	require.Equal(t, http.StatusCreated, h.post("/v1/charges", "k1",
		`{"order_id":"order-1","provider":"stripe","payment_method":"pm_card_visa","amount":1050,"currency":"CNY"}`))
	require.Contains(t, ann.get("/console/order?id=order-1").text(), "Deliverable.")

	require.Equal(t, http.StatusOK, h.post("/v1/orders/order-1/refuse", "", ""))
	page := ann.get("/console/order?id=order-1").text()
	require.Contains(t, page, "Not deliverable: the shop has refused the order.")
	require.Contains(t, page, "we refund this order automatically")
	require.Contains(t, page, "The shop refused to deliver the order.")
}

func TestStaffRefuseAnOrder(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	require.Equal(t, http.StatusCreated, h.post("/v1/charges", "k1",
		`{"order_id":"order-1","provider":"stripe","payment_method":"pm_card_visa","amount":1050,"currency":"CNY"}`))
	require.Contains(t, ann.get("/console/deliver?order=order-1").text(), orderChanged)
	form := ann.get("/console/refuse?order=order-1")
	require.Contains(t, form.text(), "or open a case if we cannot", "a refusal does not always refund")
	refuse := func(reason string) string {
		return ann.submit(form, "/console/refuse", url.Values{"order": {"order-1"}, "reason": {reason}}).text()
	}
	require.Contains(t, refuse(" "), "Give a reason")
	require.Contains(t, refuse("sold out"), "refused the order: sold out.")
	require.Contains(t, refuse("too late"), orderChanged)
	require.Contains(t, ann.get("/console/orders?state=owed").text(), "Not deliverable: the shop has refused")
}
