package guardsql

import (
	"bytes"
	"context"
	"fmt"
	"io/fs"
	"net/url"
	"os/exec"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/sql"
	"github.com/payonce/payonce/tests/upgrade"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

func TestFileIsPlainSQL(t *testing.T) {
	t.Parallel()
	file := current(t)
	for _, found := range []struct{ what, pattern string }{
		{"a template", `\{\{`},
		{"a way down", `---- create above`},
		{"a psql command", `(?m)^\\`},
		{"a character that depends on the client's encoding", `[^\x00-\x7F]`},
		{"a parameter of Knex", `.*\?`},
		{"a parameter of SQLAlchemy", `[^:\w]:\w+`},
		{"a placeholder of Flyway or Liquibase", `\$\{`},
		{"the payments", `payments\.`},
	} {
		require.Empty(t, regexp.MustCompile(found.pattern).FindString(file), found.what)
	}
	require.Regexp(t, `(?s)\A(--[^\n]*\n|\n)*BEGIN .*\nCOMMIT;\n\z`, file)
	require.Len(t, regexp.MustCompile(`(?m)^(BEGIN .*|COMMIT);$`).FindAllString(file, -1), 2, "one transaction")
}

func TestAFaultInTheSourcesIsAnError(t *testing.T) {
	t.Parallel()
	plain := fstest.MapFS{"001_guard.sql": {}}
	for name, files := range map[string][2]fs.FS{
		"no functions":                {plain, fstest.MapFS{"install.sql": {}}},
		"a template among the tables": {fstest.MapFS{"001_guard.sql": {Data: []byte(`{{ .Name }}`)}}, sql.Files},
	} {
		var out bytes.Buffer
		require.Error(t, write(&out, files[0], files[1], 1, Options{}), name)
		require.Empty(t, out.String(), name)
	}
}

func TestVersionIsMirrored(t *testing.T) {
	t.Parallel()
	var version int
	conn := pgtest.New(t).AppConn(t)
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT guard.version()").Scan(&version))
	require.Equal(t, sql.GuardVersion, version)
}

func TestInstallByARoleThatMayCreateASchema(t *testing.T) {
	t.Parallel()
	owner := newOwner(t)
	db := closed(t, pgtest.Empty(t), owner)
	exec1(t, db.Conn(t), `DO $do$ BEGIN EXECUTE format('GRANT CREATE ON DATABASE %I TO `+owner.name+`', current_database()); END $do$`)

	install(t, owner.in(db), current(t))
	requireWorks(t, db)
}

func TestInstallByARoleThatWasGivenTheSchema(t *testing.T) {
	t.Parallel()
	owner := newOwner(t)
	db := closed(t, pgtest.Empty(t), owner)
	exec1(t, db.Conn(t), "CREATE SCHEMA guard AUTHORIZATION "+owner.name)

	install(t, owner.in(db), current(t))
	install(t, owner.in(db), current(t))
	requireWorks(t, db)
}

func TestInstallByASuperuserLeavesEverythingToTheOwner(t *testing.T) {
	t.Parallel()
	owner := newOwner(t)
	db := closed(t, pgtest.Empty(t))
	conn := db.Conn(t)
	exec1(t, conn, "CREATE SCHEMA guard AUTHORIZATION "+owner.name)

	install(t, db.URL, current(t))
	install(t, db.URL, current(t))

	requireWorks(t, db)
	var owners []string
	require.NoError(t, conn.QueryRow(t.Context(), `
		SELECT array_agg(DISTINCT pg_get_userbyid(o.owner)::text)
		  FROM (SELECT proowner FROM pg_proc WHERE pronamespace = 'guard'::regnamespace
		        UNION ALL
		        SELECT relowner FROM pg_class WHERE relnamespace = 'guard'::regnamespace) AS o (owner)`).Scan(&owners))
	require.Equal(t, []string{owner.name}, owners)
}

func TestInstallTwiceChangesNothing(t *testing.T) {
	t.Parallel()
	db := closed(t, pgtest.Empty(t))
	install(t, db.URL, current(t))
	requireWorks(t, db)
	before := dump(t, db)

	install(t, db.URL, current(t))

	require.Equal(t, before, dump(t, db))
	var keys int
	require.NoError(t, db.Conn(t).QueryRow(t.Context(), "SELECT count(*) FROM guard.idempotency_keys").Scan(&keys))
	require.Equal(t, 1, keys, "the key is kept")
}

func TestInstallIsWhatMigrationsMake(t *testing.T) {
	t.Parallel()
	installed := closed(t, pgtest.Empty(t))
	install(t, installed.URL, current(t))
	require.Equal(t, dump(t, migrated(t)), dump(t, installed))
}

func TestMigrateOverAnInstall(t *testing.T) {
	t.Parallel()
	db := closed(t, pgtest.Empty(t))
	install(t, db.URL, current(t))
	require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
	requireWorks(t, db)
	require.Equal(t, dump(t, migrated(t)), dump(t, db))
}

func TestInstallByManyAtOnce(t *testing.T) {
	t.Parallel()
	db := closed(t, pgtest.Empty(t))
	file := current(t)
	migrator := db.Conn(t)

	var everybody sync.WaitGroup
	errs := make([]error, 5)
	for i := range errs[1:] {
		everybody.Go(func() {
			if output, err := psql(t, db.URL, file); err != nil {
				errs[1+i] = fmt.Errorf("%w: %s", err, output)
			}
		})
	}
	everybody.Go(func() { errs[0] = migrations.Apply(t.Context(), migrator) })
	everybody.Wait()

	for _, err := range errs {
		require.NoError(t, err)
	}
	requireWorks(t, db)
	require.Equal(t, dump(t, migrated(t)), dump(t, db))
}

func TestInstallAndTrafficDoNotWaitForEachOther(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	const claim = `SELECT outcome FROM guard.claim(
		p_scope => 's', p_key => $1, p_request_path => 'POST /p', p_request_hash => sha256('b'))`
	service := db.AppConn(t)
	exec1(t, service, "SET lock_timeout = '10s'; BEGIN")
	_, err := service.Exec(t.Context(), claim, "open before the install")
	require.NoError(t, err)

	installer := db.Conn(t)
	exec1(t, installer, "SET lock_timeout = '10s'")
	unfinished, found := strings.CutSuffix(current(t), "COMMIT;\n")
	require.True(t, found)
	exec1(t, installer, unfinished)

	_, err = service.Exec(t.Context(), claim, "new during the install")
	require.NoError(t, err)
	exec1(t, service, "COMMIT")
	exec1(t, installer, "COMMIT")
	requireWorks(t, db)
}

func TestUpgradeInPlace(t *testing.T) {
	t.Parallel()
	newer, newest := next(t, sql.GuardVersion+1), next(t, sql.GuardVersion+2)
	db := closed(t, pgtest.Empty(t))
	install(t, db.URL, current(t))
	requireWorks(t, db)

	install(t, db.URL, newer)
	conn := db.AppConn(t)
	var completed, version int
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT completed, version FROM guard.stats()").Scan(&completed, &version))
	require.Equal(t, 1, completed, "the key is kept")
	require.Equal(t, sql.GuardVersion+1, version, "a function's result may change")
	for range 2 { // the install may come again
		_, err := conn.Exec(t.Context(), "SELECT guard.is_held('s', 'k')")
		require.ErrorContains(t, err, "42883", "the function is gone")
		install(t, db.URL, newer)
	}

	before := dump(t, db)
	output, err := psql(t, db.URL, current(t))
	require.NoError(t, err, "an older file")
	require.Contains(t, output, fmt.Sprintf("guard version %d is installed", sql.GuardVersion+1))
	require.Equal(t, before, dump(t, db))

	fresh := closed(t, pgtest.Empty(t))
	install(t, fresh.URL, newest)
	install(t, db.URL, newest)
	require.Equal(t, dump(t, fresh), dump(t, db), "in the end an upgrade makes what a fresh install makes")
}

// next returns the SQL file of a simulated later release. It adds a column,
// removes a function, and changes the result of one function and the body of
// another.
func next(t *testing.T, version int) string {
	t.Helper()
	tables, functions := upgrade.Copy(migrations.Files), upgrade.Copy(sql.Files)
	tables["998_guard_next.sql"] = &fstest.MapFile{Data: []byte(`
ALTER TABLE guard.idempotency_keys ADD COLUMN IF NOT EXISTS added text;
DO $do$
BEGIN
    IF NOT pg_catalog.pg_get_function_result(pg_catalog.to_regprocedure('guard.stats()')) LIKE '%version%' THEN
        DROP FUNCTION guard.stats();
    END IF;
END;
$do$;
---- create above / drop below ----
DROP SCHEMA guard CASCADE;`)}
	edit := func(name, from, to string) {
		body := string(functions[name].Data)
		require.Contains(t, body, from)
		functions[name] = &fstest.MapFile{Data: []byte(strings.Replace(body, from, to, 1))}
	}
	delete(functions, "guard/keys/is_held.sql")
	edit("retired.txt", "\n", "\nguard.is_held\n")
	edit("guard/operator/stats.sql", "total                 bigint", "version               int,\n    total                 bigint")
	edit("guard/operator/stats.sql", "    total := held", "    version := guard.version();\n    total := held")
	edit("guard/keys/extend.sql", "RETURN FOUND;", "RETURN FOUND; -- by this release")
	var out bytes.Buffer
	require.NoError(t, write(&out, tables, functions, version, Options{}))
	return out.String()
}

func TestUninstall(t *testing.T) {
	t.Parallel()
	db := closed(t, pgtest.Empty(t))
	conn := db.Conn(t)
	install(t, db.URL, current(t))

	const statement = "DROP SCHEMA guard CASCADE;"
	require.Contains(t, current(t), statement, "the head of the file says how")
	exec1(t, conn, statement)

	require.False(t, hasGuard(t, conn))
	var rights int
	require.NoError(t, conn.QueryRow(t.Context(), `
		SELECT count(*)
		  FROM pg_shdepend AS d
		 WHERE d.refobjid = 'payonce_app'::regrole
		   AND d.dbid = (SELECT oid FROM pg_database WHERE datname = current_database())`).Scan(&rights))
	require.Zero(t, rights, "nothing here keeps the role from being dropped")
	install(t, db.URL, current(t))
	requireWorks(t, db)
}

// closed lets only the members of payonce_app and the given roles connect, so that an install admits those members.
func closed(t *testing.T, db *pgtest.DB, others ...role) *pgtest.DB {
	t.Helper()
	conn, roles := db.Conn(t), "payonce_app"
	for _, other := range others {
		roles += ", " + other.name
	}
	exec1(t, conn, fmt.Sprintf("REVOKE CONNECT ON DATABASE %[1]s FROM PUBLIC; GRANT CONNECT ON DATABASE %[1]s TO %s",
		conn.Config().Database, roles))
	return db
}

func current(t *testing.T) string {
	t.Helper()
	var out bytes.Buffer
	require.NoError(t, Print(&out, Options{}))
	return out.String()
}

func install(t *testing.T, url, file string) {
	t.Helper()
	output, err := psql(t, url, file)
	require.NoError(t, err, output)
	require.Empty(t, output, "an install says nothing when all is well")
}

// psql runs a file with psql, as a user would.
func psql(t *testing.T, url, file string) (output string, err error) {
	t.Helper()
	command := exec.CommandContext(t.Context(), "psql", "-X", "-q", "-v", "ON_ERROR_STOP=1", "-d", url)
	command.Stdin = strings.NewReader(file)
	combined, err := command.CombinedOutput()
	return string(combined), err
}

// dump returns pg_dump's output for the schema guard. It removes the \restrict lines of pg_dump 15.14 and later,
// because they contain a random key.
func dump(t *testing.T, db *pgtest.DB) string {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), "pg_dump", "--schema-only", "--schema=guard", "--dbname="+db.URL).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return regexp.MustCompile(`(?m)^\\(un)?restrict .*$`).ReplaceAllString(string(output), "")
}

