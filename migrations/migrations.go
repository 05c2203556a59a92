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
//go:embed *.sql online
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

// Apply migrates the database to the newest schema, grants the server's role its privileges again and revokes those of
// PUBLIC. Every change that a server would notice is in one transaction, so an interrupted upgrade changes
// nothing. It is safe to repeat, and to call from several processes at once.
func Apply(ctx context.Context, conn *pgx.Conn) error {
	if err := rejectWorker(ctx, conn); err != nil {
		return err
	}
	if err := apply(ctx, conn, Files, sql.Files); err != nil {
		return err
	}
	// Changing a column's type drops its statistics, which the plans of list pages depend on.
	if _, err := conn.Exec(ctx, restoreStatistics); err != nil {
		return fmt.Errorf("analyze the payment tables: %w", err)
	}
	if _, err := conn.Exec(ctx, "SELECT payments.advance_counters()"); err != nil {
		return fmt.Errorf("advance the identity counters: %w", err)
	}
	return errors.Join(makeIndexes(ctx, conn), backfillSignedFigures(ctx, conn), reviewEarlierOrders(ctx, conn))
}

// reviewEarlierOrders opens the cases of the orders that an earlier release left held. It runs after the upgrade has
// released its locks, and locks one order at a time.
func reviewEarlierOrders(ctx context.Context, conn *pgx.Conn) error {
	var orders [][]string
	err := pgx.BeginTxFunc(ctx, conn, upgradeOptions, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, "SET LOCAL statement_timeout = 0"); err != nil {
			return err
		}
		const list = "SELECT array_agg(DISTINCT ARRAY[o.merchant, o.order_id]) FROM payments.list_earlier_orders() AS o"
		return tx.QueryRow(ctx, list).Scan(&orders)
	})
	for i := 0; err == nil && i < len(orders); i++ {
		err = pgx.BeginTxFunc(ctx, conn, upgradeOptions, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, "SELECT payments.review_earlier_order($1, $2)", orders[i][0], orders[i][1])
			return err
		})
	}
	if err != nil {
		return fmt.Errorf("review the held orders; migrate again to finish: %w", err)
	}
	return nil
}

// backfillSignedFigures stores the figures of the months that were signed off without them. It reads all their lines,
// so it runs after the upgrade has released its locks.
func backfillSignedFigures(ctx context.Context, conn *pgx.Conn) error {
	for more := true; more; {
		err := pgx.BeginFunc(ctx, conn, func(tx pgx.Tx) error {
			if _, err := tx.Exec(ctx, "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL statement_timeout = 0"); err != nil {
				return err
			}
			return tx.QueryRow(ctx, "SELECT payments.statement_backfill_figures()").Scan(&more)
		})
		if err != nil {
			return fmt.Errorf("store the figures of signed months: %w", err)
		}
	}
	return nil
}

const restoreStatistics = `DO $do$
BEGIN
    IF (SELECT pg_catalog.bool_and(s.attname <> 'status') FROM pg_catalog.pg_stats AS s
         WHERE s.schemaname = 'payments' AND s.tablename = 'orders') THEN
        ANALYZE payments.orders, payments.movements;
    END IF;
END;
$do$`

