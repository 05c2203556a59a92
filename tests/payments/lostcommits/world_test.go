//go:build slow

package lostcommits

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/process"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/relay"
	"github.com/payonce/payonce/internal/testkit/replication"
	"github.com/payonce/payonce/internal/testkit/servertest"
)

func TestMain(m *testing.M) { pgtest.Main(m) }

const apiKey = "sk_lost_commits"

var simulatorKeys = sync.OnceValues(pspsim.NewKeys)

// world is one server that keeps running while its database is replaced by an older copy.
type world struct {
	t         *testing.T
	db        *pgtest.DB
	target    atomic.Pointer[pgx.ConnConfig]
	pool      *pgxpool.Pool
	queries   atomic.Int64
	server    *httptest.Server
	simulator *pspsim.Simulator
	providers []psp.Provider
	served    *server.Server
	// environment configures the providers. onCall runs before each provider call.
	environment providers.Environment
	onCall      atomic.Pointer[func()]

	mu     sync.Mutex
	queued []func()
}

func newWorld(t *testing.T, db *pgtest.DB) *world {
	t.Helper()
	w := &world{t: t, db: db, server: httptest.NewUnstartedServer(nil)}
	require.NoError(t, apikeys.Store(t.Context(), db.Pool(t), apiKey, "shop", ""))
	config, err := pgxpool.ParseConfig(db.AppURL)
	require.NoError(t, err)
	config.ConnConfig.Tracer = w
	config.BeforeConnect = func(_ context.Context, conn *pgx.ConnConfig) error {
		if target := w.target.Load(); target != nil {
			conn.Port, conn.Database = target.Port, target.Database
		}
		return nil
	}
	w.pool, err = postgres.OpenConfig(t.Context(), config, append(guard.Statements(), payments.Statements()...)...)
	require.NoError(t, err)
	t.Cleanup(w.pool.Close)

	keys, err := simulatorKeys()
	require.NoError(t, err)
	address := "http://" + w.server.Listener.Addr().String()
	w.simulator = pspsim.New(pspsim.Options{Keys: keys, NotifyURL: address, Buyer: pspsim.BuyerWaits, Driver: w})
	handler := w.simulator.Handler()
	simulated := httptest.NewServer(http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		if onCall := w.onCall.Load(); onCall != nil {
			(*onCall)()
		}
		handler.ServeHTTP(response, request)
	}))
	t.Cleanup(simulated.Close)
	t.Cleanup(w.simulator.Close)
	w.environment = keys.Configure(simulated.URL, address)
	w.providers, err = providers.Configured(w.environment, nil)
	require.NoError(t, err)

	w.served = w.newServer()
	w.server.Config.Handler = http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) { w.served.API.ServeHTTP(response, request) })
	w.server.Start()
	t.Cleanup(w.server.Close)
	w.settle()
	return w
}

// newServer creates another server, as if it were a second process. Requests still go to w.served.
func (w *world) newServer() *server.Server {
	settings := server.DefaultConfig()
	served, err := server.New(w.t.Context(), w.pool, merchants.Set{"": {Providers: w.providers}}, settings, slog.New(slog.DiscardHandler))
	require.NoError(w.t, err)
	w.t.Cleanup(served.Service.Halt)
	served.Recovery.WithListLag(0) // The simulator's lists are current unless a test makes them lag.
	return served
}

// inBackground runs the given function until the test ends.
func (w *world) inBackground(work func(context.Context)) {
	var running sync.WaitGroup
	running.Go(func() { work(w.t.Context()) })
	w.t.Cleanup(running.Wait)
}

// ask returns the one value of a query as text. It connects anew, since the database may have crashed.
func (w *world) ask(query string) (value string) {
	w.t.Helper()
	conn, err := pgx.Connect(w.t.Context(), w.db.URL)
	require.NoError(w.t, err)
	defer func() { _ = conn.Close(w.t.Context()) }()
	require.NoError(w.t, conn.QueryRow(w.t.Context(), "SELECT coalesce((SELECT "+query+")::text, '')").Scan(&value), query)
	return value
}

func (w *world) countQueries() (sum int) {
	for operation, calls := range w.simulator.Requests() {
		if strings.HasSuffix(operation, "/query") {
			sum += calls
		}
	}
	return sum
}

func (w *world) TraceQueryStart(ctx context.Context, _ *pgx.Conn, query pgx.TraceQueryStartData) context.Context {
	if !strings.Contains(query.SQL, "authorize") { // the result of authorize is cached, so that call is not made on every request
		w.queries.Add(1)
	}
	return ctx
}

func (w *world) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func (w *world) Observe(_, _, _ string) {}

func (w *world) Schedule(_ time.Duration, run func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.queued = append(w.queued, run)
}

// Enqueue queues a provider webhook. As a real provider does, it resends the webhook until payonce acknowledges it.
func (w *world) Enqueue(webhook pspsim.Webhook) {
	w.Schedule(0, func() {
		if _, acknowledged := webhook.Deliver(w.t.Context(), w.server.Client()); !acknowledged {
			w.Enqueue(webhook)
		}
	})
}