func requireWorks(t *testing.T, db *pgtest.DB) {
	t.Helper()
	conn := db.AppConn(t)
	var outcome string
	require.NoError(t, conn.QueryRow(t.Context(), `
		SELECT d.outcome
		  FROM guard.claim(p_scope => 's', p_key => 'k', p_request_path => 'POST /p', p_request_hash => sha256('b')) AS c,
		       guard.complete(p_scope => 's', p_key => 'k', p_fence => c.fence, p_status => 200, p_headers => NULL, p_body => NULL) AS d`,
	).Scan(&outcome))
	require.Equal(t, "completed", outcome)
}

func hasGuard(t *testing.T, conn *pgx.Conn) (has bool) {
	t.Helper()
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT to_regnamespace('guard') IS NOT NULL").Scan(&has))
	return has
}

func exec1(t *testing.T, conn *pgx.Conn, sql string) {
	t.Helper()
	_, err := conn.Exec(t.Context(), sql)
	require.NoError(t, err)
}

// role is a login role whose password is its name.
type role struct{ name string }

// newOwner makes a role that has no rights yet. Databases that the test creates
// afterwards are dropped before the role is.
func newOwner(t *testing.T) role {
	t.Helper()
	return newRole(t, "owner")
}

func newRole(t *testing.T, kind string) role {
	t.Helper()
	admin := pgtest.Empty(t).Conn(t)
	owner := role{"payonce_" + kind + "_" + strings.ToLower(t.Name())}
	exec1(t, admin, "DROP ROLE IF EXISTS "+owner.name)
	exec1(t, admin, fmt.Sprintf("CREATE ROLE %[1]s LOGIN PASSWORD '%[1]s'", owner.name))
	t.Cleanup(func() {
		_, err := admin.Exec(context.WithoutCancel(t.Context()), "DROP ROLE "+owner.name)
		require.NoError(t, err)
	})
	return owner
}

// in returns the URL with which this role connects to db.
func (r role) in(db *pgtest.DB) string {
	database, err := url.Parse(db.URL)
	if err != nil {
		return db.URL
	}
	database.User = url.UserPassword(r.name, r.name)
	return database.String()
}

// migrated returns a new database to which all migrations have been applied.
func migrated(t *testing.T) *pgtest.DB {
	t.Helper()
	db := pgtest.Empty(t)
	require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
	return db
}
