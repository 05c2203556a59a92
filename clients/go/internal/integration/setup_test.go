package integration

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/guard"
)

// install creates a guard in another schema, and lets the application's role use it.
func (f *fixture) install(schema string) {
	f.administer(must(guard.SQL(schema)))
	f.administer("GRANT USAGE ON SCHEMA " + schema + " TO " + appRole)
}

// useSchema gives the fixture a guard for another schema, and uses the schema's name as the connections' application
// name.
func (f *fixture) useSchema(schema string) {
	config := must(pgxpool.ParseConfig(appURL))
	config.ConnConfig.RuntimeParams["application_name"] = schema
	f.useGuard(must(guard.NewWithConfig(f.t.Context(), config, schema)))
}

func (f *fixture) awaitNoConnections(name string) {
	f.t.Helper()
	for deadline := time.Now().Add(time.Minute); time.Now().Before(deadline); time.Sleep(10 * time.Millisecond) {
		var count int
		f.check(f.admin.QueryRowContext(f.t.Context(), "SELECT count(*) FROM pg_stat_activity WHERE application_name = $1", name).Scan(&count))
		if count == 0 {
			return
		}
	}
	f.t.Error("the guard keeps a connection")
}

func (f *fixture) expectError(err error, text string) {
	f.t.Helper()
	if err == nil || !strings.Contains(err.Error(), text) {
		f.t.Errorf("got the error %v, want %q", err, text)
	}
}

func TestVersionIsNamed(t *testing.T) {
	f, ctx, schema := newFixture(t), t.Context(), newName()
	f.check(f.guard.Check(ctx))
	f.useSchema(schema)
	expect := func(message string) {
		f.expectError(f.guard.Check(ctx), message)
		log := f.captureLog()
		for _, options := range [][]guard.Option{nil, {guard.JoinDB(f.db)}, {guard.JoinDB(f.db), guard.Recovers()}} {
			f.expect(f.order(http.StatusCreated, options...), 0, "500 internal_error")
		}
		f.expectLog(log, 3, message)
	}
	f.expectError(f.guard.Check(ctx), "needs version")
	f.awaitNoConnections(schema)
	expect("the schema " + schema + " does not have the guard's SQL")

	must(f.admin.ExecContext(ctx, "CREATE SCHEMA "+schema+"; GRANT USAGE ON SCHEMA "+schema+" TO PUBLIC;"+
		"CREATE FUNCTION "+schema+".version() RETURNS int RETURN 3; GRANT EXECUTE ON FUNCTION "+schema+".version TO PUBLIC"))
	expect("the schema " + schema + " has version 3 of the guard's SQL, and this package needs version")

	must(f.admin.ExecContext(ctx, "CREATE OR REPLACE FUNCTION "+schema+".version() RETURNS int RETURN 9999"))
	f.check(f.guard.Check(ctx))
	f.guard.Close()
	f.guard.Close()
	f.awaitNoConnections(schema)
}

func TestOtherDatabaseIsNamed(t *testing.T) {
	f := newFixture(t)
	t.Setenv("PGHOST", t.TempDir()) // If the guard did connect, it would find nothing.
	for url, name := range map[string]string{
		"file:test.db?cache=shared": "sqlite", ":memory:": "sqlite", "test.db": "sqlite",
		"mysql://app:secret@127.0.0.1/shop": "mysql", "app:secret@tcp(127.0.0.1)/shop?parseTime=true": "mysql",
	} {
		log, message := f.captureLog(), "the guard needs PostgreSQL, but the database is "+name
		g, err := guard.New(t.Context(), url)
		if err == nil {
			f.guard, err = g, g.Check(t.Context())
			f.expectLog(log, 1, message)
			f.expect(f.order(http.StatusCreated), 0, "500 internal_error")
			f.expect(f.order(http.StatusCreated, guard.Transaction()), 0, "500 internal_error")
			f.expectLog(log, 3, message)
			g.Close()
		}
		f.expectError(err, message)
		f.expectLog(log, 0, "secret")
	}
}

