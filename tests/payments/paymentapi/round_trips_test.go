package paymentapi_test

import (
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/relay"
)

func TestChargeTakesTwoRoundTripsAndTwoCommits(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	address, err := url.Parse(db.AppURL)
	require.NoError(t, err)
	var requests atomic.Int64
	between, err := relay.Intercept(t.Context(), func() (relay.Copier, relay.Copier) {
		return relay.Inspect(func() error { requests.Add(1); return nil }), io.Copy
	}, address.Host)
	require.NoError(t, err)
	t.Cleanup(between.Close)
	address.Host = between.Address()
	h := setupOn(t, db.URL, address.String())

	// Take the cheapest charge, because some also fill a cache or open a connection.
	var trips []int64
	for i := range 10 {
		order, before := fmt.Sprint("order", i), requests.Load()
		paid := h.expect(http.StatusCreated, h.charge(order, stripeCharge(order, "pm_card_visa")))
		trips = append(trips, requests.Load()-before)
		require.Equal(t, "succeeded", paid.field(t, "status"))
	}
	require.EqualValues(t, 2, slices.Min(trips))
	require.Equal(t, 1, h.sum(`SELECT count(*) FROM (
		SELECT xmin::text FROM guard.idempotency_keys WHERE key = $1
		UNION SELECT xmin::text FROM payments.orders WHERE order_id = $1
		UNION SELECT xmin::text FROM payments.movements WHERE order_id = $1
		UNION SELECT xmin::text FROM payments.journal WHERE order_id = $1
		UNION SELECT xmin::text FROM payments.outbox WHERE order_id = $1) AS writers`, "order9"),
		"the second call stores the whole result in one commit")
	require.Equal(t, true, h.get("/v1/orders/order9").field(t, "deliverable"))
}
