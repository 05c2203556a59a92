package migrations

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// The files in ahead/ are part of migration 5, and are run before it too: each by
// itself, while calls go on. What is left to do in the migration, which keeps
// everybody waiting, is short then. All of it may be repeated, and the servers of
// schema version 3 do not mind it.
const (
	aheadFrom = 3
	aheadOf   = 5
	// aheadLock is held by whoever does it: an index that is made without a lock waits
	// for every transaction, so that others must not wait in one.
	aheadLock = 9628173550095225
)

func goAhead(ctx context.Context, conn *pgx.Conn) error {
	have, _, err := Versions(ctx, conn)
	if err != nil || have < aheadFrom || have >= aheadOf {
		return err
	}
	for locked := false; !locked; {
		if err := conn.QueryRow(ctx, "SELECT pg_catalog.pg_try_advisory_lock($1)", int64(aheadLock)).Scan(&locked); err != nil {
			return fmt.Errorf("take the turn to prepare the upgrade: %w", err)
		}
		if !locked {
			if err := pause(ctx, lockPause); err != nil {
				return err
			}
		}
	}
	err = errors.Join(
		execAll(ctx, conn, "SET statement_timeout = 0"),
		prepare(ctx, conn),
		execAll(context.WithoutCancel(ctx), conn, "RESET lock_timeout", "RESET statement_timeout",
			fmt.Sprintf("SELECT pg_catalog.pg_advisory_unlock(%d)", int64(aheadLock))))
	if err != nil {
		return fmt.Errorf("prepare the upgrade: %w", err)
	}
	return nil
}

func prepare(ctx context.Context, conn *pgx.Conn) error {
	if have, _, err := Versions(ctx, conn); err != nil || have >= aheadOf { // another was faster
		return err
	}
	columns, err := fs.ReadFile(Files, "ahead/columns.sql")
	if err != nil {
		return err
	}
	if err := insist(ctx, func() error { return execAll(ctx, conn, "SET lock_timeout = '1s'", string(columns)) }); err != nil {
		return err
	}
	// What follows keeps nobody waiting.
	if err := execAll(ctx, conn, "SET lock_timeout = 0"); err != nil {
		return err
	}
	// One that could not be finished is in the way.
	rows, err := conn.Query(ctx, `
		SELECT pg_catalog.format('DROP INDEX CONCURRENTLY %s', i.indexrelid::pg_catalog.regclass)
		  FROM pg_catalog.pg_index AS i JOIN pg_catalog.pg_class AS c ON c.oid = i.indexrelid
		 WHERE c.relnamespace = 'payments'::pg_catalog.regnamespace AND NOT i.indisvalid`)
	if err != nil {
		return err
	}
	statements, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return err
	}
	indexes, err := fs.ReadFile(Files, "ahead/indexes.sql")
	if err != nil {
		return err
	}
	for statement := range strings.Lines(string(indexes)) {
		statements = append(statements, strings.Replace(statement, " INDEX ", " INDEX CONCURRENTLY ", 1))
	}
	// In this order: what changes after it was counted is seen by its status.
	for _, name := range []string{"ahead/refunds.sql", "ahead/refunded.sql"} {
		rows, err := fs.ReadFile(Files, name)
		if err != nil {
			return err
		}
		statements = append(statements, string(rows))
	}
	return execAll(ctx, conn, statements...)
}

func execAll(ctx context.Context, conn *pgx.Conn, statements ...string) error {
	for _, statement := range statements {
		if _, err := conn.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// insist tries again while a table is in use: requests that waited behind us go first.
func insist(ctx context.Context, do func() error) error {
	for tries := 1; ; tries++ {
		err := do()
		var refused *pgconn.PgError
		if tries == lockTries || !errors.As(err, &refused) || refused.Code != "55P03" && refused.Code != "40P01" {
			return err
		}
		if stopped := pause(ctx, lockPause); stopped != nil {
			return errors.Join(err, stopped)
		}
	}
}

func pause(ctx context.Context, d time.Duration) error {
	select {
	case <-time.After(d):
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}
