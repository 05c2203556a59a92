package reconciliation_test

import (
	"strconv"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAFailedRefundDoesNotExplainAnotherOfItsAmount(t *testing.T) {
	t.Parallel()
	s := openStripeShop(t)
	s.Exec("UPDATE payments.movements SET idempotency_key = '', origin = 'external' WHERE kind = 'refund'")
	s.Import([]byte(stripeReport("-30.00,refund,pi_1,re_1", "30.00,refund_failure,pi_1,re_1", "-30.00,refund,pi_1,re_2")), noDay)
	require.Equal(t, []string{"unknown_refund"}, s.Query("SELECT coalesce(difference, 'ok') FROM payments.statement_lines WHERE refund_trade_no = 're_2'"))
}

func TestARefundThatOnlyAStatementShowsCountsAndARecordedRepaymentHasNoLine(t *testing.T) {
	t.Parallel()
	s := openStripeShop(t)
	const paid = "FROM payments.movements WHERE trade_no = 'pi_1'"
	merchant, orderID := s.Query("SELECT merchant " + paid)[0], s.Query("SELECT order_id " + paid)[0]
	refundable := func() int {
		amount, err := strconv.Atoi(s.Query("SELECT payments.operator_order($1, $2) ->> 'refundable'", orderID, merchant)[0])
		require.NoError(t, err)
		return amount
	}
	before := refundable()
	require.Contains(t, s.Query("SELECT payments.operator_record_repayment($1, $2, 'T1', 500, 'Ann', 'card closed')", merchant, orderID)[0], `"outcome": "recorded"`)
	s.Import([]byte(stripeReport("-30.00,refund,pi_1,re_1", "-5.00,refund,pi_1,re_2")), noDay)
	require.Equal(t, []string{"unknown_refund"}, s.Query("SELECT coalesce(difference, 'ok') FROM payments.statement_lines WHERE refund_trade_no = 're_2'"))
	require.Equal(t, before-1000, refundable())
	for _, id := range s.Query("SELECT case_id::text FROM payments.cases WHERE kind = 'unknown_refund'") {
		s.Exec("SELECT payments.operator_resolve_case($1::text::bigint, 'Ann', 'finance made it')", id)
	}
	require.Equal(t, before-1000, refundable())
}

func TestAnImportOpensNoCaseForAnExcessThatItsOwnLinesUndo(t *testing.T) {
	t.Parallel()
	s := openStripeShop(t)
	s.Import([]byte(stripeReport("-90.00,refund,pi_1,re_2", "90.00,refund_failure,pi_1,re_2")), noDay)
	require.Equal(t, []string{"unknown_refund", "unknown_refund"},
		s.Query("SELECT kind FROM payments.cases WHERE kind IN ('unknown_refund', 'refunded_twice')"))
}
