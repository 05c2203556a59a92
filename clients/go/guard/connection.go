package guard

import (
	"context"
	"database/sql"
	"database/sql/driver"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/internal/connect"
)

var (
	errPoolFull    = errors.New("every connection of the pool is in use")
	errOtherDriver = errors.New("the connection does not belong to pgx")
)

// connection is a pooled connection that the guard has borrowed for a route's transaction, from pgx or database/sql.
type connection interface {
	exec(ctx context.Context, text string) error
	query(ctx context.Context, text string, args ...any) row
	// withPgx calls use with the underlying pgx connection. With another driver, or in a test's transaction, it returns
	// errOtherDriver.
	withPgx(use func(*pgx.Conn) error) error
	// lend gives the handler the transaction, by setting Claim.Tx or Claim.SQL.
	lend(*transaction, *Claim)
	// release returns the connection to its pool. If isIdle is false, a transaction may still be open, so the
	// connection is discarded instead.
	release(isIdle bool)
}

// findServer returns the underlying pgx connection, or nil if the connection uses another driver.
func findServer(conn connection) (server *pgconn.PgConn) {
	_ = conn.withPgx(func(conn *pgx.Conn) error {
		server = conn.PgConn()
		return nil
	})
	return server
}

type connectFunc func(context.Context) (connection, error)

type pgxConnection struct {
	conn   *pgx.Conn
	pooled *pgxpool.Conn // nil in a test's transaction
}

func connectPgx(pool *pgxpool.Pool) connectFunc {
	return func(ctx context.Context) (connection, error) {
		pooled, err := acquire(ctx, pool)
		if err != nil {
			return nil, err
		}
		return &pgxConnection{conn: pooled.Conn(), pooled: pooled}, nil
	}
}

func acquire(ctx context.Context, pool *pgxpool.Pool) (*pgxpool.Conn, error) {
	conn, err := pool.Acquire(ctx)
	if err == nil {
		return conn, nil
	}
	if err = connect.Redact(err); ctx.Err() == nil {
		return nil, err
	}
	if stat := pool.Stat(); stat.IdleConns() == 0 && stat.AcquiredConns() > 0 && stat.TotalConns() >= stat.MaxConns() {
		err = fmt.Errorf("%w (%d): %w", errPoolFull, stat.MaxConns(), err)
	}
	return nil, err
}

func (c *pgxConnection) exec(ctx context.Context, text string) error {
	_, err := c.conn.Exec(ctx, text)
	return err
}

func (c *pgxConnection) query(ctx context.Context, text string, args ...any) row {
	return c.conn.QueryRow(ctx, text, args...)
}

func (c *pgxConnection) withPgx(use func(*pgx.Conn) error) error {
	if c.pooled == nil {
		return errOtherDriver
	}
	return use(c.conn)
}

func (c *pgxConnection) lend(tx *transaction, claim *Claim) {
	claim.Tx = &pgxTx{level: &level{tx: tx, errDone: pgx.ErrTxClosed}, conn: c.conn}
}

func (c *pgxConnection) release(bool) {
	if c.pooled != nil {
		c.pooled.Release() // pgx checks for itself that the connection is idle
	}
}

// sqlQuerier is a *sql.Conn or a *sql.Tx.
type sqlQuerier interface {
	ExecContext(ctx context.Context, query string, args ...any) (sql.Result, error)
	QueryContext(ctx context.Context, query string, args ...any) (*sql.Rows, error)
	QueryRowContext(ctx context.Context, query string, args ...any) *sql.Row
	PrepareContext(ctx context.Context, query string) (*sql.Stmt, error)
}

// sqlConnection is a database/sql connection. The guard sends BEGIN and COMMIT on it as plain SQL, together with its
// other statements. A *sql.Tx would need one extra round trip for BEGIN, and another for COMMIT.
type sqlConnection struct {
	sqlQuerier
	// db and pooled are nil if the route runs inside a test's transaction (JoinTestSQL).
	db     *sql.DB
	pooled *sql.Conn
}

func connectSQL(db *sql.DB) connectFunc {
	return func(ctx context.Context) (connection, error) {
		pooled, err := db.Conn(ctx)
		if err != nil {
			if stats := db.Stats(); ctx.Err() != nil && stats.MaxOpenConnections > 0 && stats.OpenConnections >= stats.MaxOpenConnections {
				err = fmt.Errorf("%w (%d): %w", errPoolFull, stats.MaxOpenConnections, err)
			}
			return nil, err
		}
		return &sqlConnection{sqlQuerier: pooled, db: db, pooled: pooled}, nil
	}
}

func (c *sqlConnection) exec(ctx context.Context, text string) error {
	_, err := c.ExecContext(ctx, text)
	return err
}

func (c *sqlConnection) query(ctx context.Context, text string, args ...any) row {
	return c.QueryRowContext(ctx, text, args...)
}

func (c *sqlConnection) withPgx(use func(*pgx.Conn) error) error {
	if c.pooled == nil {
		return errOtherDriver
	}
	return c.pooled.Raw(func(raw any) error {
		if owner, ok := raw.(interface{ Conn() *pgx.Conn }); ok {
			return use(owner.Conn())
		}
		return errOtherDriver
	})
}

func (c *sqlConnection) lend(tx *transaction, claim *Claim) {
	claim.SQL = &SQLTx{level: &level{tx: tx, errDone: sql.ErrTxDone}, conn: c}
}

func (c *sqlConnection) release(isIdle bool) {
	switch {
	case c.pooled == nil:
	case isIdle:
		_ = c.pooled.Close()
	default: // Discard the connection in the background, because that blocks until its open results are closed.
		go runInBackground(context.Background(), func() {
			_ = c.pooled.Raw(func(any) error { return driver.ErrBadConn })
		})
	}
}
