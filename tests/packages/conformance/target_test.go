//go:build slow && unix

package conformance_test

import (
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard/guardsql"
	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const (
	alice    = "Bearer alice"
	patience = 2 * time.Minute
	// lessThanLease limits the retries of a key that is in progress, so that the end of the default lease cannot hide a
	// key that was never freed.
	lessThanLease = 40 * time.Second
	// defaultClaimTimeout is for an instance on which a scenario makes claims time out. The others wait 30 seconds.
	defaultClaimTimeout = "CLAIM_TIMEOUT=2"
)

const proxyRoutes = `
service: upstream
defaults: {scope: "header:Authorization", answer_limit: 1048576, timeout: 5m}
routes:
  - {path: /recovering, upstream_idempotent: true}
  - {path: /unscoped, scope: "header:X-Account"}
`

// target is an app under test, with its configuration and its database. That database has the guard's schema, but not
// the rest of payonce.
type target struct {
	name, runtime string
	env           []string
	// pooled runs the app behind PgBouncer, at REPEATABLE READ, and with the guard in a schema of another name.
	pooled bool
	// tutorial is set for the apps in frameworks/. Their routes and scenarios differ from those of the apps in apps/.
	tutorial bool
	// short marks the targets that also run with -short.
	short bool
	// environments makes the target also run runEnvironments. It is set for one target of each app.
	environments bool
	// readsBeforeGuard means that the app's authentication runs a query in the route's transaction, before the claim.
	// hasOldSnapshot means that it does so at an isolation level above READ COMMITTED. The transaction's snapshot is
	// then older than the claim, so it would not see the claim's row, and the key is claimed with a lock.
	readsBeforeGuard, hasOldSnapshot bool
	// masksErrors means that the app's error handler can turn an exception into a success status. It responds 202 if
	// the provider returned 202.
	masksErrors bool
	// trips, if set, is the number of database round trips that checkRoundTrips allows.
	trips *tripBudget
	// own lists extra scenarios for this target, which run first.
	own []scenario
	// without lists the names of the shared scenarios that this target skips.
	without []string

	*clientapps.App
	psp     *provider
	relay   *databaseRelay
	db      *pgtest.DB
	admin   *pgxpool.Pool
	schema  string
	command []string
	log     *os.File
	// upstream is the address of PostgreSQL or PgBouncer. Each instance of the app reaches it through its own relay.
	upstream string
	// distributed means that the keys are on the workers of a Citus cluster.
	distributed bool
}

func (s *target) isProxy() bool { return s.runtime == "proxy" }

func findRoot(t *testing.T) string {
	root, err := filepath.Abs("../../..")
	require.NoError(t, err)
	return root
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	return string(content)
}

func await(t *testing.T, what string, done func() bool) {
	t.Helper()
	for deadline := time.Now().Add(patience); !done(); time.Sleep(50 * time.Millisecond) {
		require.True(t, time.Now().Before(deadline), "waiting until: %s", what)
	}
}

func createLog(t *testing.T) *os.File {
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, log.Close()) })
	showLogOnFailure(t, log)
	return log
}

// showLogOnFailure prints the end of what is logged from now on, if the test fails.
func showLogOnFailure(t *testing.T, log *os.File) {
	before, err := log.Stat()
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			text := readFile(t, log.Name())[before.Size():]
			t.Logf("end of the server's log:\n%s", text[max(0, len(text)-6000):])
		}
	})
}

func (s *target) setUp(t *testing.T, server *pgtest.Instance, build func(runtime string) []string) {
	s.install(t, server.Empty(t))
	s.launch(t, build)
}

// install creates the guard and the apps' tables in an empty database.
func (s *target) install(t *testing.T, db *pgtest.DB) {
	s.db, s.schema = db, "guard"
	config, err := pgxpool.ParseConfig(db.URL)
	require.NoError(t, err)
	// Pin these settings on the test's own connections, so that changing them for the app does not affect the test.
	config.ConnConfig.RuntimeParams[isolationSetting] = "read committed"
	config.ConnConfig.RuntimeParams["synchronous_commit"] = "local"
	config.ConnConfig.RuntimeParams[readOnlySetting] = "off"
	s.admin, err = pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(s.admin.Close)
	if s.pooled {
		s.schema = "payonce_guard"
		s.configure(t, isolationSetting, "repeatable read")
	}
	var script strings.Builder
	require.NoError(t, guardsql.Print(&script, guardsql.Options{Schema: s.schema}))
	_, err = s.admin.Exec(t.Context(), script.String())
	require.NoError(t, err)
	s.exec(t, "GRANT USAGE ON SCHEMA "+s.schema+" TO payonce_app")
	s.exec(t, readFile(t, "setup.sql"))
}

