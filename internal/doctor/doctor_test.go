package doctor

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

// proof is a test case for one finding code. arrange breaks the database so that the finding appears. It returns the
// connection to examine afterwards, or nil to keep the same one.
type proof struct {
	code    Code
	arrange func(t *testing.T, conn *pgx.Conn) *pgx.Conn
}

func sql(text string) func(*testing.T, *pgx.Conn) *pgx.Conn {
	return func(t *testing.T, conn *pgx.Conn) *pgx.Conn {
		t.Helper()
		run(t, conn, text)
		return nil
	}
}

func run(t *testing.T, conn *pgx.Conn, text string) {
	t.Helper()
	_, err := conn.Exec(t.Context(), text)
	require.NoError(t, err)
}

// again opens a new connection, so that role and database settings apply. It
// connects as the given user, unless that name is empty.
func again(t *testing.T, conn *pgx.Conn, user string) *pgx.Conn {
	t.Helper()
	config := conn.Config().Copy()
	if user != "" {
		config.User, config.Password = user, user
	}
	fresh, err := pgx.ConnectConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(func() { _ = fresh.Close(context.WithoutCancel(t.Context())) })
	return fresh
}

// thenAnew runs the SQL text and returns a new connection to examine.
func thenAnew(text string) func(*testing.T, *pgx.Conn) *pgx.Conn {
	return func(t *testing.T, conn *pgx.Conn) *pgx.Conn {
		t.Helper()
		run(t, conn, text)
		return again(t, conn, "")
	}
}

// here returns SQL that runs the statement with the current database's name in place of %I. It is for statements such
// as ALTER DATABASE, which do not accept current_database().
func here(statement string) string {
	return `DO $do$ BEGIN EXECUTE format($f$` + statement + `$f$, current_database()); END $do$`
}

func codes(t *testing.T, conn *pgx.Conn) []Code {
	t.Helper()
	report, err := Examine(t.Context(), conn)
	require.NoError(t, err)
	found := []Code{}
	for _, finding := range report.Findings {
		require.NotEmpty(t, finding.What, finding.Code)
		found = append(found, finding.Code)
	}
	return found
}

// fires runs the test case. The doctor must not report p.code before p.arrange breaks the database, and must report it
// afterwards.
func (p proof) fires(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	require.NotContains(t, codes(t, conn), p.code)
	if changed := p.arrange(t, conn); changed != nil {
		conn = changed
	}
	require.Contains(t, codes(t, conn), p.code)
}

const (
	anOldKey = `
		SELECT guard.claim(p_scope => 'shop', p_key => 'old', p_request_path => 'POST /v1/charges',
		                   p_request_hash => pg_catalog.sha256('a'));`
	anOrder = `
		INSERT INTO payments.orders (order_id, merchant, amount, currency, status, created_at, updated_at)
		VALUES ('o', 'shop', 100, 'CNY', 'pending', now(), now());
		INSERT INTO payments.movements (movement_id, order_id, merchant, idempotency_key, fence, provider, method, amount,
		       currency, attempt, status, due_at, created_at, updated_at)
		VALUES ('c', 'o', 'shop', 'k', 1, 'alipay', '', 100, 'CNY', 1, 'in_doubt', now() + interval '1 hour', now(), now());`
)

