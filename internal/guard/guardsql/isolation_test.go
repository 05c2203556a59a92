package guardsql

import (
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

// These are two migrations of an application whose own schema resembles payonce's.
const (
	earlierMigration = `
		CREATE SCHEMA payments;
		CREATE TABLE payments.orders (id int);
		CREATE TYPE payments.state AS ENUM ('paid');
		CREATE FUNCTION payments.total() RETURNS int LANGUAGE sql SET search_path = pg_catalog, pg_temp AS 'SELECT 7';
		GRANT USAGE ON SCHEMA payments TO pg_monitor;
		GRANT SELECT ON payments.orders TO PUBLIC, payonce_app, pg_monitor;
		INSERT INTO payments.orders VALUES (1);`
	laterMigration = `
		CREATE TABLE payments.refunds (id int);
		CREATE FUNCTION payments.touch() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RETURN NEW; END';
		CREATE TRIGGER touch BEFORE INSERT ON payments.refunds FOR EACH ROW EXECUTE FUNCTION payments.touch();
		GRANT ALL ON payments.refunds TO pg_monitor;`
	withMigrations = "with the migrations"
)

// placements are the ways in which migration tools run a step after the application's own migration.
var placements = map[string]func(migration, step string) string{
	"alone": func(migration, step string) string { return migration + step },
	"in a savepoint": func(migration, step string) string {
		return "BEGIN;" + migration + "SAVEPOINT step;" + step + "RELEASE step; COMMIT;"
	},
	withMigrations: func(migration, step string) string { return "BEGIN;" + migration + step + "COMMIT;" },
}

// isolation holds the expected dumps: of the application without the guard, and of a fresh guard.
type isolation struct {
	create                 func(testing.TB) *pgtest.DB
	pgDump, outside, guard string
}

func newIsolation(t *testing.T, create func(testing.TB) *pgtest.DB, pgDump string) isolation {
	t.Helper()
	i, db := isolation{create: create, pgDump: pgDump}, closed(t, create(t))
	install(t, db.URL, current(t))
	i.guard = i.dump(t, db, "--schema-only", "--schema=guard")
	db = create(t)
	install(t, db.URL, earlierMigration+laterMigration)
	i.outside = i.dump(t, db)
	return i
}

func (i isolation) dump(t *testing.T, db *pgtest.DB, flags ...string) string {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), i.pgDump, append(flags, "--dbname="+db.URL)...).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return regexp.MustCompile(`(?m)^\\(un)?restrict .*$`).ReplaceAllString(string(output), "")
}

// check installs the guard over an earlier script, which may be empty, and then uninstalls it.
func (i isolation) check(t *testing.T, earlier, placement string) {
	t.Helper()
	db, place := closed(t, i.create(t)), placements[placement]
	output, err := psql(t, db.URL, earlier+earlierMigration)
	require.NoError(t, err, output)
	install(t, db.URL, place(laterMigration, printed(t, Options{NoTransaction: true})))
	require.Equal(t, i.outside, i.dump(t, db, "--exclude-schema=guard"))
	requireWorks(t, db)
	require.Equal(t, i.guard, i.dump(t, db, "--schema-only", "--schema=guard"))

	install(t, db.URL, place("SET client_min_messages = warning;", "DROP SCHEMA guard CASCADE;"))
	require.Equal(t, i.outside, i.dump(t, db))
}

func TestInstallLeavesTheApplicationAlone(t *testing.T) {
	t.Parallel()
	reference := newIsolation(t, pgtest.Empty, "pg_dump")
	for placement := range placements {
		t.Run(placement, func(t *testing.T) { reference.check(t, "", placement) })
	}
}

func TestInstallLeavesOtherObjectsInItsSchemaAlone(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	install(t, db.URL, current(t)+`
		CREATE FUNCTION guard.mine() RETURNS int LANGUAGE sql SET search_path = pg_catalog, pg_temp AS 'SELECT 1';
		CREATE TYPE guard.my_type AS ENUM ();
		CREATE TABLE guard.my_table ();
		GRANT SELECT ON guard.my_table TO PUBLIC, payonce_app`)
	before := dump(t, db)
	install(t, db.URL, current(t))
	require.Equal(t, before, dump(t, db))
}

func TestMigrateRejectsAForeignPaymentsSchema(t *testing.T) {
	t.Parallel()
	whole := isolation{pgDump: "pg_dump"}
	for _, schema := range []string{earlierMigration, "CREATE SCHEMA payments"} {
		db := pgtest.Empty(t)
		install(t, db.URL, schema)
		before := whole.dump(t, db)
		require.ErrorContains(t, migrations.Apply(t.Context(), db.Conn(t)), "nothing was changed")
		require.Equal(t, before, whole.dump(t, db))
	}
}

func TestARejectionIsShort(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	install(t, db.URL, "CREATE SCHEMA guard; CREATE TABLE guard.idempotency_keys (key text)")
	output, err := psql(t, db.URL, printed(t, Options{NoTransaction: true}))
	require.Error(t, err)
	require.Contains(t, output, "schema guard has objects, and none of payonce")
	require.Equal(t, 3, strings.Count(output, "\n"), "the error, its hint and its context")
}
