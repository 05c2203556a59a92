package guard

import (
	"context"
	"database/sql"
	"database/sql/driver"
)

// SQLTransaction is a transaction of database/sql, such as *sql.Tx, *sqlx.Tx or *SQLTx. A pool, such as *sql.DB, does
// not implement it.
type SQLTransaction interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	Commit() error
}

func querySQL(tx SQLTransaction) queryFunc {
	return func(ctx context.Context, statement string, args ...any) row {
		return tx.QueryRowContext(ctx, statement, args...)
	}
}

// SQLTx is the transaction of a route that uses JoinDB, or a savepoint in that transaction. Like *sql.Tx, it has
// ExecContext, PrepareContext, QueryContext and QueryRowContext, so it works with sqlc. After the request has ended,
// these methods return sql.ErrTxDone.
type SQLTx struct {
	level *level
	conn  *sqlConnection
	// checkContext returns an error if the context passed to BeginTx has ended. It is set only for a nested transaction.
	checkContext func() error
}

// DB returns the pool that the transaction belongs to. It is nil with JoinTestSQL.
func (t *SQLTx) DB() *sql.DB { return t.conn.db }

// HasEnded reports whether the guard has taken the transaction back, because its handler or job has returned.
func (t *SQLTx) HasEnded() bool { return t.level.tx.isDetached() }

// ExecContext runs a statement that returns no rows.
func (t *SQLTx) ExecContext(ctx context.Context, query string, args ...any) (result sql.Result, err error) {
	err = t.level.use(ctx, query, func() (err error) {
		result, err = t.conn.ExecContext(ctx, t.level.interceptRollback(query), args...)
		return err
	})
	return result, err
}

// QueryContext runs a query.
func (t *SQLTx) QueryContext(ctx context.Context, query string, args ...any) (rows *sql.Rows, err error) {
	err = t.level.use(ctx, query, func() (err error) {
		t.level.tx.trackRows(ctx, func(ctx context.Context) *sql.Rows {
			rows, err = t.conn.QueryContext(ctx, query, args...) //nolint:sqlclosecheck // the caller closes them
			return rows
		})
		return err
	})
	return rows, err
}

// QueryRowContext runs a query that returns at most one row.
func (t *SQLTx) QueryRowContext(ctx context.Context, query string, args ...any) (found *sql.Row) {
	err := t.level.use(ctx, query, func() error {
		t.level.tx.trackRows(ctx, func(ctx context.Context) *sql.Rows {
			found = t.conn.QueryRowContext(ctx, query, args...)
			return findRows(found)
		})
		return nil
	})
	if err != nil {
		return newFailedRow(ctx, err)
	}
	return found
}

// newFailedRow returns a Row that reports err. Only database/sql can create a Row, so it queries a pool whose connector
// always fails.
func newFailedRow(ctx context.Context, err error) *sql.Row {
	db := sql.OpenDB(failingConnector{err})
	defer func() { _ = db.Close() }()
	return db.QueryRowContext(ctx, "")
}

type failingConnector struct{ err error }

func (c failingConnector) Connect(context.Context) (driver.Conn, error) { return nil, c.err }
func (failingConnector) Driver() driver.Driver                          { return nil }

// PrepareContext prepares a statement, which is closed when the transaction ends.
func (t *SQLTx) PrepareContext(ctx context.Context, query string) (statement *sql.Stmt, err error) {
	err = t.level.use(ctx, "", func() (err error) {
		t.level.tx.isExposed = true
		if statement, err = t.conn.PrepareContext(ctx, query); err == nil { //nolint:sqlclosecheck // closers does
			t.level.tx.closers = append(t.level.tx.closers, statement.Close)
		}
		return err
	})
	return statement, err
}

// BeginTx starts a nested transaction. Of the options, only the isolation level applies, and it can change only before the request's first query.
func (t *SQLTx) BeginTx(ctx context.Context, options *sql.TxOptions) (*SQLTx, error) {
	var isolation string
	if options != nil && options.Isolation != sql.LevelDefault {
		isolation = options.Isolation.String()
	}
	inner, err := t.level.nest(ctx, isolation)
	if err != nil {
		return nil, err
	}
	return &SQLTx{level: inner, conn: t.conn, checkContext: ctx.Err}, nil
}

// Commit does not commit yet. It leaves the writes in the route's transaction, which the guard commits when it stores a
// successful response. Calling Commit is optional.
func (t *SQLTx) Commit() error {
	return t.level.end(context.Background(), func(ctx context.Context) error {
		if t.checkContext != nil {
			reportLateCommit(ctx, t.checkContext())
		}
		err := t.level.keepWrites(ctx)
		if err != nil { // As after a failed commit, roll back the nested transaction, but not the outer one.
			_ = t.level.undoWrites(ctx)
		}
		return err
	})
}

// Rollback undoes the writes, unless Commit was called first. After a Rollback of the route's own transaction, rather
// than a nested one, the request cannot succeed.
func (t *SQLTx) Rollback() error {
	return t.level.end(context.Background(), t.level.undoWrites)
}
