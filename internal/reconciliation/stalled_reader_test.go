package reconciliation_test

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/statementtest"
)

// A stalledReader calls wait before it accepts each write.
type stalledReader struct {
	text strings.Builder
	wait func() error
}

func (r *stalledReader) Write(data []byte) (int, error) {
	if err := r.wait(); err != nil {
		return 0, err
	}
	return r.text.Write(data)
}

// openBusyShop returns a shop with more payments in November than the export fetches at once.
func openBusyShop(t *testing.T, db *pgtest.DB) *statementtest.Shop {
	s := statementtest.NewShop(t, db)
	for n := range 1100 {
		id := fmt.Sprintf("ch_%032x", n)
		s.Record(id, "charge", id, "", "alipay", "tea"+strconv.Itoa(n), 100, "CNY", strconv.Itoa(n), noon)
	}
	s.Commit()
	return s
}

func TestLogHoldsNoSnapshotWhileItsReaderWaits(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	s, other := openBusyShop(t, db), db.Conn(t)
	var want strings.Builder
	require.NoError(t, s.Owner.WriteLogCSV(t.Context(), &want, november))
	require.Equal(t, 1100, strings.Count(want.String(), "\nmovement,"))

	gone := &stalledReader{wait: func() error { return io.ErrClosedPipe }}
	require.ErrorIs(t, s.Owner.WriteLogJSON(t.Context(), gone, november), io.ErrClosedPipe)
	require.Empty(t, s.Query("SELECT name FROM pg_cursors WHERE is_holdable"))

	waits := 0
	reader := &stalledReader{wait: func() error {
		var holds bool
		require.NoError(t, other.QueryRow(t.Context(), `
			SELECT backend_xmin IS NOT NULL OR backend_xid IS NOT NULL FROM pg_stat_activity WHERE pid = $1`,
			s.Conn.PgConn().PID()).Scan(&holds))
		require.False(t, holds)
		if waits++; waits == 2 {
			pgtest.RunScript(t, other, "UPDATE payments.movements SET trade_no = trade_no || '-changed'")
		}
		return nil
	}}
	require.NoError(t, s.Owner.WriteLogCSV(t.Context(), reader, november))
	require.Greater(t, waits, 2)
	require.Equal(t, want.String(), reader.text.String(), "the export shows one moment")
}
