package console_test

import (
	"net/http"
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestARepaymentIsRecordedOnceAndLimitsRefunds(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	require.Equal(t, http.StatusCreated, h.charge("wallet", "order-1"))
	order := ann.submit(ann.get("/console/order?id=order-1"), "/console/ask", url.Values{"charge": {h.one(`SELECT movement_id FROM payments.movements`)}})
	record := func(amount, reference string) answered {
		return ann.submit(order, "/console/repayment", url.Values{"amount": {amount}, "reference": {reference}, "reason": {"card closed"}})
	}
	require.Contains(t, record("ten", "T1").text(), "This amount is not clear")
	require.Contains(t, record("3", " ").text(), "Enter a reference")
	require.Contains(t, record("11", "T1").text(), "more than the buyer paid")
	for range 2 {
		page := record("3", "<b>T1</b>")
		require.Contains(t, page.text(), "The repayment of ¥3.00 is recorded.")
		require.Contains(t, page.text(), "Amount, up to ¥7.50")
		require.NotContains(t, page.body, "<b>T1")
	}
	require.Equal(t, "1", h.one(`SELECT count(*)::text FROM payments.journal WHERE event = 'operator_record_repayment' AND detail ? 'actor'`))
	require.NotContains(t, record("7.50", "T2").body, `action="/console/refund"`)
	require.Empty(t, h.refundsAtProviders())
}
