//go:build slow

package reconciliation_test

import (
	"context"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// ending cancels the context once a given number of bytes of a file has been read.
type ending struct {
	io.ReaderAt
	left int
	end  context.CancelFunc
}

func (e *ending) ReadAt(into []byte, at int64) (int, error) {
	if e.left -= len(into); e.left < 0 {
		e.end()
	}
	return e.ReaderAt.ReadAt(into, at)
}

// An interrupted import stores nothing, and the next import of the file stores everything.
func TestInterrupted(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	conn := db.Conn(t)
	const lines = 20_000
	file := writeBill(t, lines)
	info, err := file.Stat()
	require.NoError(t, err)
	stored := func() (count int) {
		require.NoError(t, conn.QueryRow(t.Context(), `
SELECT (SELECT count(*) FROM payments.statement_lines) + (SELECT count(*) FROM payments.statements) + (SELECT count(*) FROM payments.statement_sums)`).Scan(&count))
		return count
	}
	for _, part := range []int64{22, 36, 39} { // in tenths of the file's size; the file is read four times
		ctx, cancel := context.WithCancel(t.Context())
		_, err := (&reconciliation.Books{DB: db.AppConn(t)}).Import(ctx, &ending{file, int(info.Size() * part / 10), cancel}, info.Size(), noon)
		require.ErrorIs(t, err, context.Canceled)
		require.Zero(t, stored())
	}
	limited := db.AppConn(t)
	_, err = limited.Exec(t.Context(), "SET statement_timeout = '1s'; SET idle_in_transaction_session_timeout = '1s'; "+
		"SET default_transaction_isolation = 'repeatable read'")
	require.NoError(t, err)
	for range 2 { // FF-54
		// The import must survive two delays that exceed the 1-second timeouts above. First it waits for the import
		// lock, which `other` holds. Then it pauses while reading the file.
		other, err := conn.Begin(t.Context())
		require.NoError(t, err)
		_, err = other.Exec(t.Context(), "SELECT pg_advisory_xact_lock(7215500982130664)")
		require.NoError(t, err)
		ended := make(chan error, 1)
		go func() {
			const isAwaited = `SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted
				AND pg_backend_pid() = ANY (pg_blocking_pids(pid)))`
			assert.Eventually(t, func() (awaited bool) {
				return other.QueryRow(t.Context(), isAwaited).Scan(&awaited) == nil && awaited
			}, time.Minute, 10*time.Millisecond)
			time.Sleep(1500 * time.Millisecond)
			ended <- other.Rollback(t.Context())
		}()
		pause := sync.OnceFunc(func() { time.Sleep(1500 * time.Millisecond) })
		statement, err := (&reconciliation.Books{DB: limited}).ImportFile(t.Context(), reconciliation.File{
			Content: file, Size: info.Size(), Progress: func(float64) { pause() },
		})
		require.NoError(t, <-ended)
		require.NoError(t, err)
		require.Equal(t, lines, statement.Entries)
		require.Equal(t, lines+2, stored())
	}
}

func TestMonthClosesToTheCent(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	month := s.RunMonth()
	require.Len(t, s.OpenCases(), len(month.Cases)+1)
	s.Import(month.Corrected, noDay)
	require.ElementsMatch(t, month.Cases, s.OpenCases())
	require.Len(t, s.Query("SELECT kind FROM payments.cases"), len(month.Cases)+1, "no case came and went")
	requireShortcutsEqualMatcher(s)

	var got []string
	for _, a := range reportOf(s, statements.MonthOf(noon)).Accounts {
		require.Equal(t, []string{"Open differences: 1."}, a.Findings(i18n.English), a.Provider)
		for _, total := range a.Totals {
			got = append(got, a.Provider+" "+total.Currency+" "+figuresOf(total.Figures()))
		}
		for _, balance := range a.Balances {
			got = append(got, figuresOf(balance.Figures()))
		}
	}
	// RunMonth makes one regular sale a day at each provider. These sales account for 7,150.00 of each total below.
	// Every provider except 2C2P also reports a daily payout of the net amount.
	require.Equal(t, []string{
		"2c2p THB payments=7330.00 refunds=-30.00 fees=235.36 tax=15.46 other_programs=9.00 other_programs_net=8.71 net=7073.35 difference=100.00",
		"alipay CNY payments=7330.00 refunds=-80.00 coupons=10.00 fees=43.50 payout=-7205.45 other_programs=9.00 other_programs_net=8.95 difference=-50.00",
		"opening_balance=1000.00 closing_balance=1000.00",
		"stripe EUR converted=90.00 fees=3.00 payout=-87.00",
		"stripe USD payments=7330.00 refunds=-30.00 disputes=-100.00 converted=-100.00 fees=231.90 payout=-6876.83 " +
			"other_programs=9.00 other_programs_net=8.73 difference=-100.00",
		"wechat CNY payments=7230.00 refunds=-30.00 coupons=10.00 fees=43.20 payout=-7155.75 other_programs=9.00 other_programs_net=8.95 difference=-100.00",
		"opening_balance=1000.00 closing_balance=1000.00",
	}, got)
	var log strings.Builder
	require.NoError(t, s.Owner.WriteLogCSV(t.Context(), &log, statements.MonthOf(noon)))
	require.Contains(t, log.String(), ",yes,,USD,EUR,1,100.00,3.00,0.00,90.00,0.00,0.00,87.00,0.00,tea,")

	s.Differ("wechat", "tea5", "coupon")
	s.Import(s.Download("wechat", noon.AddDate(0, 0, -13)), noDay)
	require.Contains(t, s.OpenCases(), "funds_mismatch wechat tea5 34790 31290", "the trade bill no longer fits the funds report")
}