// inAnyDatabase lists the test cases that need only a migrated database.
var inAnyDatabase = []proof{
	{CheckFailed, sql(`DROP FUNCTION guard.stats()`)},
	{ReadOnly, thenAnew(here(`ALTER DATABASE %I SET default_transaction_read_only = on`))},
	{EncodingNotUTF8, sql(`SET client_encoding = 'SQL_ASCII'`)},
	{SchemaMissing, sql(`DROP SCHEMA payments CASCADE; DROP SCHEMA guard CASCADE`)},
	{SchemaOld, sql(`UPDATE public.payonce_schema_version SET version = 1`)},
	{CountersBehind, sql(`INSERT INTO payments.journal (entry_id, merchant, order_id, event, detail, at) OVERRIDING SYSTEM VALUE
		VALUES (500, 'shop', 'o', 'order_created', '{}', now())`)},
	{SchemaNew, sql(`UPDATE public.payonce_schema_version SET version = 1000`)},
	{SchemaHidden, func(t *testing.T, conn *pgx.Conn) *pgx.Conn {
		run(t, conn, `REVOKE ALL ON public.payonce_schema_version FROM PUBLIC, payonce_app`)
		return again(t, conn, "payonce_test_app")
	}},
	{RequestsFail, sql(`ALTER TABLE guard.idempotency_keys RENAME response_body TO body`)},
	{WarningsHidden, sql(here(`ALTER DATABASE %I SET client_min_messages = error`))},
	{WarningsHidden, sql(`SET client_min_messages = error`)},
	{GuardOld, sql(`CREATE OR REPLACE FUNCTION guard.version() RETURNS int LANGUAGE sql AS 'SELECT 0'`)},
	{GuardNew, sql(`CREATE OR REPLACE FUNCTION guard.version() RETURNS int LANGUAGE sql AS 'SELECT 1000'`)},
	{KeysUnlogged, sql(`ALTER TABLE guard.idempotency_keys SET UNLOGGED`)},
	{GrantsMissing, sql(`REVOKE EXECUTE ON FUNCTION guard.claim FROM payonce_app`)},
	{GrantsMissing, sql(`DROP FUNCTION payments.finish_attempt`)},
	{RoleWithoutGrants, func(t *testing.T, conn *pgx.Conn) *pgx.Conn {
		run(t, conn, `CREATE ROLE payonce_onlooker LOGIN PASSWORD 'payonce_onlooker'`)
		t.Cleanup(func() { _, _ = conn.Exec(context.WithoutCancel(t.Context()), `DROP ROLE payonce_onlooker`) })
		return again(t, conn, "payonce_onlooker")
	}},
	{GrantsTooWide, sql(`GRANT SELECT ON guard.idempotency_keys TO payonce_app`)},
	{GrantsTooWide, sql(`GRANT EXECUTE ON FUNCTION guard.claim TO PUBLIC`)},
	{PurgeLate, sql(anOldKey + `UPDATE guard.idempotency_keys SET response_status = 200, response_headers = '{}',
		response_body = '', completed_at = now(), expires_at = now() - interval '49 hours'`)},
	{KeysInDoubt, sql(anOldKey + `UPDATE guard.idempotency_keys SET created_at = now() - interval '61 minutes', lease_until = now()`)},
	{NotesOverdue, sql(anOldKey + `UPDATE guard.idempotency_keys SET note = '{}', deadline = now() - interval '4 hours'`)},
	{DoubtsDropped, sql(`INSERT INTO guard.dropped_doubts VALUES ('s', 'k', 1, 'purged', 'POST /', '', now(), now())`)},
	{InstallationFaulty, sql(`DROP INDEX guard.idempotency_keys_open`)},
	{ChargesOverdue, sql(anOrder + `UPDATE payments.movements SET due_at = now() - interval '16 minutes'`)},
	{RefundsOverdue, sql(anOrder + `
		INSERT INTO payments.movements (movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider, amount, currency,
		       status, due_at, created_at, updated_at)
		VALUES ('r', 'refund', 'o', 'c', 'shop', 'k', 1, 'alipay', 10, 'CNY', 'in_doubt', now() - interval '16 minutes', now(), now())`)},
	{OutboxBacklog, sql(`
		INSERT INTO payments.outbox (merchant, order_id, kind, created_at, due_at)
		VALUES ('shop', 'o', 'order_confirmation', now() - interval '16 minutes', now())`)},
	{RecoveryOpen, sql(`SELECT payments.open_recovery(now())`)},
	{RecoveryOutstanding, sql(`SELECT payments.record_lookup('shop', 'o', NULL, '{wechat}', 'SIGN_ERROR')`)},
	{ContinuitySurvives, sql(`ALTER TABLE guard.continuity SET LOGGED`)},
	{RefusalUnrefunded, sql(anOrder + `UPDATE payments.orders SET refused_at = now() - interval '61 minutes';
		INSERT INTO payments.returns (order_id, merchant, charge_id, provider, ordered_at, refusal, owed)
		VALUES ('o', 'shop', 'c', 'alipay', now(), 'automatic', 1)`)},
	{FunctionsOld, sql(`UPDATE public.payonce_schema_version SET revision = 0`)},
	{ReleaseNewer, sql(`UPDATE public.payonce_schema_version SET revision = 1000`)},
	{IndexMissing, sql(`DROP INDEX payments.cases_kind`)},
	{IndexBuilding, sql(`DROP INDEX payments.cases_kind; SELECT pg_advisory_lock(9628173550095227)`)},
	{ExtraUnrefunded, sql(anOrder + `
		INSERT INTO payments.movements (movement_id, kind, order_id, of_id, merchant, idempotency_key, fence, provider,
		       amount, currency, origin, status, due_at, created_at, updated_at)
		VALUES ('r', 'refund', 'o', 'c', 'shop', '', 0, 'alipay', 100, 'CNY', 'automatic', 'in_doubt',
		        now() + interval '1 hour', now() - interval '61 minutes', now());
		INSERT INTO payments.returns (order_id, merchant, charge_id, provider, ordered_at, owed)
		VALUES ('o', 'shop', 'c', 'alipay', now(), 100)`)},
	{CasesOpen, sql(`
		INSERT INTO payments.cases (merchant, kind, order_id, detail, opened_at)
		VALUES ('shop', 'unknown_order', 'o', '{}', now() - interval '1 second')`)},
}

