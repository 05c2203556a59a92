package console_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/reconciliation"
)

func TestStatementsPage(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	require.Contains(t, ann.get("/console/statements").text(), "No statement of this day was read.")
	file := strings.NewReader(`created,currency,gross,fee,reporting_category,payment_intent_id,payment_metadata[order_id],payment_metadata[charge_id]
2026-12-18 09:20:11,usd,100.00,3.20,charge,pi_1,<b>tea,ch_01a293889b81770299d25e292ed0add7
`)
	_, err := (&reconciliation.Books{DB: h.db.Pool(t)}).Import(t.Context(), file, file.Size(), time.Time{})
	require.NoError(t, err)
	page := ann.get("/console/statements?day=2026-12-18")
	require.Contains(t, page.text(), "Stripe UTC US$100.00 1 in all US$0.00 0 in all US$0.00 0 in all US$3.20 US$0.00 US$0.00 0 in all US$100.00")
	require.Contains(t, page.text(), "paid there, not here")
	require.Contains(t, page.text(), "Look at the order, then deliver it or refund the payment in Stripe's dashboard.")
	require.NotContains(t, page.body, "<b>tea")
	require.Contains(t, ann.get("/console/cases").text(), "Stripe's statement of 18 December has a payment of US$100.00 that is not recorded here.")
	require.Contains(t, ann.get("/console/statements?lang=zh&day=2026-12-18").text(), "请核实订单，然后发货，或在 Stripe 管理平台退款。")
	require.Equal(t, http.StatusNotFound, ann.get("/console/statements?day=yesterday").status)
}
