package paymentapi_test

import (
	"crypto/rand"
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

func (h *harness) put(path, body string, header http.Header) answer {
	h.t.Helper()
	got, err := h.send(h.t.Context(), http.MethodPut, path, body, header)
	require.NoError(h.t, err)
	return got
}

func (h *harness) putStock(sku string, onHand int) {
	h.t.Helper()
	body := fmt.Sprintf(`{"on_hand":%d}`, onHand)
	h.expect(http.StatusOK, h.put("/v1/stock/"+url.PathEscape(sku), body, key(rand.Text())))
}

func TestOpenAPIExampleWithItemsIsPaid(t *testing.T) {
	t.Parallel()
	h := setup(t)
	document, err := description()
	require.NoError(t, err)
	path := document.model.Paths.Value
	example := func(operation *openapi3.Operation) string {
		body, err := json.Marshal(operation.RequestBody.Value.Content["application/json"].Example)
		require.NoError(t, err)
		return string(body)
	}
	h.expect(http.StatusCreated, h.post("/v1/orders", "order", example(path("/v1/orders").Post)))
	refused := h.expect(http.StatusConflict, h.charge("pay", example(path("/v1/charges").Post)))
	require.Equal(t, `Unknown SKU "tea". Set its stock first: PUT /v1/stock/tea`, refused.field(t, "detail"))
	h.expect(http.StatusOK, h.put("/v1/stock/tea", example(path("/v1/stock/{sku}").Put), key("stock")))
	h.expect(http.StatusCreated, h.charge("pay", example(path("/v1/charges").Post)))
	h.notifyOnce("order-1", "paid")
	require.Equal(t, "paid", h.orderStatus("order-1"))
	require.JSONEq(t, `{"sku":"tea","on_hand":8,"reserved":0,"available":8}`, h.get("/v1/stock/tea").body)
}

func TestStockChanges(t *testing.T) {
	t.Parallel()
	h := setup(t)
	h.simulator.SetBuyer(pspsim.BuyerWaits)
	const sku = ` 茶/"green", (a\b) `
	path := "/v1/stock/" + url.PathEscape(sku)
	adjust := func(key, delta string) answer { return h.post(path+"/adjustments", key, `{"delta":`+delta+`}`) }
	require.Equal(t, sku, h.expect(http.StatusNotFound, adjust("a", "3")).field(t, "sku"))
	h.expect(http.StatusOK, h.put(path, `{"on_hand":1}`, key("set")))
	h.expect(http.StatusCreated, h.post("/v1/orders", "o", fmt.Sprintf(`{"order_id":"o1","amount":1000,"currency":"CNY","items":[{"sku":%q,"quantity":2}]}`, sku)))
	require.Contains(t, h.expect(http.StatusConflict, h.charge("pay", chargeBody("o1", 1000))).body, "2 ordered, 1 available")

	first := h.expect(http.StatusOK, adjust("a", "3"))
	require.Equal(t, first.body, adjust("a", "3").body)
	h.expect(http.StatusUnprocessableEntity, adjust("a", "4"))
	require.True(t, h.put(path, `{"on_hand":1}`, key("set")).replayed())
	h.expect(http.StatusCreated, h.charge("pay", chargeBody("o1", 1000)))
	for _, refused := range []answer{adjust("b", "-3"), adjust("b", "9007199254740991"), h.put(path, `{"on_hand":1}`, key("b"))} {
		require.Equal(t, "stock_out_of_range", refused.field(t, "code"))
		require.Contains(t, refused.body, `"reserved":2`)
	}
	require.Equal(t, 0.0, h.expect(http.StatusOK, h.put(path, `{"on_hand":2}`, key("two"))).field(t, "available"))
	h.putStock(sku, 4)
	for _, body := range []string{`{}`, `{"on_hand":null}`, `{"on_hand":-1}`, `{"on_hand":1.5}`, `{"on_hand":5,"delta":1}`} {
		h.expect(http.StatusBadRequest, h.put(path, body, key("invalid")))
	}
	require.Contains(t, h.expect(http.StatusBadRequest, h.put(path, `{"on_hand":9}`, nil)).body, "idempotency_key_missing")
	h.expect(http.StatusBadRequest, h.get("/v1/stock/%ff"))
	h.exec("UPDATE payments.api_keys SET may = 'charge' WHERE merchant = 'other'")
	h.expect(http.StatusForbidden, h.put(path, `{"on_hand":9}`,
		http.Header{"Authorization": {"Bearer " + otherAPIKey}, "Idempotency-Key": {"other"}}))
	h.putStock("b", 7)
	h.putStock("a", 0)
	require.Equal(t, []any{2.0, 0.0, 7.0}, h.column("stock", "available"))
}