// missingIndexes adds the indexes that migrations defer to the guard's. A failed build leaves an invalid index with its
// name.
const missingIndexes = `SELECT guard.missing_indexes()
UNION ALL
SELECT s.statement
  FROM (VALUES
           ('refusals_owed', 'refusals (order_id) WHERE owed IS NOT FALSE'),
           ('outbox_undelivered', 'outbox (created_at)
             WHERE coalesce(delivered_at, withdrawn_at) IS NULL AND (feed_position IS NULL OR attempts > 0)'),
           ('orders_lanes', 'orders (merchant, lane, created_at) WHERE lane IS NOT NULL'),
           ('movements_listed', 'movements
             (merchant COLLATE "POSIX", kind COLLATE "POSIX", movement_id COLLATE "POSIX")'),
           ('movements_listed_back', $$movements
             (merchant, kind COLLATE "POSIX", created_at, movement_id COLLATE "POSIX")
             WHERE kind COLLATE "POSIX" <> 'charge'$$),
           ('cases_kind', 'cases (kind COLLATE "POSIX", resolved_at)'),
           ('cases_opened', 'cases (opened_at) WHERE isfinite(opened_at)')
       ) AS w (name, definition),
       LATERAL (SELECT pg_catalog.bool_and(x.indisvalid) AS valid FROM pg_catalog.pg_index AS x
                 WHERE x.indexrelid = pg_catalog.to_regclass('payments.' || w.name)) AS i,
       LATERAL (VALUES
           (i.valid IS FALSE, 'DROP INDEX CONCURRENTLY payments.' || w.name),
           (i.valid IS NOT TRUE, 'CREATE INDEX CONCURRENTLY ' || w.name || ' ON payments.' || w.definition)
       ) AS s (due, statement)
 WHERE s.due`

// makeIndexes builds the indexes that an install skips in a large table, where building them would block payments.
// Several processes may call it at once.
func makeIndexes(ctx context.Context, conn *pgx.Conn) error {
	missing := func() ([]string, error) {
		rows, err := conn.Query(ctx, missingIndexes)
		if err != nil {
			return nil, err
		}
		return pgx.CollectRows(rows, pgx.RowTo[string])
	}
	statements, err := missing()
	if err != nil || len(statements) == 0 {
		return err
	}
	if _, err := conn.Exec(ctx, "SET statement_timeout = 0"); err != nil {
		return fmt.Errorf("make indexes: %w", err)
	}
	var failed error
	for _, statement := range statements {
		_, err := conn.Exec(ctx, statement)
		failed = errors.Join(failed, err)
	}
	if _, err := conn.Exec(ctx, "RESET statement_timeout"); err != nil {
		return fmt.Errorf("make indexes: %w", err)
	}
	if left, err := missing(); err != nil || len(left) > 0 {
		return fmt.Errorf("make indexes: %w", errors.Join(err, failed))
	}
	return nil
}

// rejectForeignSchemas checks a database that was never migrated, before tern leaves its version table in it.
func rejectForeignSchemas(ctx context.Context, conn *pgx.Conn) error {
	if have, _, err := Versions(ctx, conn); err != nil || have > 0 {
		return err
	}
	return pgx.BeginTxFunc(ctx, conn, upgradeOptions, func(pgx.Tx) error {
		if err := execAll(ctx, conn, sql.Before(sql.GuardVersion, "guard", "payments")); err != nil {
			return err
		}
		// Another process may have migrated the database while this one waited for the lock.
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
	})
}

func apply(ctx context.Context, conn *pgx.Conn, tables, functions fs.FS) error {
	if err := rejectForeignSchemas(ctx, conn); err != nil {
		return fmt.Errorf("prepare migrations: %w", err)
	}
	migrator, err := migrate.NewMigrator(ctx, conn, VersionTable)
	if err != nil {
		return fmt.Errorf("prepare migrations: %w", err)
	}
	if err := migrator.LoadMigrations(tables); err != nil {
		return fmt.Errorf("load migrations: %w", err)
	}
	var steps strings.Builder
	for _, step := range migrator.Migrations {
		steps.WriteString(step.UpSQL + "\n")
	}
	install, err := sql.Install(functions, steps.String(), count(tables), sql.GuardVersion, "guard", "payments")
	if err != nil {
		return err
	}
	err = withOnlineSteps(ctx, conn, count(tables), func() error {
		return insist(ctx, func() error { return upgrade(ctx, conn, migrator.Migrations, copyTypes+install+delegateFunctions) })
	})
	if err != nil {
		return err
	}
	if err := discardPlans(ctx, conn); err != nil {
		return err
	}
	return prepareWorkers(ctx, conn)
}

