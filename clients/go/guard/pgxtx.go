package guard

import (
	"context"
	"reflect"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// pgxTx is the pgx.Tx that a handler gets. Its Commit does not commit: the guard does that when it stores the response.
type pgxTx struct {
	level *level
	conn  *pgx.Conn
}

func (t *pgxTx) use(ctx context.Context, text string) pgxTarget {
	if err := t.level.use(ctx, text, func() error { return nil }); err != nil {
		return failedTx{failedBatch{err: err}}
	}
	return t.conn
}

// Conn returns nil once the request has ended, because another request may be using the connection by then.
func (t *pgxTx) Conn() *pgx.Conn {
	tx := t.level.tx
	tx.mu.Lock()
	defer tx.mu.Unlock()
	if tx.detached {
		return nil
	}
	tx.used, tx.isExposed = true, true
	_ = tx.prepareFor(context.Background(), "") // The error can be ignored, because the caller's next statement on the connection will fail too.
	return t.conn
}

func (t *pgxTx) Begin(ctx context.Context) (pgx.Tx, error) { return t.nest(ctx, "") }

func (t *pgxTx) nest(ctx context.Context, isolation string) (pgx.Tx, error) {
	inner, err := t.level.nest(ctx, isolation)
	if err != nil {
		return nil, err
	}
	return &pgxTx{level: inner, conn: t.conn}, nil
}

func (t *pgxTx) Commit(ctx context.Context) error {
	if t.level.nested {
		return t.level.end(ctx, func(ctx context.Context) error {
			reportLateCommit(ctx, ctx.Err())
			return t.level.keepWrites(ctx)
		})
	}
	t.level.tx.mu.Lock()
	defer t.level.tx.mu.Unlock()
	switch {
	case t.level.tx.isOver() || t.level.tx.isOpen && t.conn.PgConn().TxStatus() == 'I':
		return pgx.ErrTxClosed
	case t.conn.PgConn().TxStatus() == 'E':
		return pgx.ErrTxCommitRollback
	}
	t.level.ended = true
	return nil
}

func (t *pgxTx) Rollback(ctx context.Context) error { return t.level.end(ctx, t.level.undoWrites) }

// LargeObjects returns pgx's large-object API for this transaction. It has to set a private field by reflection,
// because pgx offers no way to build that API for a custom pgx.Tx.
func (t *pgxTx) LargeObjects() (objects pgx.LargeObjects) {
	field := reflect.ValueOf(&objects).Elem().FieldByName("tx")
	reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Elem().Set(reflect.ValueOf(t))
	return objects
}

func (t *pgxTx) CopyFrom(ctx context.Context, table pgx.Identifier, columns []string, source pgx.CopyFromSource) (int64, error) {
	return t.use(ctx, "").CopyFrom(ctx, table, columns, source)
}

func (t *pgxTx) SendBatch(ctx context.Context, batch *pgx.Batch) pgx.BatchResults {
	var texts []string
	for _, queued := range batch.QueuedQueries {
		texts = append(texts, queued.SQL)
	}
	return t.use(ctx, strings.Join(texts, ";")).SendBatch(ctx, batch)
}

func (t *pgxTx) Prepare(ctx context.Context, name, sql string) (*pgconn.StatementDescription, error) {
	if err := t.level.use(ctx, sql, func() error { return nil }); err != nil {
		return nil, err
	}
	return t.conn.Prepare(ctx, name, sql)
}

func (t *pgxTx) Exec(ctx context.Context, sql string, args ...any) (pgconn.CommandTag, error) {
	if err := t.level.use(ctx, sql, func() error { sql = t.level.interceptRollback(sql); return nil }); err != nil {
		return pgconn.CommandTag{}, err
	}
	return t.conn.Exec(ctx, sql, args...)
}

func (t *pgxTx) Query(ctx context.Context, sql string, args ...any) (pgx.Rows, error) {
	return t.use(ctx, sql).Query(ctx, sql, args...)
}

func (t *pgxTx) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	return t.use(ctx, sql).QueryRow(ctx, sql, args...)
}
