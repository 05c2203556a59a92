package reconciliation_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/statements"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/statementtest"
)

func TestLogListsRepaymentsApartFromTheProvidersMoney(t *testing.T) {
	t.Parallel()
	s := statementtest.NewShop(t, pgtest.New(t))
	order := "order-" + s.Pay("alipay", "tea1", 1000, noon, true)
	s.Commit()
	export := func(period statements.Period) string {
		var log strings.Builder
		require.NoError(t, s.Owner.WriteLogCSV(t.Context(), &log, period))
		return log.String()
	}
	before := export(november)
	s.Exec("SELECT payments.operator_record_repayment('tea', $1, 'T1', 300, 'ann', 'card closed')", order)
	s.Exec("SELECT payments.operator_record_repayment('tea', $1, 'T2', 200, 'ann', 'card closed')", order)
	s.Exec("SELECT payments.operator_reverse_repayment('tea', $1, 'T2', 'ann', 'it came back')", order)
	s.Exec("UPDATE payments.movements SET created_at = $1, updated_at = $2 WHERE origin = 'manual'", noon, noon.AddDate(0, 1, 0))

	added, isUnchanged := strings.CutPrefix(export(november), before)
	require.True(t, isUnchanged)
	require.Regexp(t, `(?m)^repayment,2025-11-18,2025-11-18 14:00:00,alipay,repayment,order-.*,T1,,no,,CNY,CNY,1,-3.00,`, added)
	require.Regexp(t, `(?m)^repayment_total,,,alipay,repayment,.*,CNY,CNY,2,-5.00,0.00,0.00,0.00,0.00,0.00,0.00,0.00,`, added)
	require.NotContains(t, added, "reversed")
	require.Regexp(t, `(?m)^repayment,2025-12-18,.*,repayment_reversed,order-.*,T2,,no,,CNY,CNY,1,2.00,`, export(statements.MonthOf(noon.AddDate(0, 1, 0))))
}
