package migrations

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

// onlineStep is the slow part of a migration. It runs first, while servers keep working,
// so that the migration itself locks the tables only briefly. Its folder online/NNN holds
// columns.sql, the backfills, and indexes.sql with one statement a line. All can be repeated.
type onlineStep struct {
	version int32
	// since is the first schema that the step can run on. From an older one, the migration does all the work.
	since     int32
	backfills []string
}

var onlineSteps = []onlineStep{
	// The order of the backfills matters: a refund that changes after it was counted is found again by its
	// status.
	{version: 5, backfills: []string{"refunds.sql", "refunded.sql"}},
	{version: 8, backfills: []string{"merchants.sql"}},
	{version: 16, since: 9, backfills: []string{"origins.sql"}},
}

const (
	firstReleased = 3
	// lastWithRowDefaults is the last schema whose functions need online/row_defaults.sql.
	lastWithRowDefaults = 12
	// onlineLock is the advisory lock for the online steps. It is polled and not waited for, because CREATE
	// INDEX CONCURRENTLY waits for every transaction, including one that is waiting for a lock.
	onlineLock = 9628173550095225
	// closeGate waits for running calls and holds back new ones; see online/gate.sql.
	closeGate = "SELECT pg_catalog.pg_advisory_xact_lock(9628173550095226);"
)

// namesBefore5 lets later steps run on the table that migration 5 renames.
var namesBefore5 = strings.NewReplacer("payments.movements", "payments.charges", "movement_id", "charge_id")

func (s onlineStep) read(name string, have int32) string {
	text := readOnline(fmt.Sprintf("%03d/%s", s.version, name))
	if have < 5 {
		return namesBefore5.Replace(text)
	}
	return text
}

// holdCalls returns the SQL that begins each transaction that changes tables.
func holdCalls(have int32) string {
	statements := closeGate
	if have >= firstReleased && have < 5 {
		statements += readOnline("005/calls.sql")
	}
	if have <= lastWithRowDefaults {
		statements += readOnline("row_defaults.sql")
	}
	return statements
}

func readOnline(name string) string {
	text, err := fs.ReadFile(Files, "online/"+name)
	if err != nil {
		panic(err) // the file is embedded
	}
	return string(text)
}

// withOnlineSteps runs the online steps up to version want and then migrate, one process at a time.
func withOnlineSteps(ctx context.Context, conn *pgx.Conn, want int32, migrate func() error) error {
	have, _, err := Versions(ctx, conn)
	if err != nil {
		return err
	}
	if have < firstReleased || have >= onlineSteps[len(onlineSteps)-1].version {
		return migrate()
	}
	for locked := false; !locked; {
		if err := conn.QueryRow(ctx, "SELECT pg_catalog.pg_try_advisory_lock($1)", int64(onlineLock)).Scan(&locked); err != nil {
			return fmt.Errorf("wait for another upgrade: %w", err)
		}
		if !locked {
			if err := pause(ctx, lockPause); err != nil {
				return err
			}
		}
	}
	err = errors.Join(
		execAll(ctx, conn, "SET statement_timeout = 0", "SET lock_timeout = 0"),
		runOnlineSteps(ctx, conn, want),
		execAll(context.WithoutCancel(ctx), conn, "RESET lock_timeout", "RESET statement_timeout"))
	if err != nil {
		err = fmt.Errorf("prepare the upgrade: %w", err)
	} else {
		err = migrate()
	}
	return errors.Join(err, execAll(context.WithoutCancel(ctx), conn, fmt.Sprintf("SELECT pg_catalog.pg_advisory_unlock(%d)", int64(onlineLock))))
}

func runOnlineSteps(ctx context.Context, conn *pgx.Conn, want int32) error {
	have, _, err := Versions(ctx, conn)
	if err != nil || have >= want { // another process was faster
		return err
	}
	var columns, backfills, indexes []string
	for _, step := range onlineSteps {
		if step.version <= have || step.version > want || have < step.since {
			continue
		}
		columns = append(columns, step.read("columns.sql", have))
		for _, name := range step.backfills {
			backfills = append(backfills, step.read(name, have))
		}
		for statement := range strings.Lines(step.read("indexes.sql", have)) {
			indexes = append(indexes, strings.Replace(statement, " INDEX ", " INDEX CONCURRENTLY ", 1))
		}
	}
	// The gate and the columns are one transaction each. A backfill may commit in batches.
	start := begin + holdCalls(have)
	for _, text := range slices.Concat([]string{start + readOnline("gate.sql"), start + strings.Join(columns, "")}, backfills) {
		if err := insist(ctx, func() error { return execAll(ctx, conn, text) }); err != nil {
			return err
		}
	}
	// An interrupted run leaves an invalid index, which IF NOT EXISTS would keep.
	rows, err := conn.Query(ctx, `
		SELECT pg_catalog.format('DROP INDEX CONCURRENTLY %s', i.indexrelid::pg_catalog.regclass)
		  FROM pg_catalog.pg_index AS i JOIN pg_catalog.pg_class AS c ON c.oid = i.indexrelid
		 WHERE c.relnamespace = 'payments'::pg_catalog.regnamespace AND NOT i.indisvalid`)
	if err != nil {
		return fmt.Errorf("find invalid indexes: %w", err)
	}
	drops, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if err != nil {
		return fmt.Errorf("find invalid indexes: %w", err)
	}
	return execAll(ctx, conn, append(drops, indexes...)...)
}

func execAll(ctx context.Context, conn *pgx.Conn, statements ...string) error {
	for _, statement := range statements {
		if _, err := conn.Exec(ctx, statement); err != nil {
			return err
		}
	}
	return nil
}

// insist retries do after a lock timeout. It pauses between tries, so that the requests that queued behind
// the migration can run.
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