// A migration waits at most a second for a table's lock, because requests queue behind it meanwhile. It then pauses for
// lockPause to let them run, and tries up to lockTries times. For the guard's tables, see sql.YieldToClaims.
const (
	lockPause = time.Second
	lockTries = 60
)

// begin starts each migration transaction. It takes the same advisory lock as tern and `payonce sql`, and limits the
// wait for any other lock. It also switches to the schema's owner: functions run as their owner, so a superuser's
// upgrade must leave all tables and functions, including new ones, with that owner.
const begin = `
SELECT pg_catalog.set_config('citus.multi_shard_modify_mode', 'sequential', true); -- or Citus refuses
SELECT pg_catalog.pg_advisory_xact_lock(9628173550095224);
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

// identifyVersionRow lets the version be updated under a publication FOR ALL TABLES. tern creates the table without a key.
const identifyVersionRow = `DO $do$
BEGIN
    IF (SELECT c.relreplident FROM pg_catalog.pg_class AS c WHERE c.oid = '` + VersionTable + `'::pg_catalog.regclass) = 'd' THEN
        ALTER TABLE ` + VersionTable + ` REPLICA IDENTITY FULL;
    END IF;
END;
$do$`

var upgradeOptions = pgx.TxOptions{IsoLevel: pgx.ReadCommitted, AccessMode: pgx.ReadWrite}

func upgrade(ctx context.Context, conn *pgx.Conn, steps []*migrate.Migration, install string) error {
	err := pgx.BeginTxFunc(ctx, conn, upgradeOptions, func(tx pgx.Tx) error {
		if _, err := tx.Exec(ctx, begin+sql.Before(sql.GuardVersion, "guard", "payments")); err != nil {
			return err
		}
		var have int32
		if err := tx.QueryRow(ctx, "SELECT version FROM "+VersionTable).Scan(&have); err != nil {
			return err
		}
		if err := Known(have, int32(len(steps))); err != nil { //nolint:gosec // a handful
			return err
		}
		if _, err := tx.Exec(ctx, holdCalls(have)); err != nil {
			return fmt.Errorf("wait for running calls: %w", err)
		}
		var onCitus, hadGuard bool
		const hasGuard = "pg_catalog.to_regnamespace('guard') IS NOT NULL"
		if err := tx.QueryRow(ctx, hasCitus+", "+hasGuard).Scan(&onCitus, &hadGuard); err != nil {
			return err
		}
		for _, step := range steps[have:] {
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
		if _, err := tx.Exec(ctx, identifyVersionRow); err != nil {
			return fmt.Errorf("prepare %s for logical replication: %w", VersionTable, err)
		}
		if _, err := tx.Exec(ctx, "UPDATE "+VersionTable+" SET version = $1", len(steps)); err != nil {
			return err
		}
		if _, err := tx.Exec(ctx, install); err != nil {
			return fmt.Errorf("install the functions: %w", err)
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("upgrade the schema: %w", err)
	}
	return nil
}

// Known returns an error if a newer payonce has migrated the database past the newest known version.
func Known(have, newest int32) error {
	if have > newest {
		return fmt.Errorf("a newer payonce has migrated the database: it has schema version %d, and this one knows %d. Use the newer one", have, newest)
	}
	return nil
}

// Versions returns the database's schema version and the newest version. A database that was never migrated has version
// 0. It does not use tern, which would create its version table, and a server's role may not do that.
func Versions(ctx context.Context, conn *pgx.Conn) (have, want int32, err error) {
	var migrated bool
	err = conn.QueryRow(ctx, "SELECT pg_catalog.to_regclass($1) IS NOT NULL", VersionTable).Scan(&migrated)
	if err == nil && migrated {
		err = conn.QueryRow(ctx, "SELECT version FROM "+VersionTable).Scan(&have)
	}
	if err != nil {
		return 0, 0, fmt.Errorf("read schema version: %w", err)
	}
	return have, Newest, nil
}
