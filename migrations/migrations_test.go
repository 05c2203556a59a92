package migrations_test

import (
	"fmt"
	"os/exec"
	"path"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/fstest"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
	"github.com/payonce/payonce/sql"
	"github.com/payonce/payonce/tests/upgrade"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

func TestApplyTwiceAndAtOnce(t *testing.T) {
	t.Parallel()
	db := pgtest.Empty(t)
	require.Zero(t, version(t, db.Conn(t)))
	var wait sync.WaitGroup
	errs := make([]error, 4)
	for i := range errs {
		conn := db.Conn(t)
		wait.Go(func() { errs[i] = migrations.Apply(t.Context(), conn) })
	}
	wait.Wait()
	for _, err := range errs {
		require.NoError(t, err)
	}
	before := dump(t, db)
	require.NoError(t, migrations.Apply(t.Context(), db.Conn(t)))
	require.Equal(t, before, dump(t, db))
	require.Equal(t, migrations.Newest, version(t, db.Conn(t)))
}

// An upgrade may alter the version table. A process that had read that table before it waited would deadlock with it.
func TestAWaitingUpgradeLocksNoTable(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	first, second := db.Conn(t), db.Conn(t)
	pgtest.RunScript(t, first, "BEGIN; SELECT pg_advisory_xact_lock(9628173550095224)")
	done := make(chan error, 1)
	go func() { done <- migrations.Apply(t.Context(), second) }()
	for waits := false; !waits; {
		require.Empty(t, done)
		require.NoError(t, first.QueryRow(t.Context(), "SELECT pg_backend_pid() = ANY (pg_blocking_pids($1))",
			second.PgConn().PID()).Scan(&waits))
	}
	_, err := first.Exec(t.Context(), "LOCK "+migrations.VersionTable+" NOWAIT")
	pgtest.RunScript(t, first, "ROLLBACK")
	require.NoError(t, <-done)
	require.NoError(t, err)
}

// The server connects as a member of payonce_app, and must be able to read the schema
// version.
func TestTheServersRoleReadsTheVersion(t *testing.T) {
	t.Parallel()
	require.Equal(t, migrations.Newest, version(t, pgtest.New(t).AppConn(t)))
}

// next returns the files of a later version, which has one more migration. "changed" maps the name of a function's
// file to its new text. An empty text removes the file.
func next(t *testing.T, migration string, changed map[string]string) (tables, functions fstest.MapFS) {
	t.Helper()
	tables, functions = upgrade.Copy(migrations.Files), upgrade.Copy(sql.Files)
	tables[fmt.Sprintf("%03d_next.sql", migrations.Newest+1)] = &fstest.MapFile{Data: []byte(migration)}
	for name, body := range changed {
		functions["retired.txt"].Data = fmt.Appendf(functions["retired.txt"].Data,
			"payments.%s\n", strings.TrimSuffix(path.Base(name), ".sql"))
		delete(functions, name)
		if body != "" {
			functions[name] = &fstest.MapFile{Data: []byte(body)}
		}
	}
	return tables, functions
}

func TestAnUpgradeThatFailsChangesNothing(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	before := dump(t, db)
	const migration = "CREATE TABLE payments.added (i int)"
	for name, broken := range map[string][2]string{
		"its migration":             {"SELECT 1/0", ""},
		"the last of its functions": {"", "SELECT 1/0;"},
	} {
		tables, functions := next(t, migration+";"+broken[0], map[string]string{"payments/zzz.sql": broken[1]})
		conn := db.Conn(t)
		require.ErrorContains(t, migrations.ApplyFiles(t.Context(), conn, tables, functions), "division by zero", name)
		require.Equal(t, before, dump(t, db), name)
	}
	tables, functions := next(t, migration, nil)
	require.NoError(t, migrations.ApplyFiles(t.Context(), db.Conn(t), tables, functions))
	require.Equal(t, migrations.Newest+1, version(t, db.Conn(t)))
	require.ErrorContains(t, migrations.Apply(t.Context(), db.Conn(t)), "a newer payonce has migrated the database")
}

// During an upgrade, servers of the previous version still call the old functions. Each such call must either reach
// the replacement function or get a retryable error.
func TestFunctionsOfTheVersionBefore(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	app := db.AppConn(t)
	call := func(sql string) (answer string, err error) {
		err = app.QueryRow(t.Context(), sql).Scan(&answer)
		return answer, err
	}
	const (
		backlog = "SELECT due_charges::text FROM payments.backlog()"
		unasked = "SELECT payments.unasked(p_providers => '{}')::text"
	)
	for _, sql := range []string{backlog, unasked} {
		_, err := call(sql)
		require.NoError(t, err)
	}
	function := func(head string) string {
		return "CREATE OR REPLACE FUNCTION payments." + head + " RETURNS text LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS 'BEGIN RETURN 1; END';"
	}
	tables, functions := next(t, "SELECT", map[string]string{
		"payments/reconciler/backlog.sql":     "",
		"payments/reconciler/unasked.sql":     function("unasked(p_providers text[], p_more int DEFAULT 0)"),
		"payments/movements/get_movement.sql": function("get_movement(p_movement_id text)"),
	})
	_, err := db.Conn(t).Exec(t.Context(), `
		CREATE FUNCTION payments.of_the_operator() RETURNS int LANGUAGE sql AS 'SELECT 1';
		CREATE VIEW payments.uses_it AS SELECT payments.of_the_operator()`)
	require.NoError(t, err)
	for range 2 {
		require.NoError(t, migrations.ApplyFiles(t.Context(), db.Conn(t), tables, functions))
		answer, err := call(unasked)
		require.NoError(t, err)
		require.Equal(t, "1", answer)
		_, err = call(backlog)
		require.True(t, postgres.IsRetryable(err), err)
		_, err = call("SELECT c::text FROM payments.get_movement(p_merchant => 'm', p_movement_id => 'c', p_kind => 'charge') AS c")
		require.True(t, postgres.IsRetryable(err), err)
	}
	require.Contains(t, dump(t, db), "of_the_operator()", "it is not ours")
}

// Requests queue behind a migration that waits for a table's lock, so the migration must
// give up the wait and retry later.
func TestAnUpgradeMakesWay(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	busy, server, migrator := db.Conn(t), db.Conn(t), db.Conn(t)
	open, err := busy.Begin(t.Context())
	require.NoError(t, err)
	_, err = open.Exec(t.Context(), "LOCK TABLE payments.orders IN ROW EXCLUSIVE MODE")
	require.NoError(t, err)

	tables, functions := next(t, "ALTER TABLE payments.orders ADD COLUMN added int", nil)
	done := make(chan error, 1)
	go func() { done <- migrations.ApplyFiles(t.Context(), migrator, tables, functions) }()
	for waits := false; !waits; {
		require.NoError(t, server.QueryRow(t.Context(), `
			SELECT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND relation = 'payments.orders'::regclass)`).Scan(&waits))
	}
	require.NoError(t, server.QueryRow(t.Context(), "SELECT count(*) FROM payments.orders").Scan(new(int)))
	require.NoError(t, open.Commit(t.Context()))
	require.NoError(t, <-done)
}

func version(t *testing.T, conn *pgx.Conn) int32 {
	t.Helper()
	have, want, err := migrations.Versions(t.Context(), conn)
	require.NoError(t, err)
	require.Equal(t, migrations.Newest, want)
	return have
}

// dump returns the output of pg_dump for the whole database. It removes the \restrict lines, whose random key
// (PostgreSQL 15.14 and later) would make any two dumps differ.
func dump(t *testing.T, db *pgtest.DB) string {
	t.Helper()
	output, err := exec.CommandContext(t.Context(), "pg_dump", "--dbname="+db.URL).CombinedOutput()
	require.NoError(t, err, "%s", output)
	return regexp.MustCompile(`(?m)^\\(un)?restrict .*$`).ReplaceAllString(strings.TrimSpace(string(output)), "")
}
