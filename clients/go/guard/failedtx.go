package guard

import (
	"context"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgtype"
)

// pgxTarget lists the methods that a pgx pool, connection and transaction have in common.
type pgxTarget interface {
	CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, source pgx.CopyFromSource) (int64, error)
	SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults
	Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error)
	Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error)
	QueryRow(ctx context.Context, sql string, args ...any) pgx.Row
}

// failedTx fails every call with one error.
type failedTx struct{ batch failedBatch }

func (t failedTx) CopyFrom(context.Context, pgx.Identifier, []string, pgx.CopyFromSource) (int64, error) {
	return 0, t.batch.err
}

func (t failedTx) Exec(context.Context, string, ...any) (pgconn.CommandTag, error) {
	return t.batch.Exec()
}

func (t failedTx) BeginTx(context.Context, pgx.TxOptions) (pgx.Tx, error)  { return nil, t.batch.err }
func (t failedTx) SendBatch(context.Context, *pgx.Batch) pgx.BatchResults  { return t.batch }
func (t failedTx) Query(context.Context, string, ...any) (pgx.Rows, error) { return t.batch.Query() }
func (t failedTx) QueryRow(context.Context, string, ...any) pgx.Row        { return t.batch.QueryRow() }

// failedBatch and failedRows embed the pgx interfaces that they implement, so they still compile when pgx adds a
// method.
type failedBatch struct {
	pgx.BatchResults
	err error
}

func (b failedBatch) Exec() (pgconn.CommandTag, error) { return pgconn.CommandTag{}, b.err }
func (b failedBatch) Query() (pgx.Rows, error)         { return failedRows{err: b.err}, b.err }
func (b failedBatch) QueryRow() pgx.Row                { return failedRows{err: b.err} }
func (b failedBatch) Close() error                     { return b.err }
func (failedBatch) Tx() pgx.Tx                         { return newClosedTx() }

type failedRows struct {
	pgx.Rows
	err error
}

func (failedRows) Close()                                       {}
func (r failedRows) Err() error                                 { return r.err }
func (failedRows) CommandTag() pgconn.CommandTag                { return pgconn.CommandTag{} }
func (failedRows) FieldDescriptions() []pgconn.FieldDescription { return nil }
func (failedRows) Next() bool                                   { return false }
func (r failedRows) Scan(...any) error                          { return r.err }
func (r failedRows) Values() ([]any, error)                     { return nil, r.err }
func (failedRows) RawValues() [][]byte                          { return nil }
func (failedRows) Conn() *pgx.Conn                              { return nil }
func (failedRows) TypeMap() *pgtype.Map                         { return nil }

// newClosedTx returns a transaction that has ended.
func newClosedTx() pgx.Tx {
	return &pgxTx{level: &level{tx: &transaction{detached: true}, errDone: pgx.ErrTxClosed}}
}
