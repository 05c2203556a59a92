//go:build slow

package growth

import (
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/stretchr/testify/require"
)

// Planning the queries of a case takes several times as long as running them.
func TestAListOfCasesPlansNoQueryPerCase(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	const debts = 20
	for range debts {
		order := s.pay()
		s.exec("SELECT payments.operator_record_repayment('shop', $1, 'bank', 300, 'ann', 'asked')", order)
		s.exec("SELECT payments.operator_reverse_repayment('shop', $1, 'bank', 'ann', 'a mistake')", order)
	}
	plans, config := 0, s.conn.Config()
	config.OnNotice = func(_ *pgconn.PgConn, notice *pgconn.Notice) {
		if notice.Message == "PLANNER STATISTICS" {
			plans++
		}
	}
	conn, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	defer func() { _ = conn.Close(t.Context()) }()
	countPlans := func(limit int) int {
		before, listed := plans, 0
		const sql = "SELECT jsonb_array_length(payments.operator_case_list(p_limit => $1::int) -> 'rows')"
		require.NoError(t, conn.QueryRow(t.Context(), sql, limit).Scan(&listed))
		require.Equal(t, limit, listed)
		return plans - before
	}
	countPlans(debts) // fills the connection's cache of plans
	_, err = conn.Exec(t.Context(), "SET client_min_messages = log; SET log_planner_stats = on")
	require.NoError(t, err)
	few := countPlans(2)
	require.Positive(t, few)
	require.LessOrEqual(t, countPlans(debts), few)
}
