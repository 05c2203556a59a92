// Package migrations brings a database to the schema that this version of
// payonce needs: tables by the numbered files here, then all functions of sql/.
package migrations

import (
	"context"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/tern/v2/migrate"

	"github.com/payonce/payonce/sql"
)

// Files are the migrations, in tern's format.
//
//go:embed *.sql
var Files embed.FS

// VersionTable holds the number of the last migration applied. It is in the public schema, because the other schemas do
// not exist before the first migration.
const VersionTable = "public.payonce_schema_version"

// Newest is the schema version of this program: the number of its last migration.
var Newest = count(Files)

func count(files fs.FS) int32 {
	found, err := migrate.FindMigrations(files)
	if err != nil {
		panic(fmt.Sprintf("migrations in the program: %v", err)) // a test checks the embedded files
	}
	return int32(len(found)) //nolint:gosec // a handful
}

var guardMigration = regexp.MustCompile(`^\d+_guard(_\w+)?\.sql$`)

// IsGuard reports whether the named migration creates or alters the guard's tables, types or roles. Every install of
// the guard alone runs these migrations again, so they must be idempotent.
func IsGuard(name string) bool { return guardMigration.MatchString(name) }

// Migrator upgrades one database. Its methods are safe to repeat, and to call from several processes at once.
type Migrator struct {
	Conn *pgx.Conn
	// Rollback replaces the payment functions of a newer release that has the same schema version.
	Rollback bool
	// InServer is set for a server's --auto-migrate. Its connection may lead through a transaction pooler, where it
	// must leave no lock or setting behind.
	InServer bool
	// Roles are the members of AppRole that may use a database to which every role may connect. Earlier ones stay.
	Roles []string
	// Report, if set, is told what takes long, and what it waits for. It is called from other goroutines too.
	Report func(message string)
}

// Apply upgrades the database for every member of AppRole, and finishes the upgrade. It is for disposable servers.
func Apply(ctx context.Context, conn *pgx.Conn) error {
	m := Migrator{Conn: conn, Roles: []string{AppRole}}
	if _, err := m.Upgrade(ctx); err != nil {
		return err
	}
	return m.Finish(ctx)
}

// Upgrade migrates the database to the newest schema, grants the server's role its privileges again and revokes those
// of PUBLIC. Every change that a running server would notice is in one transaction. New columns are then filled in
// batches. It keeps a newer release on which this program can run. It returns what was installed before.
//
// A server can start afterwards. Finish does the rest.
func (m Migrator) Upgrade(ctx context.Context) (Installed, error) {
	if err := rejectWorker(ctx, m.Conn); err != nil {
		return Installed{}, err
	}
	defer m.watch(ctx, "the upgrade", listOwnSession)()
	before, err := m.apply(ctx, Files, sql.Files, revision)
	if errors.Is(err, errAhead) {
		err = checkGrants(ctx, m.Conn)
	}
	if err != nil {
		return before, err
	}
	// Changing a column's type drops its statistics, which the plans of list pages depend on.
	if _, err := m.Conn.Exec(ctx, restoreStatistics); err != nil {
		return before, fmt.Errorf("analyze the payment tables: %w", err)
	}
	if _, err := m.Conn.Exec(ctx, "SELECT payments.advance_counters()"); err != nil {
		return before, fmt.Errorf("advance the identity counters: %w", err)
	}
	return before, nil
}

// Steps lists the work that remains after Upgrade, in order. Payments continue during each step. The indexes come
// last, because a build can wait for hours, and a debt can lack its case until its account is settled.
var Steps = []Step{settleAccounts, backfillSignedFigures, buildIndexes}

// Step is a part of an upgrade that runs after the tables' locks are released.
type Step func(context.Context, Migrator) error

// Run runs a step, unless a newer release is installed. That release has its own steps.
func (m Migrator) Run(ctx context.Context, step Step) error {
	if installed, err := Inspect(ctx, m.Conn); err != nil || installed.IsAhead() {
		return err
	}
	err := step(ctx, m)
	if m.Conn.IsClosed() {
		// pgx cancels an interrupted statement in the background. If the process exited first, a build would go on.
		select {
		case <-m.Conn.PgConn().CleanupDone():
		case <-time.After(longestCall):
		}
	}
	return err
}

// Finish runs all steps, also if one of them fails.
func (m Migrator) Finish(ctx context.Context) (err error) {
	for _, step := range Steps {
		err = errors.Join(err, m.Run(ctx, step))
	}
	return err
}

// restoreStatistics takes the migration's lock. Without it, a second ANALYZE could deadlock with the index build of the
// process that finished first.
const restoreStatistics = `DO $do$
BEGIN
    PERFORM ` + takeMigrationLock + `;
    IF (SELECT pg_catalog.bool_and(s.attname <> 'status') FROM pg_catalog.pg_stats AS s
         WHERE s.schemaname = 'payments' AND s.tablename = 'orders') THEN
        ANALYZE payments.orders, payments.movements;
    END IF;
END;
$do$`

