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
	refundable := func() int {
		amount, err := strconv.Atoi(s.Query("SELECT payments.operator_order(order_id, merchant) ->> 'refundable' " + paid)[0])
		require.NoError(t, err)
		return amount
	}
	before := refundable()
	require.Equal(t, []string{"recorded"}, s.Query("SELECT payments.operator_record_repayment(merchant, order_id, 'T1', 500, 'Ann', 'card closed') ->> 'outcome' "+paid))
	s.Import([]byte(stripeReport("-30.00,refund,pi_1,re_1", "-5.00,refund,pi_1,re_2")), noDay)
	require.Equal(t, []string{"unknown_refund"}, s.Query("SELECT coalesce(difference, 'ok') FROM payments.statement_lines WHERE refund_trade_no = 're_2'"))
	require.Equal(t, before-1000, refundable())
	s.Exec("SELECT payments.operator_resolve_case(case_id, 'Ann', 'finance made it') FROM payments.cases WHERE kind = 'unknown_refund'")
	require.Equal(t, before-1000, refundable())
}
