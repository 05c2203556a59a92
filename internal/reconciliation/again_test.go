package reconciliation_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

// A discrepancy disappears, and its case is closed, when payonce later learns of the
// transaction.
func TestSettlesItself(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.Pay("wechat", "tea1", 1000, noon, true)
	learnt := s.Rows
	s.Rows = nil
	s.Pay("wechat", "tea2", 2000, noon, true)
	s.Commit()
	bill := s.Download("wechat", noon)
	s.Import(bill, noon.Truncate(24*time.Hour))
	require.Equal(t, []string{"unknown_payment wechat tea1 1000 0"}, s.OpenCases())

	s.Rows = learnt
	s.Commit()
	s.Fetch(noon.AddDate(0, 0, 1))
	require.Empty(t, s.OpenCases())
	days, err := s.Books.Days(t.Context(), noon, noon)
	require.Error(t, err, "the server's role reads no sums")
	require.Empty(t, days)
	days, err = (&reconciliation.Books{DB: s.Conn}).Days(t.Context(), noon, noon)
	require.NoError(t, err)
	require.Len(t, days, 1)
	require.Equal(t, reconciliation.Sum{Count: 2, Amount: 3000}, days[0].Payments)
	require.Zero(t, days[0].Difference)
}

// A manually imported file may cover only part of a day. The payments that it lacks
// do not count as missing until most of the day has been imported.
func TestPartOfADay(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for _, number := range strings.Fields("tea1 tea2 tea3 tea4 tea5") {
		s.Pay("2c2p", number, 1000, noon, true)
	}
	s.Pay("2c2p", "tea6", 1000, noon.AddDate(0, 0, 1), true)
	s.Commit()
	file := string(s.Download("2c2p", noon))
	require.NoError(t, s.Simulator.Differ(pspsim.Difference{Provider: "2c2p", OutTradeNo: "tea5", Difference: "missing"}))
	part := func(numbers ...string) {
		lines := strings.SplitAfter(file, "\r\n")
		head := strings.Split(lines[0], ",")
		head[1], head[17], head[20], head[21], head[29] = "1", "10.00", "0.30", "0.02", "9.68"
		for _, number := range numbers {
			for _, line := range lines[1:] {
				if strings.Contains(line, ","+number+",") {
					s.Import([]byte(strings.Join(head, ",")+line), time.Time{})
				}
			}
		}
	}
	part("tea1", "tea2")
	s.Import(s.Download("2c2p", noon.AddDate(0, 0, 1)), time.Time{})
	require.Empty(t, s.OpenCases())
	part("tea3", "tea4")
	require.Equal(t, []string{"missing_payment 2c2p tea5 0 1000"}, s.OpenCases())
	s.Import([]byte(file), time.Time{})
	require.Empty(t, s.OpenCases(), "it was in another file")
	s.Import(bytes.Clone([]byte(file)), noon.Truncate(24*time.Hour))
	require.Empty(t, s.OpenCases())
}

// If most of a day's payments are missing from its statement, one case is opened, instead of one for each payment.
// Importing the right file closes that case.
func TestWrongFile(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for i := range 1500 {
		s.Pay("alipay", fmt.Sprintf("tea%d", i), 1000, noon, true)
	}
	s.Commit()
	right := s.Download("alipay", noon)
	require.NoError(t, s.Books.DeclareEmpty(t.Context(), "alipay", statements.MonthOf(noon), "ann"))
	limited, err := s.Owner.Report(t.Context(), statements.OneDay(noon), 1000)
	require.NoError(t, err)
	require.Equal(t, []int{1000, 1500}, []int{len(limited.Differences), limited.DifferenceCount})
	var sheet strings.Builder
	require.NoError(t, reportOf(s, statements.OneDay(noon)).WriteCSV(&sheet))
	require.Equal(t, 1500, strings.Count(sheet.String(), "missing_payment"))
	require.Equal(t, []string{"missing_payment alipay"}, s.OpenCases())
	s.Import(right, noon.Truncate(24*time.Hour))
	require.Empty(t, s.OpenCases())
}

// The release with schema version 3 stored no merchant reference for a charge, because it sent the order ID as the
// reference. Such a charge must still match its statement line.
func TestChargesWithoutNumber(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for provider := range currencies {
		number := "tea" + provider
		s.Pay(provider, number, 1000, noon, true)
		row := s.Rows[len(s.Rows)-1]
		row[1], row[14] = number, nil
	}
	s.Commit()
	s.ImportDays(0, 1)
	require.Empty(t, s.OpenCases())
}
