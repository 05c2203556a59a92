package paymentapi_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"
)

// If a migration removes a function or table that a request needs, the client is told to retry. The retry can use the
// same idempotency key.
func TestRequestsDuringASchemaChange(t *testing.T) {
	t.Parallel()
	h := setupAlone(t)
	charge := func() answer { return h.charge("k1", chargeBody("order-1", 1000)) }
	order := func() answer {
		return h.post("/v1/orders", "k2", `{"order_id":"known","amount":1000,"currency":"CNY"}`)
	}
	for _, test := range []struct {
		kind, name string
		ask        func() answer
	}{
		{"TABLE", "orders", func() answer { return h.get("/v1/orders/known") }},
		{"FUNCTION", "create_order", order},
		{"TABLE", "movements", charge},
	} {
		h.exec("ALTER " + test.kind + " payments." + test.name + " RENAME TO gone")
		got := test.ask()
		require.Equal(t, http.StatusServiceUnavailable, got.status, got.body)
		require.Equal(t, "database_unavailable", got.field(t, "code"))
		require.NotEmpty(t, got.header.Get("Retry-After"))
		h.exec("ALTER " + test.kind + " payments.gone RENAME TO " + test.name)
	}
	require.Equal(t, http.StatusCreated, charge().status)
	require.Equal(t, http.StatusCreated, order().status)
	require.Equal(t, 1, h.charges("order-1"))
}