// withPgCron lists the test cases that need a database with pg_cron and a scheduled purge.
var withPgCron = []proof{
	{PurgeJobInactive, sql(`SELECT cron.alter_job(jobid, active => false) FROM cron.job WHERE jobname = 'payonce-purge'`)},
	{PurgeJobFailing, sql(`
		INSERT INTO cron.job_run_details (jobid, status, return_message, database, username, start_time, end_time)
		SELECT jobid, 'failed', 'connection failed', database, username, now(), now()
		  FROM cron.job WHERE jobname = 'payonce-purge'`)},
	{PurgeJobMissing, sql(`SELECT guard.unschedule_purge()`)},
	{PgCronElsewhere, func(t *testing.T, conn *pgx.Conn) *pgx.Conn {
		run(t, conn, `CREATE DATABASE elsewhere`)
		config := conn.Config().Copy()
		config.Database = "elsewhere"
		other, err := pgx.ConnectConfig(t.Context(), config)
		require.NoError(t, err)
		t.Cleanup(func() { _ = other.Close(context.WithoutCancel(t.Context())) })
		require.NoError(t, migrations.Apply(t.Context(), other))
		return other
	}},
}

// ofTheServer lists the test cases that need a PostgreSQL server of their own, because most of them change a setting
// of the whole server or of a shared role.
var ofTheServer = []proof{
	{FsyncOff, setting("fsync", "off")},
	{FullPageWritesOff, setting("full_page_writes", "off")},
}

func setting(name, value string) func(*testing.T, *pgx.Conn) *pgx.Conn {
	return func(t *testing.T, conn *pgx.Conn) *pgx.Conn {
		t.Helper()
		set(t, conn, name, value)
		t.Cleanup(func() {
			_, _ = conn.Exec(context.WithoutCancel(t.Context()), "ALTER SYSTEM RESET "+name+"; SELECT pg_reload_conf()")
		})
		return nil
	}
}

