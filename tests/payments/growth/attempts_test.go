//go:build slow

package growth

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
)

// copyAttempt copies the first charge or refund of an order that has the status $2, until there are $3 of them. Each
// copy has its journal entries and its webhook.
const copyAttempt = `
WITH attempts AS (
    SELECT * FROM payments.movements WHERE order_id = $1 AND kind || ' ' || status = $2
), copies AS (
    SELECT m.movement_id AS original, r.*
      FROM (SELECT * FROM attempts ORDER BY created_at LIMIT 1) AS m,
           generate_series(1001 + (SELECT count(*) FROM attempts), 1000 + $3::int) AS n,
           jsonb_populate_record(NULL::payments.movements, to_jsonb(m) || jsonb_build_object(
               'movement_id', m.movement_id || n, 'number', m.number || n, 'trade_no', m.trade_no || n,
               'idempotency_key', m.idempotency_key || n,
               'created_at', m.created_at + n * interval '1 microsecond')) AS r
), entries AS (
    INSERT INTO payments.journal (merchant, order_id, charge_id, event, detail, at)
    SELECT j.merchant, j.order_id, coalesce(c.of_id, c.movement_id), j.event, j.detail, j.at
      FROM copies AS c JOIN payments.journal AS j
        ON j.order_id = $1 AND coalesce(j.detail ->> 'refund_id', j.charge_id) = c.original
), events AS (
    INSERT INTO payments.outbox
    SELECT r.* FROM copies AS c JOIN payments.outbox AS e ON e.order_id = $1 AND e.reference = c.original,
           jsonb_populate_record(e, jsonb_build_object('reference', c.movement_id)) AS r
)
INSERT INTO payments.movements
SELECT r.* FROM copies AS c, jsonb_populate_record(NULL::payments.movements, to_jsonb(c)) AS r`

// A card tester makes thousands of attempts on one order, and a shop may refund one payment as often.
func TestOneOrderWithManyAttempts(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	client := apiclient.Client{URL: s.url, APIKey: "sk_test_shop", Header: apiclient.JSON}
	require.Equal(t, http.StatusPaymentRequired, client.Post(t.Context(), "/v1/charges", "declined", `{"order_id":"tested",
		"provider":"stripe","payment_method":"pm_card_chargeDeclined","amount":1000,"currency":"CNY"}`).Status)
	countListBuffers := func(attempts int) int {
		s.exec(copyAttempt, "tested", "charge failed", attempts)
		s.send("shop", http.MethodGet, "/console/payments", "") // A connection's first call also plans its queries.
		before := s.countBuffers()
		page := s.send("shop", http.MethodGet, "/console/payments", "")
		require.Equal(t, 50, strings.Count(page, ">tested</a>"))
		return s.countBuffers() - before
	}
	few, many := countListBuffers(200), countListBuffers(2000)
	t.Logf("the list of payments reads %d buffers with 200 attempts, and %d with 2,000", few, many)
	require.LessOrEqual(t, many, 3*few)

	require.Equal(t, http.StatusCreated, client.Post(t.Context(), "/v1/charges", "paid",
		`{"order_id":"refunded",`+card+`,"amount":5000,"currency":"CNY"}`).Status)
	s.refund("refunded", 1)
	s.exec(copyAttempt, "refunded", "refund succeeded", 2000)
	for _, order := range []string{"tested", "refunded"} {
		page := s.send("shop", http.MethodGet, "/console/order?id="+order, "")
		t.Logf("the page of the order %q has %d bytes", order, len(page))
		require.Less(t, len(page), 500_000)
		require.Contains(t, page, "rows=1000")
	}
	require.Contains(t, s.send("shop", http.MethodGet, "/console/order?id=refunded", ""), "¥20.00 of it was refunded")
	all := s.send("shop", http.MethodGet, "/console/order?id=tested&rows=10000", "")
	require.Equal(t, 2000, strings.Count(all, "state-failed"))
}
