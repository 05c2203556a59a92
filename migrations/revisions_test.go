package migrations_test

import (
	"fmt"
	"io/fs"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/sql"
	"github.com/payonce/payonce/tests/upgrade"
)

// installLater installs a release that is some revisions ahead, with a migration unless that is empty.
func installLater(t *testing.T, db *pgtest.DB, revisions int, migration string) {
	tables, functions := next(t, migration, nil)
	var files fs.FS = tables
	if migration == "" {
		files = migrations.Files
	}
	revision := migrations.Own.Revision + revisions
	require.NoError(t, migrations.ApplyRevision(t.Context(), db.Conn(t), files, functions, revision))
}

func rollBack(t *testing.T, db *pgtest.DB) error {
	_, err := migrations.Migrator{Conn: db.Conn(t), Rollback: true}.Upgrade(t.Context())
	return err
}

func TestOnWhichDatabasesAProgramRuns(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		schemas, revisions int32
		refusal            string
	}{
		{0, 0, ""}, {0, 1, ""}, {0, 9, ""}, {1, 1, ""}, {3, 1, ""},
		{1, 0, "Use the newer one"}, {1, 2, "Use the newer one"},
		{-1, -1, "run `payonce migrate`"}, {0, -1, "run `payonce migrate`"},
	} {
		err := migrations.Installed{
			Schema: migrations.Newest + c.schemas, Revision: migrations.Own.Revision + int(c.revisions), IsFilled: true,
		}.Check()
		if c.refusal == "" {
			require.NoError(t, err, c)
		} else {
			require.ErrorContains(t, err, c.refusal, c)
		}
	}
}

func TestOnlyARollbackReplacesNewerFunctions(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	own := dump(t, db)
	installLater(t, db, 2, "")
	later := dump(t, db)
	require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
	require.Equal(t, later, dump(t, db))
	installed, err := migrations.Inspect(t.Context(), db.AppConn(t))
	require.NoError(t, err)
	require.Equal(t, migrations.Own.Revision+2, installed.Revision)
	require.NoError(t, rollBack(t, db))
	require.Equal(t, own, dump(t, db))
}

func TestARollbackAcrossAMigrationChangesNothing(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	installLater(t, db, 1, "ALTER TABLE payments.orders ADD COLUMN added int; DROP INDEX payments.cases_kind")
	later := dump(t, db)
	require.ErrorContains(t, rollBack(t, db), "the newer release has migrated the tables")
	require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
	require.Equal(t, later, dump(t, db))

	empty := pgtest.Empty(t)
	nothing := dump(t, empty)
	require.ErrorContains(t, rollBack(t, empty), "the database is older than this payonce")
	require.Equal(t, nothing, dump(t, empty))
}

func TestMigrateChecksARestoredNewerDatabase(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	require.NoError(t, upgrade.Releases[len(upgrade.Releases)-1].Restore(t.Context(), db.Conn(t)))
	installLater(t, db, 1, "SELECT")
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, "SELECT setval(pg_get_serial_sequence('payments.cases', 'case_id'), 1, false)")
	const listLagging = "SELECT table_name FROM payments.list_lagging_counters()"
	require.NotEmpty(t, listTexts(t, conn, listLagging))
	require.NoError(t, migrations.Apply(t.Context(), conn))
	require.Empty(t, listTexts(t, conn, listLagging))

	for _, privilege := range []string{"EXECUTE ON FUNCTION guard.version", "EXECUTE ON FUNCTION payments.start_charge"} {
		pgtest.RunScript(t, conn, "REVOKE "+privilege+" FROM payonce_app")
		require.ErrorContains(t, migrations.Apply(t.Context(), conn), "role payonce_app lacks privileges", privilege)
		pgtest.RunScript(t, conn, "GRANT "+privilege+" TO payonce_app")
	}
}

// A package has upgraded the shared guard. Its functions stay, and the payment functions are installed as usual.
func TestANewerGuardIsKept(t *testing.T) {
	t.Parallel()
	db := pgtest.Unused(t)
	conn := db.Conn(t)
	pgtest.RunScript(t, conn, fmt.Sprintf(`
		CREATE OR REPLACE FUNCTION guard.version() RETURNS int LANGUAGE sql AS 'SELECT %d'`, sql.GuardVersion+1))
	want := dump(t, db)
	installLater(t, db, 1, "")
	pgtest.RunScript(t, conn, `REVOKE USAGE ON SCHEMA guard, payments FROM payonce_app;
		DROP FUNCTION payments.get_policy`)
	require.NoError(t, rollBack(t, db))
	require.NoError(t, migrations.Apply(t.Context(), conn))
	require.Equal(t, want, dump(t, db))
}

func TestMigrateRepairsAMissingGuardVersion(t *testing.T) {
	t.Parallel()
	conn := pgtest.Unused(t).Conn(t)
	pgtest.RunScript(t, conn, "DROP FUNCTION guard.version")
	require.NoError(t, migrations.Apply(t.Context(), conn))
	require.Equal(t, []string{fmt.Sprint(sql.GuardVersion)}, listTexts(t, conn, "SELECT guard.version()::text"))
}