func TestClaimTimeout(t *testing.T) {
	f := newFixture(t)
	config := must(pgxpool.ParseConfig(appURL))
	awake := make(chan struct{})
	config.BeforeConnect = func(context.Context, *pgx.ConnConfig) error {
		<-awake
		return nil
	}
	f.guard = must(guard.NewWithConfig(t.Context(), config, "guard"))
	defer f.guard.Close()
	handler := f.wrap(func(http.ResponseWriter, *http.Request) {})
	f.guard.SetClaimTimeout(10 * time.Millisecond)
	asleep := f.send(handler, f.key)
	f.guard.SetClaimTimeout(time.Minute)
	time.AfterFunc(2500*time.Millisecond, func() { close(awake) }) // longer than the default claim timeout
	if woken := f.send(handler, f.key); asleep != unavailable || woken != "200" {
		t.Errorf("got %q and then %q", asleep, woken)
	}
}

func TestMissingAccessIsNamed(t *testing.T) {
	f, schema := newFixture(t), newName()
	f.administer(must(guard.SQL(schema)))
	f.useSchema(schema)
	f.expectError(f.guard.Check(t.Context()), "SELECT "+schema+".grant_access('ROLE')")
	f.administer("SELECT " + schema + ".grant_access('" + appRole + "')")
	f.check(f.guard.Check(t.Context()))
}

func TestInstallationForANamedRole(t *testing.T) {
	f, schema := newFixture(t), newName()
	for _, role := range []string{"", "a'b", "a$payonce$", "a\n", strings.Repeat("a", 64)} {
		_, err := guard.SQLForRole(schema, role)
		f.expectError(err, "invalid role")
	}
	f.administer(must(guard.SQLForRole(schema, appRole)))
	if f.read("SELECT has_schema_privilege('payonce_app', $1, 'USAGE')::int", schema) != 0 {
		t.Error("the default role has access")
	}
	f.useSchema(schema)
	expectJob(f, "1 false", give(1))

	log := f.captureLog()
	f.administer("GRANT USAGE ON SCHEMA " + schema + " TO PUBLIC; GRANT ALL ON FUNCTION " + schema + ".claim TO PUBLIC")
	f.check(f.guard.Check(t.Context()))
	f.expectLog(log, 1, "open_to_public")
}

func TestPurgeDeletesOnlyExpiredKeys(t *testing.T) {
	f, schema := newFixture(t), newName()
	f.install(schema)
	f.useSchema(schema)
	f.administer("SELECT " + schema + ".once('old', n::text, '30 days') FROM generate_series(1, 1500) AS n")
	f.administer("UPDATE "+schema+".idempotency_keys SET "+listShifts("$1"), 90*24*time.Hour)
	expectJob(f, "1 false", give(1))
	go f.guard.PurgeEvery(t.Context(), time.Hour)
	f.await(1, "SELECT count(*) FROM "+schema+".idempotency_keys")
	expectJob(f, "1 true", give(2))
}

func TestCheckAndPurgeReportOverdueNotes(t *testing.T) {
	f, schema := newFixture(t), newName()
	f.install(schema)
	f.useSchema(schema)
	f.administer("SELECT " + schema + ".open_request_with_note('s', 'k', 'RUN', sha256(''), p_note => '{}')")
	log := f.captureLog()
	must(f.guard.Purge(t.Context()))
	f.administer("UPDATE "+schema+".idempotency_keys SET "+listShifts("$1"), 5*time.Hour)
	f.check(f.guard.Check(t.Context()))
	must(f.guard.Purge(t.Context()))
	f.administer("DROP FUNCTION " + schema + ".check_installation")
	must(f.guard.Purge(t.Context()))
	f.expectLog(log, 2, "overdue for reconciling (1)")
	f.expectLog(log, 1, "could not look for keys")
}
