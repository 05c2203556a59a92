package migrations

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
)

// session is the connection of work that cannot run in a transaction, such as CREATE INDEX CONCURRENTLY.
type session struct {
	Migrator

	// isPooled is true behind a pooler, where each statement may reach another session. An unlock could then miss its
	// lock, and that lock would block every later migration.
	isPooled bool
}

func (m Migrator) openSession(ctx context.Context) (session, error) {
	var pid uint32
	if err := m.Conn.QueryRow(ctx, "SELECT pg_catalog.pg_backend_pid()").Scan(&pid); err != nil {
		return session{}, fmt.Errorf("check for a pooler: %w", err)
	}
	return session{Migrator: m, isPooled: pid != m.Conn.PgConn().PID()}, nil
}

// tryLock does not wait, so callers poll. Waiting would deadlock, because the holder's CREATE INDEX CONCURRENTLY waits
// for the waiter's statement to end. Behind a pooler, it takes no lock and reports success.
func (s session) tryLock(ctx context.Context, key int64) (isLocked bool, err error) {
	if s.isPooled {
		return true, nil
	}
	err = s.Conn.QueryRow(ctx, "SELECT pg_catalog.pg_try_advisory_lock($1)", key).Scan(&isLocked)
	return isLocked, err
}

func (s session) unlock(ctx context.Context, key int64) error {
	if s.isPooled {
		return nil
	}
	return s.restore(ctx, fmt.Sprintf("SELECT pg_catalog.pg_advisory_unlock(%d)", key))
}

// runWithoutTimeouts lifts the role's timeouts. A server behind a pooler must not call it.
func (s session) runWithoutTimeouts(ctx context.Context, do func() error) error {
	if err := execAll(ctx, s.Conn, "SET statement_timeout = 0; SET lock_timeout = 0"); err != nil {
		return err
	}
	return errors.Join(do(), s.restore(ctx, "RESET lock_timeout; RESET statement_timeout"))
}

// restore undoes a change to the session, also after ctx has ended.
func (s session) restore(ctx context.Context, statement string) error {
	if s.Conn.IsClosed() {
		return nil
	}
	return execAll(context.WithoutCancel(ctx), s.Conn, statement)
}

func queryTexts(ctx context.Context, conn *pgx.Conn, query string, arguments ...any) ([]string, error) {
	rows, _ := conn.Query(ctx, query, arguments...) // CollectRows returns the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}
