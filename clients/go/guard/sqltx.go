package guard

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"
	"sync"
)

// SQLTransaction is a transaction of database/sql, such as *sql.Tx, *sqlx.Tx or *SQLTx. A pool is not one.
type SQLTransaction interface {
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	Commit() error
}

func querySQL(tx SQLTransaction) queryFunc {
	return func(ctx context.Context, statement string, args ...any) row {
		return tx.QueryRowContext(ctx, statement, args...)
	}
}

// SQLTx is the transaction of a route with JoinDB, or a savepoint in it. It has the context
// methods of *sql.Tx, which are also what sqlc needs. After the request they return sql.ErrTxDone.
type SQLTx struct {
	session   *sqlSession
	savepoint string // empty for the whole transaction
	ended     bool
}

// sqlSession runs BEGIN itself on a *sql.Conn. A *sql.Tx could not send the seal in the same round trip.
type sqlSession struct {
	db        *sql.DB
	conn      *sql.Conn
	committed bool

	mu             sync.Mutex
	used, detached bool
	savepoints     int
	// closers end the handler's results and statements, which would keep the connection.
	closers []func() error
}

func beginSQL(db *sql.DB) beginFunc {
	if db == nil {
		panic("payonce: the transaction's database is nil")
	}
	return func(ctx context.Context) (transaction, error) {
		conn, err := db.Conn(ctx)
		if err != nil {
			if stats := db.Stats(); ctx.Err() != nil && stats.MaxOpenConnections > 0 && stats.OpenConnections >= stats.MaxOpenConnections {
				err = fmt.Errorf("%w (%d): %w", errPoolFull, stats.MaxOpenConnections, err)
			}
			return nil, err
		}
		session := &sqlSession{db: db, conn: conn}
		if err := session.exec(ctx, beginSealed); err != nil {
			session.release(ctx)
			return nil, err
		}
		return session, nil
	}
}

func (s *sqlSession) attach(claim *Claim) { claim.SQL = &SQLTx{session: s} }

func (s *sqlSession) detach() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closeResults()
	return s.used
}

func (s *sqlSession) closeResults() {
	for _, closeResult := range s.closers {
		_ = closeResult()
	}
	s.closers, s.detached = nil, true
}

func (s *sqlSession) exec(ctx context.Context, statement string) error {
	_, err := s.conn.ExecContext(ctx, statement)
	return err
}

func (s *sqlSession) query(ctx context.Context, statement string, args ...any) row {
	return s.conn.QueryRowContext(ctx, statement, args...)
}

func (s *sqlSession) commit(ctx context.Context) error {
	err := s.exec(ctx, "COMMIT")
	s.committed = err == nil
	return err
}

func (s *sqlSession) release(ctx context.Context) {
	if s.committed || s.exec(ctx, "ROLLBACK") == nil {
		_ = s.conn.Close()
		return
	}
	// The transaction may still be open, so the pool must discard the connection. That waits for open results.
	go func() { _ = s.conn.Raw(func(any) error { return driver.ErrBadConn }) }()
}

// DB returns the pool that the transaction belongs to.
func (t *SQLTx) DB() *sql.DB { return t.session.db }

// use runs one call of the handler, unless the transaction is over.
func (t *SQLTx) use(call func(*sqlSession) error) error {
	t.session.mu.Lock()
	defer t.session.mu.Unlock()
	if t.session.detached || t.ended && t.savepoint != "" {
		return sql.ErrTxDone
	}
	t.session.used = true
	return call(t.session)
}

// ExecContext runs a statement that returns no rows.
func (t *SQLTx) ExecContext(ctx context.Context, query string, args ...any) (result sql.Result, err error) {
	err = t.use(func(s *sqlSession) (err error) {
		result, err = s.conn.ExecContext(ctx, query, args...)
		return err
	})
	return result, err
}

// QueryContext runs a query.
func (t *SQLTx) QueryContext(ctx context.Context, query string, args ...any) (rows *sql.Rows, err error) {
	err = t.use(func(s *sqlSession) (err error) {
		if rows, err = s.conn.QueryContext(ctx, query, args...); err == nil { //nolint:rowserrcheck,sqlclosecheck // the caller reads and closes them
			s.closers = append(s.closers, rows.Close)
		}
		return err
	})
	return rows, err
}

// QueryRowContext runs a query that returns at most one row.
func (t *SQLTx) QueryRowContext(ctx context.Context, query string, args ...any) (found *sql.Row) {
	err := t.use(func(s *sqlSession) error {
		found = s.conn.QueryRowContext(ctx, query, args...)
		s.closers = append(s.closers, func() error { return found.Scan() })
		return nil
	})
	if err != nil { // only database/sql can make a Row, so ask a pool that fails in the same way
		db := sql.OpenDB(doneConnector{})
		defer func() { _ = db.Close() }()
		return db.QueryRowContext(ctx, "")
	}
	return found
}

type doneConnector struct{}

func (doneConnector) Connect(context.Context) (driver.Conn, error) { return nil, sql.ErrTxDone }
func (doneConnector) Driver() driver.Driver                        { return nil }

// PrepareContext prepares a statement, which is closed when the transaction ends.
func (t *SQLTx) PrepareContext(ctx context.Context, query string) (statement *sql.Stmt, err error) {
	err = t.use(func(s *sqlSession) (err error) {
		if statement, err = s.conn.PrepareContext(ctx, query); err == nil { //nolint:sqlclosecheck // closers does
			s.closers = append(s.closers, statement.Close)
		}
		return err
	})
	return statement, err
}

// BeginTx starts a nested transaction, which is a savepoint and so cannot have options of its own.
func (t *SQLTx) BeginTx(ctx context.Context, options *sql.TxOptions) (*SQLTx, error) {
	if options != nil && options.Isolation != sql.LevelDefault {
		return nil, errors.New("the guard has begun this transaction; set the isolation level on the connection")
	}
	nested := &SQLTx{session: t.session}
	err := t.use(func(s *sqlSession) error {
		s.savepoints++
		nested.savepoint = fmt.Sprint("payonce_", s.savepoints)
		return s.exec(ctx, "SAVEPOINT "+nested.savepoint)
	})
	if err != nil {
		return nil, err
	}
	return nested, nil
}

// Commit keeps the writes. They become durable when the response is stored, with or without this call.
func (t *SQLTx) Commit() error {
	return t.end(func(ctx context.Context, s *sqlSession) error {
		if t.savepoint == "" {
			return nil
		}
		err := s.exec(ctx, "RELEASE SAVEPOINT "+t.savepoint)
		if err != nil { // like a failed commit, this undoes the nested transaction alone
			_ = s.exec(ctx, "ROLLBACK TO SAVEPOINT "+t.savepoint)
		}
		return err
	})
}

// Rollback undoes the writes, unless Commit came first. If it undoes the whole transaction, the request cannot succeed.
func (t *SQLTx) Rollback() error {
	return t.end(func(ctx context.Context, s *sqlSession) error {
		if t.savepoint != "" {
			return s.exec(ctx, "ROLLBACK TO SAVEPOINT "+t.savepoint+"; RELEASE SAVEPOINT "+t.savepoint)
		}
		s.closeResults()
		return s.exec(ctx, "ROLLBACK")
	})
}

func (t *SQLTx) end(call func(context.Context, *sqlSession) error) error {
	t.session.mu.Lock()
	defer t.session.mu.Unlock()
	if t.session.detached || t.ended {
		return sql.ErrTxDone
	}
	t.ended = true
	ctx, cancel := context.WithTimeout(context.Background(), finishTimeout)
	defer cancel()
	return call(ctx, t.session)
}
