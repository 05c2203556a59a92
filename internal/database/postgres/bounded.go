package postgres

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// ErrBusy says that no connection of the pool became free in time: nothing was
// sent to the database.
var ErrBusy = errors.New("all database connections are in use")

// answerWithin bounds a call that its caller gave more time: a database that waits
// for a lock, or for a standby that is away, must not keep clients and connections.
const answerWithin = 5 * time.Second

// Bounded calls through a pool and waits for a free connection no longer than
// a bound, so that a database that is slow makes requests fail early instead
// of piling up.
type Bounded struct {
	pool *pgxpool.Pool
	wait time.Duration
}

// NewBounded makes a Bounded; wait is above 0.
func NewBounded(pool *pgxpool.Pool, wait time.Duration) *Bounded {
	return &Bounded{pool: pool, wait: wait}
}

// QueryRow is pgxpool.Pool.QueryRow; its Scan fails with ErrBusy when no
// connection became free.
func (b *Bounded) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	conn, err := b.acquire(ctx)
	if err != nil {
		return failed{err}
	}
	ctx, done := atMost(ctx, answerWithin)
	return &releasing{conn: conn, row: conn.QueryRow(ctx, sql, args...), done: done}
}

func (b *Bounded) acquire(ctx context.Context) (*pgxpool.Conn, error) {
	waiting, cancel := atMost(ctx, b.wait)
	defer cancel()
	conn, err := b.pool.Acquire(waiting)
	switch {
	case err != nil && waiting.Err() != nil && ctx.Err() == nil && b.full():
		return nil, fmt.Errorf("%w after %s", ErrBusy, b.wait)
	case err != nil:
		return nil, unsent{err}
	}
	return conn, nil
}

// atMost is context.WithTimeout, which makes a timer and a watch of ctx, for where ctx
// may end as early by itself.
func atMost(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	if ends, ok := ctx.Deadline(); ok && time.Until(ends) <= wait {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, wait)
}

// full tells a pool without a free connection from one that cannot connect.
func (b *Bounded) full() bool {
	stat := b.pool.Stat()
	return stat.AcquiredConns()+stat.IdleConns() > 0 // under load, opening one more may take longer than the wait
}

// unsent is an error before anything was sent.
type unsent struct{ error }

func (u unsent) Unwrap() error     { return u.error }
func (u unsent) SafeToRetry() bool { return true }

type failed struct{ err error }

func (f failed) Scan(...any) error { return f.err }

type releasing struct {
	conn *pgxpool.Conn
	row  pgx.Row
	done context.CancelFunc
}

func (r *releasing) Scan(into ...any) error {
	defer r.conn.Release()
	defer r.done()
	return r.row.Scan(into...)
}

// Unsent tells that a failed call never reached the database: nothing happened.
func Unsent(err error) bool {
	return errors.Is(err, ErrBusy) || pgconn.SafeToRetry(err)
}

// Locked tells that a call gave up waiting for a row that others are at work on:
// nothing happened.
func Locked(err error) bool {
	var reported *pgconn.PgError
	return errors.As(err, &reported) && reported.Code == "55P03"
}

// Taken tells that a row was refused because another has its value in a unique index.
func Taken(err error, index string) bool {
	var reported *pgconn.PgError
	return errors.As(err, &reported) && reported.Code == "23505" && strings.Contains(reported.Message, index) // Citus drops ConstraintName
}

// Unanswered tells that nobody knows whether a failed call took effect, or that it
// did not because the server was going away, two transactions met or a migration
// overtook it: worth asking again. An error that the call itself caused is not.
func Unanswered(err error) bool {
	var reported *pgconn.PgError
	var unconnected *pgconn.ConnectError
	if !errors.As(err, &reported) || errors.As(err, &unconnected) {
		return err != nil // nor did the call cause that a server refuses the role, or is a standby that does not know it yet
	}
	switch reported.Code {
	case "57P01", "57P02", "57P03", // shutting down, crashed, starting up
		"55P03", "57014", // lock_timeout, statement_timeout
		"40001", "40P01", // met another transaction
		"25006",      // read only: a standby that has not been promoted yet
		unreplicated: // committed here, but perhaps not on the standby
		return true
	}
	// Class 08 is connection failures. Class 53 is a full disk, and a lack of memory or connections.
	return overtaken(reported) || strings.HasPrefix(reported.Code, "08") || strings.HasPrefix(reported.Code, "53")
}