// launch starts the provider and the first instance.
func (s *target) launch(t *testing.T, build func(runtime string) []string) {
	s.log = createLog(t)
	s.psp = &provider{calls: map[string][]string{}}
	psp := httptest.NewServer(s.psp)
	t.Cleanup(psp.Close)
	s.env = append(s.env, "CLAIM_TIMEOUT=30", "SCHEMA="+s.schema, "PROVIDER="+psp.Listener.Addr().String())
	s.command = build(s.runtime)
	if s.isProxy() {
		upstream := &target{command: build("go"), env: append(s.env, "UPSTREAM=1", "DATABASE_URL="+s.db.AppURL), log: s.log}
		routes := filepath.Join(t.TempDir(), "routes.yaml")
		require.NoError(t, os.WriteFile(routes, []byte(proxyRoutes), 0o600))
		s.command = append(s.command, "--upstream", "http://"+upstream.start(t).Address, "--routes", routes, "--database-url", s.db.AppURL)
	} else {
		s.upstream = findUpstream(t, s.db.AppURL, s.pooled)
	}
	if s.hasTransactions() && !s.tutorial {
		s.env = append(s.env, "POOL_SIZE=12") // checkStallAndKill keeps many transactions open.
	}
	*s = *s.start(t)
}

// start starts another instance of the app on the same database, with its own relay. env adds environment variables.
func (s *target) start(t *testing.T, env ...string) *target {
	instance := *s
	instance.env = slices.Concat(s.env, env)
	if s.upstream != "" {
		var databaseURL string
		instance.relay, databaseURL = startRelay(t, s.db.AppURL, s.upstream)
		instance.env = append(instance.env, "DATABASE_URL="+databaseURL)
	}
	var err error
	instance.App, err = clientapps.Start(t.Context(), s.command, s.log, instance.env...)
	require.NoError(t, err)
	t.Cleanup(instance.Kill)
	return &instance
}

func (s *target) exec(t *testing.T, sql string, args ...any) {
	t.Helper()
	_, err := s.admin.Exec(t.Context(), strings.ReplaceAll(sql, "guard.", s.schema+"."), args...)
	require.NoError(t, err)
}

func (s *target) count(t *testing.T, from string, args ...any) (n int) {
	t.Helper()
	require.NoError(t, s.admin.QueryRow(t.Context(), "SELECT count(*) FROM "+strings.ReplaceAll(from, "guard.", s.schema+"."), args...).Scan(&n))
	return n
}

func (s *target) countOrders(t *testing.T, order string) int {
	return s.count(t, "orders WHERE order_id = $1", order)
}

func (s *target) countKeys(t *testing.T, key string) int {
	return s.count(t, "guard.idempotency_keys WHERE key = $1", key)
}

func (s *target) expireLease(t *testing.T, key string) {
	s.exec(t, "UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = $1", key)
	s.exec(t, "DELETE FROM guard.renewals WHERE key = $1", key)
}

// lock runs a statement in a transaction that stays open until unlock.
func (s *target) lock(t *testing.T, sql string, args ...any) (unlock func()) {
	tx, err := s.db.Conn(t).Begin(t.Context())
	require.NoError(t, err)
	_, err = tx.Exec(t.Context(), strings.ReplaceAll(sql, "guard.", s.schema+"."), args...)
	require.NoError(t, err)
	return func() { require.NoError(t, tx.Rollback(t.Context())) }
}

// pauseStep calls the send function, and returns once that request is blocked at the given step (see pause in
// setup.sql).
func (s *target) pauseStep(t *testing.T, step, order string, send func()) (resume func()) {
	resume = s.lock(t, "SELECT pg_advisory_xact_lock(hashtext($1))", step+" "+order)
	send()
	await(t, "the request reaches "+step, func() bool {
		return s.count(t, "pg_locks WHERE NOT granted AND objid::bigint = hashtext($1)::bigint & 4294967295", step+" "+order) > 0
	})
	return resume
}

// killAndResume kills the instance, and resumes the steps that pauseStep blocked. It waits until their transactions have
// ended, because PostgreSQL still commits what it has received: a claim could otherwise appear after expireLease.
func (s *target) killAndResume(t *testing.T, resumes []func()) {
	s.Kill()
	for _, resume := range resumes {
		resume()
	}
	s.awaitUnlocked(t)
}
