package migrations

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/sql"
)

// Installed identifies the release whose tables and payment functions a database has.
type Installed struct {
	Schema   int32
	Revision int
	// IsFilled is false until an upgrade has filled the new columns of the stored orders.
	IsFilled bool
}

// revision counts the releases of the payment functions. Raise it once for each release.
const revision = 4

// Own is what this program installs.
var Own = Installed{Schema: Newest, Revision: revision}

func (i Installed) String() string {
	return fmt.Sprintf("schema version %d with the functions of revision %d", i.Schema, i.Revision)
}

// Inspect reads what is installed. It needs only the privileges of a server.
func Inspect(ctx context.Context, conn *pgx.Conn) (installed Installed, err error) {
	if installed.Schema, _, err = Versions(ctx, conn); err != nil || installed.Schema == 0 {
		return installed, err
	}
	// An older table lacks these columns.
	const read = `SELECT coalesce((j ->> 'revision')::int, 0), coalesce((j ->> 'is_filled')::boolean, false)
		FROM ` + VersionTable + ` AS v, pg_catalog.to_jsonb(v) AS j`
	if err := conn.QueryRow(ctx, read).Scan(&installed.Revision, &installed.IsFilled); err != nil {
		return installed, fmt.Errorf("read the revision of the functions: %w", err)
	}
	return installed, nil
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

var errAhead = errors.New("a newer release is installed")

// IsAhead reports whether this is a newer release on which this program can run: the next one, or any with the same
// schema version.
func (i Installed) IsAhead() bool { return i.isAheadOf(Own) }

func (i Installed) isAheadOf(own Installed) bool {
	return i.Schema == own.Schema && i.Revision > own.Revision || i.Schema > own.Schema && i.Revision == own.Revision+1
}

// HasOlderFunctions reports whether an earlier release has installed its functions on this program's schema.
func (i Installed) HasOlderFunctions() bool {
	return i.Schema == Own.Schema && i.Revision < Own.Revision
}

// Check returns an error if this program cannot run on the database.
func (i Installed) Check() error {
	const advice = "run `payonce migrate`, or start with --auto-migrate"
	if i.Schema < Own.Schema {
		return fmt.Errorf("the database has schema version %d, this payonce needs %d: %s", i.Schema, Own.Schema, advice)
	}
	if i.HasOlderFunctions() {
		return fmt.Errorf("the database has the functions of revision %d, this payonce needs %d: %s",
			i.Revision, Own.Revision, advice)
	}
	if !i.IsFilled {
		return errors.New("the upgrade of the database is not finished: " + advice)
	}
	return i.checkKnown(Own)
}

func (i Installed) checkKnown(own Installed) error {
	if i.Schema > own.Schema && !i.isAheadOf(own) {
		return fmt.Errorf("a newer payonce has migrated the database: it has schema version %d, and this one knows %d. "+
			"Use the newer one", i.Schema, own.Schema)
	}
	return nil
}

// checkRollback refuses a rollback across a migration, because the earlier functions would leave the new columns stale.
func (i Installed) checkRollback(own Installed) error {
	switch {
	case i.Schema > own.Schema:
		return fmt.Errorf("cannot roll back the functions, because the newer release has migrated the tables: "+
			"the database has schema version %d, and this payonce knows %d. Nothing was changed; "+
			"see docs/upgrading.md#rolling-back", i.Schema, own.Schema)
	case i.Schema < own.Schema || i.Revision < own.Revision:
		return fmt.Errorf("cannot roll back, because the database is older than this payonce: it has %v. "+
			"Nothing was changed; run `payonce migrate` to upgrade it", i)
	}
	return nil
}

// ReadGuardVersion returns 0 if guard.version() is missing, which the install then repairs.
func ReadGuardVersion(ctx context.Context, conn *pgx.Conn) (version int, err error) {
	var exists bool
	err = conn.QueryRow(ctx, "SELECT pg_catalog.to_regprocedure('guard.version()') IS NOT NULL").Scan(&exists)
	if exists {
		err = conn.QueryRow(ctx, "SELECT guard.version()").Scan(&version)
	}
	return version, err
}

// hasGrants is false after a dump was restored without its privileges. $1 is grants.sql, which names the payment
// functions that the server calls.
const hasGrants = `
SELECT pg_catalog.has_table_privilege('payonce_app', '` + VersionTable + `', 'SELECT')
   AND pg_catalog.has_function_privilege('payonce_app', 'guard.version()', 'EXECUTE')
   AND NOT EXISTS (SELECT FROM pg_catalog.pg_proc AS p
                    WHERE p.pronamespace = 'payments'::pg_catalog.regnamespace
                      AND pg_catalog.strpos($1, pg_catalog.quote_literal(p.proname)) > 0
                    GROUP BY p.proname
                   HAVING NOT pg_catalog.bool_or(pg_catalog.has_function_privilege('payonce_app', p.oid, 'EXECUTE')))`

// checkGrants checks a newer release's grants. Only that release knows which ones to give.
func checkGrants(ctx context.Context, conn *pgx.Conn) error {
	grants, err := sql.Files.ReadFile("payments/grants.sql")
	if err != nil {
		return err
	}
	var isGranted bool
	if err := conn.QueryRow(ctx, hasGrants, string(grants)).Scan(&isGranted); err != nil {
		return fmt.Errorf("check the privileges of payonce_app: %w", err)
	}
	if !isGranted {
		return errors.New("role payonce_app lacks privileges that the servers need, and a newer release is " +
			"installed: run that release's `payonce migrate` to grant them")
	}
	return nil
}
