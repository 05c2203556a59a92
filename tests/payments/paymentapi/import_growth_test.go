package paymentapi_test

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// importCall records the database call that stores an order's rows.
type importCall struct {
	pgx.TraceQueryStartData

	timeout time.Duration
}

func (c *importCall) TraceQueryStart(ctx context.Context, _ *pgx.Conn, data pgx.TraceQueryStartData) context.Context {
	if deadline, ok := ctx.Deadline(); ok && strings.Contains(data.SQL, "import_order") {
		c.TraceQueryStartData, c.timeout = data, time.Until(deadline)
	}
	return ctx
}

func (*importCall) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

// traceDryRun returns the call with which a dry run stores the rows.
func (m mover) traceDryRun(rows []payments.ImportRequest) *importCall {
	m.t.Helper()
	call, config := &importCall{}, m.owner.Config()
	config.ConnConfig.Tracer = call
	pool, err := pgxpool.NewWithConfig(m.t.Context(), config)
	require.NoError(m.t, err)
	defer pool.Close()
	adapters := []psp.Provider{m.service.Adapter("", m.provider)}
	service, err := payments.New(pool, adapters, payments.DefaultConfig(), slog.New(slog.DiscardHandler))
	require.NoError(m.t, err)
	result, err := service.ImportOrder(m.t.Context(), rows, payments.ImportOptions{DryRun: true})
	require.NoError(m.t, err)
	require.Equal(m.t, make([]error, len(rows)), result.Errors)
	return call
}

// countScans returns how many scans of the movements a statement starts, and rolls it back.
func (m mover) countScans(statement string, args ...any) int {
	m.t.Helper()
	const count = `SELECT seq_scan + idx_scan FROM pg_stat_xact_user_tables WHERE relid = 'payments.movements'::regclass`
	tx, err := m.owner.Begin(m.t.Context())
	require.NoError(m.t, err)
	defer func() { require.NoError(m.t, tx.Rollback(m.t.Context())) }()
	var before, after int
	require.NoError(m.t, tx.QueryRow(m.t.Context(), count).Scan(&before))
	_, err = tx.Exec(m.t.Context(), statement, args...)
	require.NoError(m.t, err)
	require.NoError(m.t, tx.QueryRow(m.t.Context(), count).Scan(&after))
	return after - before
}

// An old system may have taken every renewal of a subscription under one order ID.
func TestImportOfOneOrderGrowsInStepWithItsPayments(t *testing.T) {
	t.Parallel()
	m := newMover(t, "alipay")
	measure := func(count int) (scans int, timeout time.Duration) {
		order := fmt.Sprint("order", count)
		var rows []payments.ImportRequest
		for i := range count { // Every other payment has been refunded.
			refunds := [][]int64{nil, {5000}}[i%2]
			rows = append(rows, m.paidRow(order, fmt.Sprintf("OLD%dN%d", count, i), 5000, 2+count-i, refunds...))
		}
		call := m.traceDryRun(rows)
		scans = m.countScans(call.SQL, call.Args...)
		require.Len(t, m.importRows(rows...).Cases, count/2-1)
		require.EqualValues(t, 5000*(count/2-1), m.sum("SELECT sum(owed) FROM payments.returns WHERE order_id = '"+order+"'"))
		return scans, call.timeout
	}
	few, short := measure(10)
	many, long := measure(60)
	t.Logf("10 payments take %d scans, and 60 take %d", few, many)
	require.Less(t, many, 7*few)
	require.Greater(t, long, short+5*time.Second, "more rows get a longer timeout")
}

func TestImportGetsMoreTimeForMoreRefunds(t *testing.T) {
	t.Parallel()
	m := newMover(t, "alipay")
	plain := m.traceDryRun([]payments.ImportRequest{m.paidRow("order1", "OLD1", 5000, 5)})
	refunds := slices.Repeat([]int64{100}, 20)
	refunded := m.traceDryRun([]payments.ImportRequest{m.paidRow("order2", "OLD2", 5000, 5, refunds...)})
	require.Greater(t, refunded.timeout, plain.timeout*3/2)
}

func TestImportRouteTakesTheLongestListOfRefundIDs(t *testing.T) {
	t.Parallel()
	m := newMover(t, "stripe") // Stripe lists its refunds itself, so it need not know these IDs.
	var ids []string
	for i := range payments.MaxImportedRefunds {
		ids = append(ids, fmt.Sprintf("%064d", i))
	}
	row := m.paidRow("order1", "OLD1", 5000, 5)
	m.bring("order1", row.Number, fmt.Sprintf(`,"refunds":%q`, strings.Join(ids, " ")))
	require.EqualValues(t, len(ids), m.sum("SELECT sum(cardinality(imported_refund_ids)) FROM payments.movements"))
}

// A row settles only its own payment and the order's, so the planted debt is corrected only at the import's end.
func TestImportSettlesThePaymentsThatAreNotInItsRows(t *testing.T) {
	t.Parallel()
	m := newMover(t, "alipay")
	m.importRows(m.paidRow("order1", "OLD1", 5000, 5), m.paidRow("order1", "OLD2", 5000, 4))
	m.exec("UPDATE payments.returns SET owed = 0")
	m.importRows(m.paidRow("order1", "OLD3", 5000, 3))
	require.EqualValues(t, 10000, m.sum("SELECT sum(owed) FROM payments.returns"))
}

func TestCasesOfOneOrderShareItsVersion(t *testing.T) {
	t.Parallel()
	m := newMover(t, "alipay")
	measure := func(count int) int {
		order := fmt.Sprint("order", count)
		var rows []payments.ImportRequest
		for i := range count {
			rows = append(rows, m.paidRow(order, fmt.Sprintf("OLD%dN%d", count, i), 5000, 2+count-i))
		}
		m.importRows(rows...)
		return m.countScans("SELECT payments.operator_order($1), payments.operator_events('merchant', $1, 100)", order)
	}
	few, many := measure(5), measure(30)
	t.Logf("5 payments take %d scans, and 30 take %d", few, many)
	require.Less(t, many, 8*few)
	require.EqualValues(t, 4+29, m.sum(`
		SELECT count(*) FROM jsonb_array_elements(payments.operator_case_list() -> 'rows') AS c
		 WHERE c #>> '{state,version}' = payments.derive_order_version(payments.find_order('merchant', c ->> 'order_id'))`))
}
