package reconciliation_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/statementtest"
)

type shop = statementtest.Shop

var noon, currencies = statementtest.Noon, statementtest.Currencies

func openShop(t *testing.T) *shop {
	t.Helper()
	return statementtest.NewShop(t, pgtest.New(t))
}

func requireShortcutsEqualMatcher(s *shop) {
	s.T.Helper()
	require.Empty(s.T, s.Query(`
SELECT l::text || ' became ' || m::text FROM payments.statement_lines AS l, payments.statement_match(l, 'UTC', now()) AS m
 WHERE l.in_force AND NOT l.mirrored AND l.kind IN ('payment', 'refund') AND l.amount <> 0 AND l::text <> m::text`))
}

func TestMain(m *testing.M) { pgtest.Main(m) }

// On a day with many payments, refunds and disputes, each discrepancy gets a case and
// nothing else does. The amounts in the cases add up to the difference between the
// totals (FF-49).
func TestDay(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for provider := range currencies {
		for i := range 250 {
			number := fmt.Sprintf("tea%dx%d", i, i)
			chargeID := s.Pay(provider, number, int64(1000+i), noon.Add(time.Duration(i)*time.Second), true)
			if i%20 == 0 {
				s.Refund(provider, number, chargeID, 300)
			}
			if i < 5 && provider == "stripe" {
				require.NoError(t, s.Simulator.Differ(pspsim.Difference{Provider: provider, OutTradeNo: number, Difference: "disputed"}))
				s.Record("dp_"+chargeID, "dispute", chargeID, chargeID, provider, "dp"+chargeID, int64(1000+i), "USD", "", noon)
			}
		}
	}
	var planted []string
	for i, difference := range strings.Fields("unknown missing amount fee refunded refund_missing unknown missing amount fee refunded refund_missing") {
		planted = append(planted, s.Plant([]string{"alipay", "wechat", "stripe", "2c2p"}[i%4], fmt.Sprintf("teaplanted%d", i), difference))
	}
	planted = append(planted, s.Plant("wechat", "teatwice1", "twice"), s.Plant("wechat", "teatwice2", "twice"))
	for i, provider := range []string{"stripe", "2c2p", "stripe", "2c2p", "stripe", "2c2p"} {
		planted = append(planted, s.Plant(provider, fmt.Sprintf("teadisputed%d", i), "disputed"))
	}
	// Add two payments at each provider that must leave no case open. The provider books the first one a day late. The
	// second belongs to another program on the same account.
	for provider := range currencies {
		s.Pay(provider, "tealate", 700, noon, true)
		require.NoError(t, s.Simulator.Differ(pspsim.Difference{Provider: provider, OutTradeNo: "tealate", Difference: "late"}))
		_, err := s.Simulator.Pay(pspsim.Payment{Provider: provider, OutTradeNo: "coffee1", Amount: 900, Currency: currencies[provider], At: noon})
		require.NoError(t, err)
	}
	s.Commit()
	s.ImportDays(0, 2)
	slices.Sort(planted)
	require.Len(t, planted, 20)
	require.Equal(t, planted, s.OpenCases())

	addsUp(s)
	requireShortcutsEqualMatcher(s)
	first := sums(s)
	s.ImportDays(0, 2)
	require.Equal(t, first, sums(s), "what is read again changes nothing")
	require.Equal(t, planted, s.OpenCases())
}

// addsUp checks the report's sums against the simulator's ledger and against the database. It also checks that the
// listed discrepancies add up to the total difference.
func addsUp(s *shop) {
	s.T.Helper()
	read := reconciliation.Books{DB: s.Conn}
	days, err := read.Days(s.T.Context(), noon, noon.AddDate(0, 0, 1))
	require.NoError(s.T, err)
	differences, err := read.Differences(s.T.Context(), noon, noon.AddDate(0, 0, 1))
	require.NoError(s.T, err)
	there, here, named := map[string]int64{}, map[string]int64{}, map[string]int64{}
	for _, day := range days {
		there[day.Provider+day.Currency] += day.Payments.Amount + day.Refunds.Amount + day.Others.Amount
		here[day.Provider+day.Currency] += day.Payments.Amount + day.Refunds.Amount + day.Disputes.Amount - day.Difference
	}
	for _, d := range differences {
		named[d.Provider+d.Currency] += d.Amount - d.Known
		if d.Kind == "other_amount" || d.Kind == "missing_payment" || d.Kind == "missing_refund" { // the statement differs from the ledger by this amount
			there[d.Provider+d.Currency] -= d.Amount - d.Known
		}
	}
	ledger := map[string]int64{}
	for _, entry := range s.Simulator.Ledger() {
		sign := map[string]int64{"charge": 1, "refund": -1}[entry.Kind]
		ledger[entry.Provider+entry.Currency] += sign * entry.Amount
	}
	require.Equal(s.T, ledger, there)
	rows, err := s.Conn.Query(s.T.Context(), `
SELECT provider || currency, sum(CASE kind WHEN 'charge' THEN amount ELSE -amount END)::bigint
  FROM payments.movements WHERE kind !~ '^provisional' GROUP BY 1`)
	require.NoError(s.T, err)
	known := map[string]int64{}
	var of string
	var sum int64
	_, err = pgx.ForEachRow(rows, []any{&of, &sum}, func() error { known[of] = sum; return nil })
	require.NoError(s.T, err)
	require.Equal(s.T, known, here)
	for _, day := range days {
		named[day.Provider+day.Currency] -= day.Difference
	}
	for of, left := range named {
		require.Zero(s.T, left, of)
	}
}

// sums returns the totals in payonce's database.
func sums(s *shop) []string {
	s.T.Helper()
	rows, err := s.Conn.Query(s.T.Context(), "SELECT concat_ws(' ', s.*) FROM payments.statement_day('2025-11-18', '2025-11-20') AS s")
	require.NoError(s.T, err)
	found, err := pgx.CollectRows(rows, pgx.RowTo[string])
	require.NoError(s.T, err)
	return found
}