// rejectForeignSchemas checks a database that was never migrated, before tern leaves its version table in it.
func rejectForeignSchemas(ctx context.Context, conn *pgx.Conn) error {
	if have, _, err := Versions(ctx, conn); err != nil || have > 0 {
		return err
	}
	if err := execAll(ctx, conn, sql.Before(sql.GuardVersion, "guard", "payments")); err != nil {
		return err
	}
	// Another process may have migrated the database while this one waited for the lock. The first check can miss
	// that, because an advisory lock does not refresh the session's catalog cache.
	if have, _, err := Versions(ctx, conn); err != nil || have > 0 {
		return err
	}
	var taken bool
	err := conn.QueryRow(ctx, "SELECT pg_catalog.to_regnamespace('payments') IS NOT NULL").Scan(&taken)
	if taken {
		return fmt.Errorf("schema payments exists, but %s does not show that payonce created it: "+
			"nothing was changed; give payonce a database of its own", VersionTable)
	}
	return err
}

// openTern creates the version table. tern takes a session lock for that. The transaction makes a pooler send the
// unlock to the same session, and the savepoint allows an unlock after an error.
func openTern(ctx context.Context, conn *pgx.Conn) (tern *migrate.Migrator, err error) {
	err = pgx.BeginTxFunc(ctx, conn, upgradeOptions, func(tx pgx.Tx) error {
		// Lock before reading the version table, or this would deadlock with an upgrade that alters that table.
		if err := execAll(ctx, conn, "SELECT "+takeMigrationLock); err != nil {
			return err
		}
		if err := rejectForeignSchemas(ctx, conn); err != nil {
			return err
		}
		err := pgx.BeginFunc(ctx, tx, func(pgx.Tx) (err error) {
			tern, err = migrate.NewMigrator(ctx, conn, VersionTable)
			return err
		})
		if err != nil && !conn.IsClosed() {
			err = errors.Join(err, execAll(ctx, conn, "SELECT pg_catalog.pg_advisory_unlock("+migrationLock+")"))
		}
		return err
	})
	return tern, err
}

// release is what a program installs.
type release struct {
	steps     []*migrate.Migration
	functions fs.FS
	Installed
}

func (r release) buildInstall(schemas ...string) (string, error) {
	var steps strings.Builder
	for _, step := range r.steps {
		steps.WriteString(step.UpSQL + "\n")
	}
	install, err := sql.Install(r.functions, steps.String(), sql.GuardVersion, schemas...)
	return copyTypes + install + delegateFunctions, err
}

func (m Migrator) apply(ctx context.Context, tables, functions fs.FS, revision int) (before Installed, err error) {
	own := Installed{Schema: count(tables), Revision: revision}
	// Reject early what needs no lock to decide, so that a refused rollback creates no table.
	if before, err = Inspect(ctx, m.Conn); err != nil {
		return before, err
	}
	if m.Rollback {
		if err := before.checkRollback(own); err != nil {
			return before, err
		}
	}
	// With a connection, tern would add the key to an older version table, and readers would queue behind its wait.
	tern, err := migrate.NewMigrator(ctx, nil, VersionTable)
	if before.Schema == 0 {
		tern, err = openTern(ctx, m.Conn)
	}
	if err != nil {
		return before, fmt.Errorf("prepare migrations: %w", err)
	}
	if err := tern.LoadMigrations(tables); err != nil {
		return before, fmt.Errorf("load migrations: %w", err)
	}
	tries := 0
	err = insist(ctx, func() error {
		if tries++; tries == 2 {
			m.report("another transaction keeps a table locked; trying again for a few minutes")
		}
		return pgx.BeginTxFunc(ctx, m.Conn, upgradeOptions, func(pgx.Tx) (err error) {
			before, err = m.upgrade(ctx, release{tern.Migrations, functions, own})
			return err
		})
	})
	if err != nil {
		return before, fmt.Errorf("upgrade the schema: %w", err)
	}
	if err := discardPlans(ctx, m.Conn); err != nil {
		return before, err
	}
	if err := prepareWorkers(ctx, m.Conn); err != nil || before.IsFilled {
		return before, err
	}
	if err := m.fillOrders(ctx); err != nil {
		return before, err
	}
	return before, m.transact(ctx, func() error {
		const finish = "UPDATE " + VersionTable + " SET is_filled = true"
		return execAll(ctx, m.Conn, "SET LOCAL statement_timeout = 0", eraseMessages, eraseSecrets, finish)
	})
}

// A migration waits at most a second for a table's lock, because requests queue behind it meanwhile. It then pauses for
// lockPause to let them run, and tries up to lockTries times. For the guard's tables, see sql.YieldToClaims.
const (
	lockPause = time.Second
	lockTries = 60
)

// migrationLock is the advisory lock that tern and `payonce sql` take too.
const migrationLock = "9628173550095224"

// takeMigrationLock waits for migrationLock, and holds it until the transaction ends.
const takeMigrationLock = "pg_catalog.pg_advisory_xact_lock(" + migrationLock + ")"

