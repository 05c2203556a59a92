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

	"github.com/payonce/payonce/internal/timeouts"
)

// ErrBusy says that no connection of the pool became free in time: nothing was
// sent to the database.
var ErrBusy = errors.New("all database connections are in use")

// maxCallTime limits every call, even if its context allows more time. Otherwise a database that is waiting for a
// lock, or for a standby that is down, would tie up clients and connections.
const maxCallTime = 5 * time.Second

// idleCheckInterval is how often a call checks for an idle connection while the pool is opening a new connection for
// it.
const idleCheckInterval = 50 * time.Millisecond

// readOnlyTransaction is the SQLSTATE of a write on a server that takes none.
const readOnlyTransaction = "25006"

// Bounded makes calls through a pool, and limits how long each waits for a free connection. When the database is
// slow, requests then fail early instead of piling up.
type Bounded struct {
	pool        *pgxpool.Pool
	wait, extra time.Duration
}

// NewBounded creates a Bounded. The wait argument must be above 0.
func NewBounded(pool *pgxpool.Pool, wait time.Duration) *Bounded {
	return &Bounded{pool: pool, wait: wait}
}

// Extend returns a Bounded whose calls may take longer than others, for a call that does the work of many.
func (b *Bounded) Extend(extra time.Duration) *Bounded {
	return &Bounded{pool: b.pool, wait: b.wait, extra: extra}
}

// QueryRow is pgxpool.Pool.QueryRow; its Scan fails with ErrBusy when no
// connection became free.
func (b *Bounded) QueryRow(ctx context.Context, sql string, args ...any) pgx.Row {
	conn, err := b.acquire(ctx)
	if err != nil {
		return failed{err}
	}
	ctx, done := atMost(ctx, timeouts.Scale(maxCallTime+b.extra))
	return &releasing{conn: conn, row: conn.QueryRow(ctx, sql, args...), done: done}
}

func (b *Bounded) acquire(ctx context.Context) (*pgxpool.Conn, error) {
	waiting, cancel := atMost(ctx, timeouts.Scale(b.wait))
	defer cancel()
	conn, err := b.acquireFirstFree(waiting)
	if err == nil {
		return conn, nil
	}
	if waiting.Err() == nil || ctx.Err() != nil || !b.full() {
		return nil, unsent{err}
	}
	return nil, fmt.Errorf("%w after %s", ErrBusy, b.wait)
}

// acquireFirstFree takes the first connection that becomes available. Once pgxpool.Pool.Acquire has begun to open a
// new connection, it keeps waiting for that connection even if an existing one becomes idle. acquireFirstFree then
// interrupts Acquire, and calls Acquire again to get the idle connection. The new connection still joins the pool.
func (b *Bounded) acquireFirstFree(ctx context.Context) (*pgxpool.Conn, error) {
	for {
		attempt, interrupt := context.WithCancel(ctx)
		watcher := time.AfterFunc(idleCheckInterval, func() {
			for ; attempt.Err() == nil; time.Sleep(idleCheckInterval) {
				if stat := b.pool.Stat(); stat.IdleConns() > 0 && stat.ConstructingConns() > 0 {
					interrupt()
				}
			}
		})
		conn, err := b.pool.Acquire(attempt)
		isInterrupted := attempt.Err() != nil && ctx.Err() == nil
		watcher.Stop()
		interrupt()
		if err == nil || !isInterrupted {
			return conn, err
		}
	}
}

// atMost is like context.WithTimeout, but creates no timer if ctx already has an earlier deadline.
func atMost(ctx context.Context, wait time.Duration) (context.Context, context.CancelFunc) {
	if ends, ok := ctx.Deadline(); ok && time.Until(ends) <= wait {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, wait)
}

// full is called after a wait for a connection has timed out. It returns true if the pool has open connections and is
// only busy. It returns false if the pool has none, which suggests that it cannot connect.
func (b *Bounded) full() bool {
	stat := b.pool.Stat()
	return stat.AcquiredConns()+stat.IdleConns() > 0 // under load, opening one more may take longer than the wait
}

// unsent wraps an error that occurred before the call was sent to the database.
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

// IsUnsent reports whether a failed call never reached the database.
func IsUnsent(err error) bool {
	if _, ok := errors.AsType[unsent](err); ok || errors.Is(err, ErrBusy) {
		return true
	}
	// pgx can report "conn closed" both before and after it has sent a call, so that counts as sent.
	return pgconn.SafeToRetry(err) && !errors.Is(err, pgconn.ErrConnClosed)
}

// SQLState is the five-character code of a database error, or empty.
func SQLState(err error) string {
	if reported, ok := errors.AsType[*pgconn.PgError](err); ok {
		return reported.Code
	}
	return ""
}

// IsLockTimeout reports whether a call was rolled back because it waited too long for a lock.
func IsLockTimeout(err error) bool { return SQLState(err) == "55P03" }

// IsRowMissing reports whether a function did not find a row that it requires.
func IsRowMissing(err error) bool { return SQLState(err) == "P0002" }

// IsDenied reports whether the role lacks a privilege for the statement.
func IsDenied(err error) bool { return SQLState(err) == "42501" }

// IsUniqueViolation reports whether err is a violation of the named unique index.
func IsUniqueViolation(err error, index string) bool {
	var reported *pgconn.PgError
	return errors.As(err, &reported) && reported.Code == "23505" && strings.Contains(reported.Message, index) // Citus drops ConstraintName
}

// IsRetryable reports whether a failed call is worth repeating. That is so if its result is unknown, PostgreSQL is
// unavailable, it conflicted with another transaction, or a migration changed the schema during the call.
func IsRetryable(err error) bool {
	if _, isUnreadable := errors.AsType[pgx.ScanArgError](err); isUnreadable {
		return false // The database has responded, and would send the same row again.
	}
	reported, isReported := errors.AsType[*pgconn.PgError](err)
	if _, isUnconnected := errors.AsType[*pgconn.ConnectError](err); !isReported || isUnconnected {
		return err != nil // A refused login is retryable too: a standby may not know the role yet.
	}
	switch reported.Code {
	case "57P01", "57P02", "57P03", // shutting down, crashed, starting up
		"55P03", "57014", // lock_timeout, statement_timeout
		"40001", "40P01", // serialization failure, deadlock
		readOnlyTransaction, // a standby that has not been promoted yet
		unreplicated:        // committed here, but perhaps not on the standby
		return true
	case "XX000":
		// When PostgreSQL crashes, Citus uses this generic error code, so only the message identifies the crash.
		if reported.Message == "postmaster was shut down, exiting" {
			return true
		}
	}
	// Class 08 is connection failures. Class 53 is a full disk, and a lack of memory or connections.
	return isStaleCatalog(reported) || strings.HasPrefix(reported.Code, "08") || strings.HasPrefix(reported.Code, "53")
}
