package paymentapi_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
)

// An API key may do only what its permission allows, and the refusal names that permission.
func TestRights(t *testing.T) {
	t.Parallel()
	h := setup(t)
	require.Equal(t, http.StatusCreated, h.charge("paid", chargeBody("order-1", 1000)).status)
	order := `{"amount":1000,"currency":"CNY"}`
	calls := []struct {
		method, path, body string
		needs              apikeys.Permission
	}{
		{http.MethodGet, "/v1/orders/order-1", "", apikeys.MayRead},
		{http.MethodGet, "/v1/orders", "", apikeys.MayRead},
		{http.MethodPost, "/v1/orders", order, apikeys.MayCharge},
		{http.MethodPost, "/v1/charges", chargeBody("order-2", 1000), apikeys.MayCharge},
		{http.MethodPost, "/v1/orders/nobodys/cancel", "", apikeys.MayCharge},
		{http.MethodPost, "/v1/orders/nobodys/erase", "", apikeys.MayRefund},
		{http.MethodPost, "/v1/orders/nobodys/import", "{}", apikeys.MayRefund},
		{http.MethodPost, "/v1/orders/nobodys/refuse", "", apikeys.MayRefund},
		{http.MethodPost, "/v1/refunds", `{"order_id":"nobodys","amount":1}`, apikeys.MayRefund},
	}
	for may, says := range map[apikeys.Permission]string{
		apikeys.MayRead: "This API key may read;", apikeys.MayCharge: "This API key may read and charge;", apikeys.MayRefund: "",
	} {
		apiKey, err := apikeys.Create(t.Context(), h.owner, "merchant", "", may)
		require.NoError(t, err)
		for _, call := range calls {
			header := key(string(may) + call.path)
			header.Set("Authorization", "Bearer "+apiKey)
			got, err := h.send(t.Context(), call.method, call.path, call.body, header)
			require.NoError(t, err)
			if may.Includes(call.needs) {
				require.NotEqual(t, http.StatusForbidden, got.status, "%s %s with a key that may %s", call.method, call.path, may)
				continue
			}
			require.Equal(t, http.StatusForbidden, got.status, "%s %s with a key that may %s", call.method, call.path, may)
			require.Equal(t, "not_permitted", got.field(t, "code"))
			require.Contains(t, got.field(t, "detail"), says)
		}
	}
	require.Zero(t, h.sum(`SELECT count(*) FROM guard.idempotency_keys WHERE key LIKE 'read%'`), "what is refused claims nothing")
}