// begin starts each migration transaction. It takes migrationLock, and limits the wait for any other lock. It also
// switches to the schema's owner: functions run as their owner, so a superuser's upgrade must leave all tables and
// functions, including new ones, with that owner.
const begin = `
SELECT pg_catalog.set_config('citus.multi_shard_modify_mode', 'sequential', true); -- or Citus refuses
SELECT ` + takeMigrationLock + `;
SET LOCAL lock_timeout = '1s';
SET LOCAL payonce.grantee = 'payonce_app';
DO $do$
DECLARE
    v_owners text[];
BEGIN
    SELECT pg_catalog.array_agg(DISTINCT pg_catalog.pg_get_userbyid(o.owner)) INTO v_owners
      FROM (SELECT n.nspowner FROM pg_catalog.pg_namespace AS n WHERE n.nspname IN ('guard', 'payments')
            UNION ALL
            SELECT c.relowner FROM pg_catalog.pg_class AS c
             WHERE c.oid = pg_catalog.to_regclass('public.payonce_schema_version')) AS o (owner);
    IF pg_catalog.cardinality(v_owners) = 1 AND v_owners[1] <> current_user THEN
        EXECUTE pg_catalog.format('SET LOCAL ROLE %I', v_owners[1]);
    END IF;
END;
$do$;`

// identifyVersionRow gives an older version table the key of a new one, which a publication FOR ALL TABLES needs.
const identifyVersionRow = `DO $do$
BEGIN
    IF pg_catalog.to_regclass('` + VersionTable + `_pkey') IS NULL THEN
        ALTER TABLE ` + VersionTable + ` ADD CONSTRAINT payonce_schema_version_pkey PRIMARY KEY (version);
        ALTER TABLE ` + VersionTable + ` REPLICA IDENTITY DEFAULT;
    END IF;
END;
$do$`

var upgradeOptions = pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadWrite}

// transact runs a short transaction as the owner, under the migration's lock. It repeats one that meets another lock.
func (m Migrator) transact(ctx context.Context, do func() error) error {
	return insist(ctx, func() error {
		return pgx.BeginTxFunc(ctx, m.Conn, upgradeOptions, func(pgx.Tx) error {
			if err := execAll(ctx, m.Conn, begin); err != nil {
				return err
			}
			return do()
		})
	})
}

// upgrade runs in the upgrade's transaction. It decides under the migration's lock what to install.
func (m Migrator) upgrade(ctx context.Context, r release) (before Installed, err error) {
	if err := execAll(ctx, m.Conn, begin); err != nil {
		return before, err
	}
	if before, err = Inspect(ctx, m.Conn); err != nil {
		return before, err
	}
	switch {
	case m.Rollback:
		err = before.checkRollback(r.Installed)
	case before.isAheadOf(r.Installed):
		err = errAhead
	default:
		err = before.checkKnown(r.Installed)
	}
	if err != nil {
		return before, err
	}
	guardVersion, err := ReadGuardVersion(ctx, m.Conn)
	if err != nil {
		return before, err
	}
	// A package may need a newer guard, so it stays. If a migration is pending, sql.Before refuses it instead.
	schemas := []string{"payments"}
	if guardVersion <= sql.GuardVersion || before.Schema < r.Schema {
		guardVersion, schemas = sql.GuardVersion, []string{"guard", "payments"}
	}
	install, err := r.buildInstall(schemas...)
	if err != nil {
		return before, err
	}
	access, err := m.planAccess(ctx)
	if err != nil {
		return before, err
	}
	if err := execAll(ctx, m.Conn, sql.Before(guardVersion, "guard", "payments")); err != nil {
		return before, err
	}
	if err := migrateTables(ctx, m.Conn, before.Schema, r); err != nil {
		return before, err
	}
	if err := execAll(ctx, m.Conn, append([]string{install}, access...)...); err != nil {
		return before, fmt.Errorf("install the functions: %w", err)
	}
	if before.Schema == 0 {
		err = indexNewTables(ctx, m.Conn)
	}
	return before, err
}

func migrateTables(ctx context.Context, conn *pgx.Conn, have int32, r release) error {
	var onCitus, hadGuard bool
	const hasGuard = "pg_catalog.to_regnamespace('guard') IS NOT NULL"
	if err := conn.QueryRow(ctx, hasCitus+", "+hasGuard).Scan(&onCitus, &hadGuard); err != nil {
		return err
	}
	for _, step := range r.steps[have:] {
		statements := []string{step.UpSQL}
		if onCitus {
			statements = sql.Split(step.UpSQL)
		}
		if IsGuard(step.Name) && hadGuard {
			statements = append([]string{sql.YieldToClaims}, statements...)
		}
		if err := execAll(ctx, conn, statements...); err != nil {
			return fmt.Errorf("migration %s: %w", step.Name, err)
		}
	}
	if _, err := conn.Exec(ctx, identifyVersionRow); err != nil {
		return fmt.Errorf("prepare %s for logical replication: %w", VersionTable, err)
	}
	_, err := conn.Exec(ctx, "UPDATE "+VersionTable+" SET version = $1, revision = $2", r.Schema, r.Revision)
	return err
}
