//go:build simulation

package simulation

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// clockSQL creates the simulated clock, which keeps its time in a sequence. All connections therefore share the clock,
// and a rollback does not turn it back. Each reading is a microsecond later than the previous one.
const clockSQL = `
CREATE SCHEMA simulation;
CREATE SEQUENCE simulation.microseconds;
CREATE FUNCTION simulation.time() RETURNS timestamptz LANGUAGE sql
    AS $$ SELECT timestamptz 'epoch' + nextval('simulation.microseconds') * interval '1 microsecond' $$;
CREATE FUNCTION simulation.uuid() RETURNS uuid LANGUAGE sql
    AS $$ SELECT md5(nextval('simulation.microseconds')::text)::uuid $$;
CREATE SEQUENCE simulation.starts;
CREATE FUNCTION simulation.started() RETURNS timestamptz LANGUAGE plpgsql
    AS $$ BEGIN RETURN (SELECT to_timestamp(last_value + is_called::int) FROM simulation.starts); END $$;
GRANT USAGE ON SCHEMA simulation TO PUBLIC;
GRANT ALL ON SEQUENCE simulation.microseconds TO PUBLIC`

// definitionsSQL lists the statements that recreate all functions and column defaults.
const definitionsSQL = `
SELECT pg_get_functiondef(oid) FROM pg_proc
 WHERE pronamespace IN ('guard'::regnamespace, 'payments'::regnamespace) AND prokind IN ('f', 'p')
UNION ALL
SELECT format('ALTER TABLE %I.%I ALTER %I SET DEFAULT %s', table_schema, table_name, column_name, column_default)
  FROM information_schema.columns WHERE table_schema IN ('guard', 'payments') AND column_default IS NOT NULL`

const tablesSQL = `SELECT format('%I.%I', schemaname, tablename) FROM pg_tables WHERE schemaname IN ('guard', 'payments')`

var substitutes = map[string]*regexp.Regexp{
	"simulation.time()":    regexp.MustCompile(`(pg_catalog\.)?\b(clock_timestamp|statement_timestamp|transaction_timestamp|now)\(\)`),
	"simulation.uuid()":    regexp.MustCompile(`(pg_catalog\.)?\bgen_random_uuid\(\)`),
	"simulation.started()": regexp.MustCompile(`\bpg_postmaster_start_time\(\)`),
	// Make the functions see fsync and synchronous_commit as on. The test server has them off, which is safe because
	// it never really crashes.
	"'on'::text":  regexp.MustCompile(`\bcurrent_setting\('(fsync|synchronous_commit)'\)`),
	"0.5::float8": regexp.MustCompile(`(pg_catalog\.)?\brandom\(\)`),
}

// vacuumEvery is the number of histories (simulated runs) after which dead rows are removed.
const vacuumEvery = 50

// database is a database with the shipped schema, changed to use the simulated clock. It is reused between histories.
type database struct {
	t                     *testing.T
	owner                 *pgx.Conn
	pool                  *pgxpool.Pool // with the rights of payonce_app
	staffPool             *pgxpool.Pool // with the rights of the owner
	link                  link          // between the pool and the database
	desk                  *operator.Desk
	tables                []string // the tables that are empty after the migrations
	backupSQL, restoreSQL string
	resets                int
	logged                bool // whether guard.continuity survives a crash
	now                   time.Time
}

func newDatabase(t *testing.T) *database {
	t.Helper()
	made := pgtest.New(t)
	d := &database{t: t, owner: made.Conn(t)}
	d.exec(clockSQL)
	d.exec("SET plan_cache_mode = force_generic_plan; SET jit = off")
	d.rewrite(func(definition string) string {
		for substitute, original := range substitutes {
			definition = original.ReplaceAllLiteralString(definition, substitute)
		}
		return definition
	})
	for _, table := range queryAll[string](d, tablesSQL) {
		if len(queryAll[int](d, "SELECT 1 FROM "+table)) == 0 {
			d.tables = append(d.tables, table)
			d.exec("ALTER TABLE " + table + " SET (autovacuum_enabled = off)")
		}
	}
	d.prepareBackups()
	d.pool = openPool(t, made.AppURL, d.link.attach)
	d.staffPool = openPool(t, made.URL, func(*pgx.ConnConfig) {})
	var err error
	d.desk, err = operator.New(t.Context(), d.staffPool, api.Stored)
	require.NoError(t, err)
	return d
}

