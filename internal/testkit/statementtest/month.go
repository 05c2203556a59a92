package statementtest

import (
	"fmt"
	"maps"
	"slices"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// Month is the result of RunMonth: November 2025, with every statement imported.
type Month struct {
	// Cases are the cases that the planted discrepancies must open, in the format of
	// OpenCases.
	Cases []string
	// Corrected is the correct version of a 2C2P statement that was imported with one wrong amount. That amount has
	// opened a case, which is not in Cases.
	Corrected []byte
}

// RunMonth simulates a month of daily sales and imports its statements. The month includes coupons, a currency
// conversion, a failed bank debit, a day without sales, and another program's payments on the same accounts. It also
// has one statement file with a wrong amount and, at each provider, one discrepancy that must open a case.
func (s *Shop) RunMonth() Month {
	s.T.Helper()
	const quietDay, days = 9, 30
	first := 1 - Noon.Day()
	for _, provider := range slices.Sorted(maps.Keys(Currencies)) {
		for day := 1; day <= days; day++ {
			if day != quietDay {
				s.Pay(provider, fmt.Sprint("tea", day), int64(10_000+day%7*5000), Noon.AddDate(0, 0, first+day-1), true)
			}
		}
		s.Refund(provider, "teareturn", s.Pay(provider, "teareturn", 8000, Noon, true), 3000)
		_, err := s.Simulator.Pay(pspsim.Payment{Provider: provider, OutTradeNo: "coffee1", Amount: 900, Currency: Currencies[provider], At: Noon})
		require.NoError(s.T, err)
	}
	s.Differ("alipay", "tea7", "coupon")
	s.Differ("wechat", "tea7", "coupon")
	s.Differ("stripe", "tea7", "converted")
	failed := s.Pay("stripe", "teadebit", 7000, Noon, true)
	s.Differ("stripe", "teadebit", "debit_failed")
	month := Month{Cases: []string{
		s.Plant("alipay", "teaplanted", "refunded"), s.Plant("wechat", "teaplanted", "missing"),
		s.Plant("stripe", "teaplanted", "disputed"), s.Plant("2c2p", "teaplanted", "unknown"),
	}}
	s.Commit()
	s.Exec("UPDATE payments.movements SET status = 'failed', updated_at = (updated_at AT TIME ZONE 'UTC' + interval '1 day') AT TIME ZONE 'UTC' WHERE movement_id = $1", failed)
	month.Corrected = s.Download("2c2p", Noon.AddDate(0, 0, first+2))
	s.Differ("2c2p", "tea3", "amount")
	s.ImportDays(first, days)
	return month
}
