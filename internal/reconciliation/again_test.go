package reconciliation_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/lab/pgtest"
	"github.com/payonce/payonce/internal/lab/pspsim"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/reconciliation"
)

// ending ends the context when so much of a file was read.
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

// pausing keeps its reader waiting, once.
type pausing struct {
	io.ReaderAt
	once sync.Once
}

func (p *pausing) ReadAt(into []byte, at int64) (int, error) {
	p.once.Do(func() { time.Sleep(1500 * time.Millisecond) })
	return p.ReaderAt.ReadAt(into, at)
}

// An import that ends in the middle has stored nothing, and one that follows it all.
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
	for _, part := range []int64{12, 16, 19} { // of ten, twice: the file is read twice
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
		// Its transaction first waits for another import, and then for the file.
		other, err := conn.Begin(t.Context())
		require.NoError(t, err)
		_, err = other.Exec(t.Context(), "SELECT pg_advisory_xact_lock(7215500982130664)")
		require.NoError(t, err)
		ended := make(chan error, 1)
		time.AfterFunc(1500*time.Millisecond, func() { ended <- other.Rollback(t.Context()) })
		slow := &pausing{ReaderAt: file}
		statement, err := (&reconciliation.Books{DB: limited}).Import(t.Context(), slow, info.Size(), time.Date(2026, 12, 18, 0, 0, 0, 0, time.UTC))
		require.NoError(t, <-ended)
		require.NoError(t, err)
		require.Equal(t, lines, statement.Entries)
		require.Equal(t, lines+2, stored())
	}
}

// What payonce learns later is no difference any more, and its case ends.
func TestSettlesItself(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.pays("wechat", "tea1", 1000, noon, true)
	learnt := s.rows
	s.rows = nil
	s.pays("wechat", "tea2", 2000, noon, true)
	s.commits()
	s.pass("96h")
	bill := s.download("wechat", "tradebill", noon)
	s.imports(bill, noon.Truncate(24*time.Hour))
	require.Equal(t, []string{"unknown_payment wechat tea1 1000 0"}, s.open())

	s.rows = learnt
	s.commits()
	done, err := s.books.Fetch(t.Context(), []psp.Provider{s.providers["wechat"].(psp.Provider)}, noon.AddDate(0, 0, 1))
	require.NoError(t, err)
	for _, f := range done {
		require.NoError(t, f.Err)
	}
	require.Empty(t, s.open())
	days, err := s.books.Days(t.Context(), noon, noon)
	require.Error(t, err, "the server's role reads no sums")
	require.Empty(t, days)
	days, err = (&reconciliation.Books{DB: s.conn}).Days(t.Context(), noon, noon)
	require.NoError(t, err)
	require.Len(t, days, 1)
	require.Equal(t, reconciliation.Sum{Count: 2, Amount: 3000}, days[0].Payments)
	require.Zero(t, days[0].Difference)
}

// A file that somebody gave may have a part of a day: what it lacks is missing
// nowhere, until most of the day is there.
func TestPartOfADay(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for _, number := range strings.Fields("tea1 tea2 tea3 tea4 tea5") {
		s.pays("2c2p", number, 1000, noon, true)
	}
	s.pays("2c2p", "tea6", 1000, noon.AddDate(0, 0, 1), true)
	s.commits()
	file := string(s.download("2c2p", "", noon))
	require.NoError(t, s.simulator.Differ(pspsim.Difference{Provider: "2c2p", OutTradeNo: "tea5", Difference: "missing"}))
	part := func(numbers ...string) {
		lines := strings.SplitAfter(file, "\r\n")
		head := strings.Split(lines[0], ",")
		head[1], head[17], head[20], head[21], head[29] = "1", "10.00", "0.30", "0.02", "9.68"
		for _, number := range numbers {
			for _, line := range lines[1:] {
				if strings.Contains(line, ","+number+",") {
					s.imports([]byte(strings.Join(head, ",")+line), time.Time{})
				}
			}
		}
	}
	part("tea1", "tea2")
	s.imports(s.download("2c2p", "", noon.AddDate(0, 0, 1)), time.Time{})
	require.Empty(t, s.open())
	part("tea3", "tea4")
	require.Equal(t, []string{"missing_payment 2c2p tea5 0 1000"}, s.open())
	s.imports([]byte(file), time.Time{})
	require.Empty(t, s.open(), "it was in another file")
	s.imports(bytes.Clone([]byte(file)), noon.Truncate(24*time.Hour))
	require.Empty(t, s.open())
}

// Another merchant's file, or one without most of its lines, makes one case and not
// thousands, which ends with the right file.
func TestWrongFile(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for i := range 300 {
		s.pays("alipay", fmt.Sprintf("tea%d", i), 1000, noon, true)
	}
	s.commits()
	s.pass("96h")
	right := s.download("alipay", "trade", noon)
	s.imports(s.download("alipay", "trade", noon.AddDate(0, 0, -1)), noon.Truncate(24*time.Hour))
	s.imports(s.download("alipay", "trade", noon.AddDate(0, 0, 1)), noon.AddDate(0, 0, 1).Truncate(24*time.Hour))
	require.Equal(t, []string{"missing_payment alipay"}, s.open())
	s.imports(right, noon.Truncate(24*time.Hour))
	require.Empty(t, s.open())
}

// Charges of schema version 3 have no number of their own: their order's was theirs.
func TestChargesWithoutNumber(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	for provider := range reports {
		number := "tea" + provider
		s.pays(provider, number, 1000, noon, true)
		row := s.rows[len(s.rows)-1]
		row[1], row[14] = number, nil
	}
	s.commits()
	s.pass("96h")
	s.importsDays(0, 1)
	require.Empty(t, s.open())
}