// set changes a setting of a server and waits until this session has it.
func set(t *testing.T, conn *pgx.Conn, name, value string) {
	t.Helper()
	run(t, conn, "ALTER SYSTEM SET "+name+" = '"+value+"'")
	run(t, conn, "SELECT pg_reload_conf()")
	require.Eventually(t, func() bool {
		var now string
		err := conn.QueryRow(t.Context(), "SELECT current_setting($1)", name).Scan(&now)
		return err == nil && now == value
	}, 20*time.Second, 10*time.Millisecond)
}

func TestFindingsOfADatabase(t *testing.T) {
	t.Parallel()
	for _, p := range inAnyDatabase {
		t.Run(string(p.code), func(t *testing.T) {
			t.Parallel()
			p.fires(t, pgtest.New(t).Conn(t))
		})
	}
}

// healthy starts a PostgreSQL server that has no findings. It returns a connection to the database in which pg_cron is
// installed.
func healthy(t *testing.T, options ...pgtest.ServerOption) *pgx.Conn {
	t.Helper()
	server := pgtest.Server(t, append(options, pgtest.Durable())...)
	conn, err := pgx.Connect(t.Context(), server.URL())
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close(context.WithoutCancel(t.Context())) })
	require.NoError(t, migrations.Apply(t.Context(), conn))
	makeHealthy(t, conn)
	return conn
}

// makeHealthy resets all settings and schedules the purge again, which undoes what a test case broke.
func makeHealthy(t *testing.T, conn *pgx.Conn) {
	t.Helper()
	ctx := context.WithoutCancel(t.Context())
	for _, statement := range []string{
		"ALTER SYSTEM RESET ALL", "SELECT pg_reload_conf()",
		here("ALTER DATABASE %I RESET ALL"), here("ALTER ROLE payonce_app IN DATABASE %I RESET ALL"), "ALTER ROLE payonce_app RESET ALL",
		here("REVOKE CONNECT ON DATABASE %I FROM PUBLIC"), here("GRANT CONNECT ON DATABASE %I TO payonce_app"),
		"DROP DATABASE IF EXISTS elsewhere WITH (FORCE)",
		"CREATE EXTENSION IF NOT EXISTS pg_cron", "SELECT guard.unschedule_purge()", "SELECT guard.schedule_purge()",
	} {
		_, err := conn.Exec(ctx, statement)
		require.NoError(t, err, statement)
	}
	require.Eventually(t, func() bool {
		var changed int
		err := conn.QueryRow(ctx, `SELECT count(*) FROM pg_settings
			WHERE name IN ('fsync', 'full_page_writes', 'synchronous_commit') AND setting = 'off'`).Scan(&changed)
		return err == nil && changed == 0
	}, 20*time.Second, 10*time.Millisecond)
}

func TestServerVersion(t *testing.T) {
	t.Parallel()
	require.Empty(t, evaluateVersion(150000))
	require.Equal(t, ServerUnsupported, evaluateVersion(140012)[0].Code)
}

func TestClock(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	for name, skewed := range map[string]bool{"0s": false, "2s": false, "-2s": false, "1m": true, "-1m": true} {
		shift, err := time.ParseDuration(name)
		require.NoError(t, err)
		found, err := checkClock(t.Context(), &target{conn: conn, now: func() time.Time { return time.Now().Add(shift) }})
		require.NoError(t, err)
		require.Equal(t, skewed, len(found) == 1 && found[0].Code == ClockSkew, name)
	}
}

func TestAnswersThatDoNotComeAreAnError(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	require.NoError(t, conn.Close(t.Context()))
	_, err := Examine(t.Context(), conn)
	require.Error(t, err)
}

