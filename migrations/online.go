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

// onlineStep is the slow part of a migration. It runs first, while servers keep working, so that the migration itself
// locks the tables only briefly. The step's folder, online/NNN, holds columns.sql, the backfill scripts and
// indexes.sql, which has one statement per line. Each of these files is safe to run again.
type onlineStep struct {
	version int32
	// since is the oldest schema version on which the step can run. On an older schema the step is skipped, and the
	// migration does all the work.
	since     int32
	backfills []string
}

var onlineSteps = []onlineStep{
	// The order of these backfills matters. refunds.sql records each refund's status, and refunded.sql then adds up
	// the refunds of each order. If a status changes after it was recorded, the migration sees the difference and adds
	// up that order's refunds again.
	{version: 5, backfills: []string{"refunds.sql", "refunded.sql"}},
	{version: 8, backfills: []string{"merchants.sql"}},
	{version: 16, since: 9, backfills: []string{"origins.sql"}},
}

const (
	firstReleased = 3
	// lastWithRowDefaults is the last schema whose functions need online/row_defaults.sql.
	lastWithRowDefaults = 12
	// onlineLock is the advisory lock that lets only one process run the online steps.
	onlineLock = 9628173550095225
	// closeGate waits for running calls and holds back new ones; see online/gate.sql.
	closeGate = "SELECT pg_catalog.pg_advisory_xact_lock(9628173550095226);"
)

// namesBefore5 rewrites a step's SQL for a schema older than version 5, in which payments.movements is still called
// payments.charges.
var namesBefore5 = strings.NewReplacer("payments.movements", "payments.charges", "movement_id", "charge_id")

func (s onlineStep) read(name string, have int32) string {
	text := readOnline(fmt.Sprintf("%03d/%s", s.version, name))
	if have < 5 {
		return namesBefore5.Replace(text)
	}
	return text
}

// holdCalls returns the SQL that must run first in every transaction that alters tables. It holds back the servers'
// calls until that transaction ends. The argument "have" is the installed schema version.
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

// withOnlineSteps runs the online steps up to the wanted schema version, and then calls the migrate function. Only one
// process at a time runs the steps.
func (m Migrator) withOnlineSteps(ctx context.Context, want int32, migrate func() error) error {
	have, _, err := Versions(ctx, m.Conn)
	if err != nil {
		return err
	}
	if have < firstReleased || have >= onlineSteps[len(onlineSteps)-1].version {
		return migrate()
	}
	s, err := m.openSession(ctx)
	if err != nil {
		return err
	}
	for waits := false; ; waits = true {
		if isLocked, err := s.tryLock(ctx, onlineLock); err != nil {
			return fmt.Errorf("wait for another upgrade: %w", err)
		} else if isLocked {
			break
		}
		if !waits {
			m.report("waiting for another process, which prepares the upgrade")
		}
		if err := pause(ctx, lockPause); err != nil {
			return err
		}
	}
	if err = s.runWithoutTimeouts(ctx, func() error { return runOnlineSteps(ctx, m.Conn, want) }); err != nil {
		err = fmt.Errorf("prepare the upgrade: %w", err)
	} else {
		err = migrate()
	}
	return errors.Join(err, s.unlock(ctx, onlineLock))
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
	// gate.sql runs in one transaction, and all columns.sql files run in a second one. A backfill may commit in
	// batches.
	start := begin + holdCalls(have)
	for _, text := range slices.Concat([]string{start + readOnline("gate.sql"), start + strings.Join(columns, "")}, backfills) {
		if err := insist(ctx, func() error { return execAll(ctx, conn, text) }); err != nil {
			return err
		}
	}
	// An interrupted index build leaves an invalid index. Drop it, or CREATE INDEX IF NOT EXISTS would skip the
	// rebuild.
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

// insist calls the given function, and retries it after a lock timeout or a deadlock, up to lockTries calls in all. It
// pauses between tries, so that the requests that queued behind the migration can run.
func insist(ctx context.Context, do func() error) error {
	for tries := 1; ; tries++ {
		err := do()
		var refused *pgconn.PgError
		if !errors.As(err, &refused) || refused.Code != "55P03" && refused.Code != "40P01" {
			return err
		}
		if tries == lockTries {
			return fmt.Errorf("another transaction, such as a backup, keeps a table locked; try again later: %w", err)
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
