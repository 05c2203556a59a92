//go:build slow

package console_test

import (
	"encoding/hex"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestADumpHasNoErasedText(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	const charge = `{"order_id":"order-1","provider":"alipay","amount":1050,"currency":"CNY","subject":"TeaForMeiLi","metadata":{"name":"MeiLi"}`
	require.Equal(t, http.StatusCreated, h.post("/v1/orders", "order", `{"order_id":"order-1","amount":1050,"currency":"CNY","metadata":{"email":"MeiLi@example.com"}}`))
	h.simulator.SetBuyer(pspsim.BuyerWaits)
	require.Equal(t, http.StatusCreated, h.post("/v1/charges", "link", charge+`,"method":"page"}`))
	require.Contains(t, h.one(`SELECT next_action::text FROM payments.movements`), "MeiLi", "Alipay's link has the subject")
	require.Equal(t, http.StatusConflict, h.post("/v1/orders/order-1/erase", "", ""), "the buyer needs the link")
	h.simulator.SetBuyer(pspsim.BuyerAtOnce)
	require.Equal(t, http.StatusCreated, h.post("/v1/charges", "card", `{"order_id":"order-1","provider":"stripe","amount":1050,"currency":"CNY",
		"payment_method":"pm_card_visa","subject":"TeaForMeiLi","metadata":{"name":"MeiLi"}}`))
	_, err := h.conn.Exec(t.Context(), `SELECT payments.record_evidence('shop', 'order-1', $1, '{"source": "query", "result": "closed", "conclusive": true}')`,
		h.one(`SELECT movement_id FROM payments.movements WHERE provider = 'alipay'`))
	require.NoError(t, err)
	require.Equal(t, http.StatusCreated, h.post("/v1/refunds", "back", `{"order_id":"order-1","amount":50,"reason":"MeiLi asked","metadata":{"for":"MeiLi"}}`))
	require.Equal(t, http.StatusCreated, h.payByCard("order-2", "pm_card_visa", 700, "USD", `,"metadata":{"name":"SomebodyElse"}`))
	h.summarize()

	dump := func() string {
		program := filepath.Join(h.one(`SELECT setting FROM pg_config WHERE name = 'BINDIR'`), "pg_dump")
		output, err := exec.CommandContext(t.Context(), program, "--data-only", "--schema", "guard", "--schema", "payments", h.db.URL).Output()
		require.NoError(t, err)
		return string(output)
	}
	stored := hex.EncodeToString([]byte("MeiLi"))
	require.Contains(t, dump(), "MeiLi")
	for range 2 {
		require.Equal(t, http.StatusOK, h.post("/v1/orders/order-1/erase", "", ""))
	}
	require.Equal(t, http.StatusNotFound, h.post("/v1/orders/none/erase", "", ""))
	require.Contains(t, dump(), stored, "responses are replayed until their keys expire")
	pgtest.RunScript(t, h.conn, "UPDATE guard.idempotency_keys SET "+pgtest.Backdate("3 days", "created_at", "locked_at", "lease_until", "completed_at", "expires_at"))
	_, err = h.conn.Exec(t.Context(), "CALL guard.purge()")
	require.NoError(t, err)
	h.summarize()

	after := dump()
	require.NotContains(t, after, "MeiLi")
	require.NotContains(t, after, stored)
	require.Contains(t, after, "SomebodyElse")
	require.Equal(t, "order-2", h.one(`SELECT string_agg(order_id, ' ') FROM payments.search_terms`))
	require.Equal(t, "1", h.one(`SELECT count(*)::text FROM payments.journal WHERE event = 'order_erased'`))
	page := ann.get("/console/order?" + url.Values{"id": {"order-1"}}.Encode())
	require.Contains(t, page.text(), "¥0.50 of it was refunded.")
	require.Contains(t, ann.submit(ann.fill(page, "1"), "/console/refund", nil).text(), "¥1.00 was refunded.")
}