// provenElsewhere maps each finding that the lists above do not cover to the test that covers it.
var provenElsewhere = map[Code]string{
	StorageManaged: "TestFsyncIsNeedlessOnlyWhereTheStorageIsManaged", ProviderNotChecked: "TestAskProvidersProbesPermissions",
	CitusLayout:          "TestOnlyTheGuardDistributed",
	CitusNode:            "TestCrashesAndMovesUnderTraffic",
	AccountMissing:       "TestMissingAccountIsFound",
	ServerUnsupported:    "TestServerVersion",
	WALMinimal:           "TestWALLevel",
	ClockSkew:            "TestClock",
	Pooler:               "TestPooler",
	ConnectionPlain:      "TestTransport",
	ConnectionUnverified: "TestTransport",
	PgCronAbsent:         "TestPgCronAbsent",
	CommitNotReplicated:  "TestStandbys",
	StandbyAsynchronous:  "TestStandbys",
	StandbyQuorum:        "TestStandbys",
	StandbyMissing:       "TestStandbys",
	StandbysHidden:       "TestStandbys",
	OnStandby:            "TestStandbys",
	ProviderWorks:        "TestAskProviders",
	ProviderClock:        "TestAskProvidersAtAnotherTime",
	ProviderUnreachable:  "TestEachTroubleIsAFinding",
	ProviderKey:          "TestEachTroubleIsAFinding",
	ProviderPublicKey:    "TestEachTroubleIsAFinding",
	ProviderCertificate:  "TestEachTroubleIsAFinding",
	ProviderAccount:      "TestEachTroubleIsAFinding",
	ProviderContract:     "TestEachTroubleIsAFinding",
	ProviderPermission:   "TestAskProvidersProbesPermissions",
	ProviderWebhook:      "TestAskProvidersProbesPermissions",
	ProviderAnswer:       "TestEachTroubleIsAFinding",

	SnapshotOld: "TestOldSnapshots",

	ConnectOpen: "TestNotesOnAWorkingDatabase", PurgeJobStalled: "TestNotesOnAWorkingDatabase",

	ProviderCertificateExpiring: "TestExpiringCertificateIsReported",
}

func TestEveryFindingIsProven(t *testing.T) {
	t.Parallel()
	proven := map[Code]bool{}
	for code := range provenElsewhere {
		proven[code] = true
	}
	for _, list := range [][]proof{inAnyDatabase, withPgCron, ofTheServer} {
		for _, p := range list {
			proven[p.code] = true
		}
	}
	for _, code := range Codes() {
		require.True(t, proven[code], code)
		delete(proven, code)
		e := catalogue[code]
		require.Contains(t, []Severity{Problem, Warning, Note}, e.severity, code)
		require.NotEmpty(t, e.why, code)
		require.NotEmpty(t, e.do, code)
	}
	require.Empty(t, proven)
}

func TestAdviceWorksWithOnlyTheGuard(t *testing.T) {
	t.Parallel()
	conn := pgtest.New(t).Conn(t)
	run(t, conn, `DROP SCHEMA payments CASCADE; REVOKE USAGE ON SCHEMA guard FROM payonce_app;
		GRANT EXECUTE ON FUNCTION guard.claim TO PUBLIC; ALTER TABLE guard.continuity SET LOGGED;`+anOldKey+`
		UPDATE guard.idempotency_keys SET created_at = now(), lease_until = now()`)
	require.Subset(t, codes(t, conn), []Code{KeysInDoubt, GrantsTooWide})
	report, err := Examine(t.Context(), conn)
	require.NoError(t, err)
	for _, finding := range report.Findings {
		require.NotContains(t, []Code{GrantsMissing, CheckFailed, InstallationFaulty}, finding.Code, finding.What)
		advice := finding.Why + finding.Do + finding.InChinese().Why + finding.InChinese().Do
		require.NotRegexp(t, "payonce (serve|migrate|reconcile|orders|recover)", advice)
	}
	run(t, conn, `UPDATE guard.idempotency_keys SET note = '{}', due_at = now(), deadline = now() - interval '20 minutes'`)
	require.NotContains(t, codes(t, conn), KeysInDoubt, "a reconciler is at work")
	require.NotContains(t, codes(t, conn), NotesOverdue)
	run(t, conn, `UPDATE guard.idempotency_keys SET due_at = deadline`)
	require.Contains(t, codes(t, conn), NotesOverdue)
	require.NotContains(t, codes(t, conn), InstallationFaulty, "the guard's own check finds the same keys")
}