func (w *world) deliverWebhooks() {
	w.mu.Lock()
	queued := w.queued
	w.queued = nil
	w.mu.Unlock()
	for _, run := range queued {
		run()
	}
}

// settle runs the reconciler and delivers the provider webhooks, without waiting for recovery's backoff. It does so
// three times, because each round can cause more work.
func (w *world) settle() {
	w.t.Helper()
	owner := w.db.Conn(w.t)
	for range 3 {
		_, err := owner.Exec(w.t.Context(), "UPDATE payments.order_lookups SET due_at = now() WHERE due_at > now();"+
			"UPDATE payments.recovery_lists SET due_at = now() WHERE due_at > now() AND error IS NOT NULL")
		require.NoError(w.t, err)
		_, err = w.served.Reconciler.Once(w.t.Context())
		require.NoError(w.t, err)
		w.deliverWebhooks()
	}
}

// switchTo moves the running server to another database.
func (w *world) switchTo(ownerURL string) {
	target, err := pgx.ParseConfig(ownerURL)
	require.NoError(w.t, err)
	w.db = &pgtest.DB{URL: ownerURL}
	w.target.Store(target)
	w.pool.Reset()
}

// A backup copies the database now, and returns a function that restores the copy, losing all later commits.
type backup func(w *world, primary *pgtest.Instance) (lose func())

func makeReplica(w *world, primary *pgtest.Instance) func() {
	start := copyServer(w.t, primary, true)
	return func() {
		primary.Kill()
		w.switchTo(strings.Replace(w.db.URL, primary.Address(), start(), 1))
	}
}

// copyServer copies all databases now. It returns a function that starts the copy and returns its address. If promote
// is true, the copy starts as a promoted replica. Otherwise it starts like a disk snapshot: with crash recovery, on
// the same timeline.
func copyServer(t *testing.T, primary *pgtest.Instance, promote bool) (start func() string) {
	dir := t.TempDir()
	require.NoError(t, os.Chmod(filepath.Dir(dir), 0o755))
	// The WAL receiver of a killed replica runs on until it next waits, and could copy commits that the test means to
	// lose. Closing its link to the primary prevents that.
	link, err := relay.Start(t.Context(), primary.Address())
	require.NoError(t, err)
	defer link.Close()
	replica, err := primary.Replicate(t.Context(), "replica", link.Address(), localpg.Options{
		DataDir: dir, Settings: map[string]string{"fsync": "off", "max_connections": "500"},
	})
	require.NoError(t, err)
	t.Cleanup(func() { _ = replica.Stop(context.WithoutCancel(t.Context())) })
	var data string
	require.NoError(t, (&pgtest.DB{URL: replica.URL()}).Conn(t).QueryRow(t.Context(), "SHOW data_directory").Scan(&data))
	replica.Kill()
	return func() string {
		if !promote {
			require.NoError(t, os.Remove(filepath.Join(data, "standby.signal")))
		}
		require.NoError(t, replica.Restart(t.Context()))
		if promote {
			require.NoError(t, replication.Promote(t.Context(), replica))
		}
		return replica.Address()
	}
}

func makeDump(w *world, primary *pgtest.Instance) func() {
	run := func(command ...string) {
		_, err := process.Run(w.t.Context(), "", command...)
		require.NoError(w.t, err)
	}
	file := filepath.Join(w.t.TempDir(), "payonce.dump")
	run("pg_dump", "--format=custom", "--file="+file, "--dbname="+w.db.URL)
	return func() {
		restored := primary.Empty(w.t)
		run("pg_restore", "--exit-on-error", "--dbname="+restored.URL, file)
		w.switchTo(restored.URL)
	}
}

// response has the fields of orders, charges and problems that the tests read.
type response struct {
	HTTPStatus          int `json:"-"`
	Status              any
	Code, Number, Retry string
	Refunded            int64
}

func (w *world) sendOnce(method, path, key, body string) response {
	w.t.Helper()
	return w.sendAs(apiKey, method, path, key, body)
}

func (w *world) sendAs(apiKey, method, path, key, body string) response {
	w.t.Helper()
	received := servertest.NewClient(w.served.API, apiKey).Send(w.t.Context(), method, path, key, body)
	got := response{HTTPStatus: received.Status}
	require.NoError(w.t, json.Unmarshal([]byte(received.Body), &got), received)
	return got
}

// send sends a request, and retries it with the same or a new key as each response advises.
func (w *world) send(method, path, key, body string) response {
	w.t.Helper()
	got := w.sendOnce(method, path, key, body)
	for tries := 0; tries < 30 && (got.Retry == "same_key" || got.Retry == "new_key" && tries < 2); tries++ {
		if got.Retry == "new_key" {
			key += "+"
		}
		got = w.sendOnce(method, path, key, body)
	}
	return got
}
