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
	enter := func(amount, reference string) answered {
		return ann.submit(order, "/console/repayment", url.Values{"amount": {amount}, "reference": {reference}, "reason": {"card closed"}})
	}
	record := func(amount, reference string) answered {
		return ann.submit(enter(amount, reference), "/console/repayment", nil)
	}
	require.Contains(t, enter("ten", "T1").text(), "This amount is not clear")
	require.Contains(t, enter("3", " ").text(), "Enter a reference")
	require.Contains(t, enter("3", "T1").text(), "Record a repayment of ¥3.00?")
	require.Equal(t, "0", h.one(`SELECT refunded::text FROM payments.orders`), "the question changes nothing")
	require.Contains(t, record("11", "T1").text(), "more than the buyer paid")
	for range 2 {
		page := record("3", "<b>T1</b>")
		require.Contains(t, page.text(), "The repayment of ¥3.00 is recorded.")
		require.Contains(t, page.text(), "Amount, up to ¥7.50")
		require.NotContains(t, page.body, "<b>T1")
	}
	require.Equal(t, "1", h.one(`SELECT count(*)::text FROM payments.journal WHERE event = 'operator_record_repayment' AND detail ? 'actor'`))
	refunded := record("7.50", "T2")
	require.NotContains(t, refunded.body, `action="/console/refund"`)

	require.Contains(t, refunded.body, "order=order-1&amp;reference=T2")
	require.Equal(t, http.StatusNotFound, ann.get("/console/reverse-repayment?order=order-1&reference=T3").status)
	question := ann.get("/console/reverse-repayment?order=order-1&reference=T2")
	require.Contains(t, question.text(), "Reverse the repayment of ¥7.50?")
	require.Equal(t, http.StatusUnprocessableEntity, ann.submit(question, "/console/reverse-repayment", url.Values{"reason": {" "}}).status)
	require.Equal(t, "1050", h.one(`SELECT refunded::text FROM payments.orders`))
	for range 2 {
		page := ann.submit(question, "/console/reverse-repayment", url.Values{"reason": {"wrong order"}})
		require.Contains(t, page.text(), "reversed the recorded repayment of ¥7.50: wrong order.")
		require.NotContains(t, page.body, "reference=T2")
	}
	require.Equal(t, "300", h.one(`SELECT refunded::text FROM payments.orders`))
	require.Empty(t, h.refundsAtProviders())
}