// openPool opens a pool with a single connection, so that one backend keeps all query plans cached.
func openPool(t *testing.T, url string, configure func(*pgx.ConnConfig)) *pgxpool.Pool {
	t.Helper()
	config, err := pgxpool.ParseConfig(url)
	require.NoError(t, err)
	config.MaxConns = 1
	config.ConnConfig.RuntimeParams["plan_cache_mode"] = "force_generic_plan"
	config.ConnConfig.RuntimeParams["jit"] = "off"
	configure(config.ConnConfig)
	pool, err := postgres.OpenConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return pool
}

// rewrite edits the installed definitions and returns the originals of those that changed.
func (d *database) rewrite(edit func(definition string) string) (originals []string) {
	for _, definition := range queryAll[string](d, definitionsSQL) {
		if edited := edit(definition); edited != definition {
			d.exec(edited)
			originals = append(originals, definition)
		}
	}
	return originals
}

// reset deletes the previous history's rows. It avoids TRUNCATE, which would discard every cached plan.
func (d *database) reset() {
	d.exec("BEGIN; SET LOCAL session_replication_role = replica; DELETE FROM " + strings.Join(d.tables, "; DELETE FROM ") + "; COMMIT")
	d.now = time.Time{}
	if d.resets++; d.resets%vacuumEvery == 0 {
		d.exec("VACUUM (TRUNCATE false) " + strings.Join(d.tables, ", "))
	}
}

// useStorage makes the table guard.continuity LOGGED or UNLOGGED. It is normally UNLOGGED, so a crash empties it, and
// payonce detects the crash that way. LOGGED simulates the managed database services on which the table's row survives
// a crash or a restore.
func (d *database) useStorage(logged bool) {
	if d.logged != logged {
		d.logged = logged
		d.exec("ALTER TABLE guard.continuity SET " + map[bool]string{true: "LOGGED", false: "UNLOGGED"}[logged])
	}
}

// crash simulates a restart of the database without a clean shutdown.
func (d *database) crash() {
	d.exec("SELECT nextval('simulation.starts')")
	if !d.logged {
		d.exec("DELETE FROM guard.continuity")
	}
}

// promote makes the database look like a promoted standby that has lost no commits.
func (d *database) promote() {
	d.exec("SELECT nextval('simulation.starts'); UPDATE guard.continuity SET lineage = 'the old primary'")
}

// prepareBackups creates a backup table for each table. Restoring these and calling crash simulates the restore of a disk
// snapshot, which is the kind of loss that is hardest to detect.
func (d *database) prepareBackups() {
	d.restoreSQL = "BEGIN; SET LOCAL session_replication_role = replica;"
	for _, table := range append([]string{"payments.installation"}, d.tables...) {
		backup := "simulation." + strings.ReplaceAll(table, ".", "_")
		d.exec("CREATE TABLE " + backup + " (LIKE " + table + ")")
		d.backupSQL += fmt.Sprintf("DELETE FROM %s; INSERT INTO %[1]s TABLE %s;", backup, table)
		d.restoreSQL += fmt.Sprintf("DELETE FROM %s; INSERT INTO %[1]s OVERRIDING SYSTEM VALUE TABLE %s;", table, backup)
	}
	d.restoreSQL += "COMMIT"
}

// syncClock sets the database's clock to that of the process.
func (d *database) syncClock() {
	if now := clock.Now(); !now.Equal(d.now) {
		d.now = now
		d.exec("SELECT setval('simulation.microseconds', $1)", now.UnixMicro())
	}
}

func (d *database) exec(sql string, args ...any) {
	_, err := d.owner.Exec(d.t.Context(), sql, args...)
	require.NoError(d.t, err, sql)
}

func queryAll[T any](d *database, sql string, args ...any) []T {
	rows, err := d.owner.Query(d.t.Context(), sql, args...)
	require.NoError(d.t, err, sql)
	all, err := pgx.CollectRows(rows, pgx.RowTo[T])
	require.NoError(d.t, err, sql)
	return all
}
