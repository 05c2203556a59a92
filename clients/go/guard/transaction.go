package guard

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// transaction is the guard's side of a transaction that it lends to a handler. It begins
// with the seal, which makes a COMMIT statement of the handler's own fail.
type transaction interface {
	// attach hands the transaction to the handler.
	attach(*Claim)
	// detach takes it back, and reports whether the handler used it.
	detach() (used bool)
	exec(ctx context.Context, statement string) error
	query(ctx context.Context, statement string, args ...any) row
	commit(context.Context) error
	// release rolls back unless the transaction has committed, and returns the connection.
	release(context.Context)
}

type beginFunc func(context.Context) (transaction, error)

var beginSealed = "BEGIN; " + contract.Statements["seal"]

func unseal(ctx context.Context, tx transaction) error {
	if err := tx.exec(ctx, contract.Statements["unseal"]); err != nil {
		return fmt.Errorf("the transaction failed or was rolled back: %w", err)
	}
	return nil
}

// pgxTx is the pgx.Tx of a handler. Its Commit is deferred to the guard's.
type pgxTx struct {
	tx                        pgx.Tx
	conn                      *pgxpool.Conn
	used, committed, detached atomic.Bool
}

func beginPgx(pool *pgxpool.Pool) beginFunc {
	if pool == nil {
		panic("payonce: the transaction's pool is nil")
	}
	return func(ctx context.Context) (transaction, error) {
		conn, err := acquire(ctx, pool)
		if err != nil {
			return nil, err
		}
		tx, err := conn.BeginTx(ctx, pgx.TxOptions{BeginQuery: beginSealed})
		if err != nil {
			conn.Release()
			return nil, err
		}
		return &pgxTx{tx: tx, conn: conn}, nil
	}
}

func (t *pgxTx) attach(claim *Claim) { claim.Tx = t }

func (t *pgxTx) detach() bool {
	t.detached.Store(true)
	return t.used.Load()
}

func (t *pgxTx) exec(ctx context.Context, statement string) error {
	_, err := t.tx.Exec(ctx, statement)
	return err
}

func (t *pgxTx) query(ctx context.Context, statement string, args ...any) row {
	return queryPgx(t.tx)(ctx, statement, args...)
}

func (t *pgxTx) commit(ctx context.Context) error {
	return confirmCommit(t.conn, func() error { return t.tx.Commit(ctx) })
}

func (t *pgxTx) release(ctx context.Context) {
	_ = t.tx.Rollback(ctx) // on failure pgx closes the connection
	t.conn.Release()
}

func (t *pgxTx) use() pgx.Tx {
	t.used.Store(true)
	return t.tx
}

func (t *pgxTx) Commit(context.Context) error {
	if t.detached.Load() {
		return pgx.ErrTxClosed
	}
	switch t.tx.Conn().PgConn().TxStatus() {
	case 'I':
		return pgx.ErrTxClosed
	case 'E':
		return pgx.ErrTxCommitRollback
	}
	t.committed.Store(true)
	return nil
}

func (t *pgxTx) Rollback(ctx context.Context) error {
	if t.committed.Load() || t.detached.Load() {
		return pgx.ErrTxClosed
	}
	return t.tx.Rollback(ctx)
}

func (t *pgxTx) Begin(ctx context.Context) (pgx.Tx, error) { return t.use().Begin(ctx) }
func (t *pgxTx) LargeObjects() pgx.LargeObjects            { return t.use().LargeObjects() }

// Conn returns nil after the request, when the connection may belong to another one.
func (t *pgxTx) Conn() *pgx.Conn {
	if t.detached.Load() {
		return nil
	}
	return t.use().Conn()
}

func (t *pgxTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, source pgx.CopyFromSource) (int64, error) {
	return t.use().CopyFrom(ctx, table, columns, source)
}

func (t *pgxTx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	return t.use().SendBatch(ctx, batch)
}

func (t *pgxTx) Prepare(ctx context.Context, name, sql string) (*pgconn.StatementDescription, error) {
	return t.use().Prepare(ctx, name, sql)
}

func (t *pgxTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	return t.use().Exec(ctx, sql, args...)
}

func (t *pgxTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return t.use().Query(ctx, sql, args...)
}

func (t *pgxTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return t.use().QueryRow(ctx, sql, args...)
}

var errPoolFull = errors.New("every connection of the pool is in use")

func acquire(ctx context.Context, pool *pgxpool.Pool) (*pgxpool.Conn, error) {
	conn, err := pool.Acquire(ctx)
	if err == nil || ctx.Err() == nil {
		return conn, err
	}
	if stat := pool.Stat(); stat.IdleConns() == 0 && stat.AcquiredConns() > 0 && stat.TotalConns() >= stat.MaxConns() {
		err = fmt.Errorf("%w (%d): %w", errPoolFull, stat.MaxConns(), err)
	}
	return nil, err
}
