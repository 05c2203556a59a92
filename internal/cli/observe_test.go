package cli

import (
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// The server sends its traces to the collector that the environment names, and
// flushes the last ones when it stops.
func TestServeIsTraced(t *testing.T) {
	var mu sync.Mutex
	var received strings.Builder
	collector := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		mu.Lock()
		defer mu.Unlock()
		received.Write(body)
	}))
	defer collector.Close()
	t.Setenv("OTEL_EXPORTER_OTLP_ENDPOINT", collector.URL)
	log := slog.New(slog.DiscardHandler)
	s := parseServerFlags(t, "--database-url", pgtest.New(t).URL, "--number-prefix", "none")
	stopTracing, err := s.startTracing(t.Context(), log)
	require.NoError(t, err)
	keys := psptest.Keys(t)
	_, sim := psptest.Simulate(t, pspsim.Options{Quiet: true})
	all, err := providers.Configured(keys.Configure(sim.URL, "http://"+freeport.Closed()), s.config.Tracing.Client())
	require.NoError(t, err)

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	ready, ended := make(chan string, 1), make(chan error, 1)
	go func() {
		ended <- s.serve(ctx, sharedOnly(all), log, func(databaseURL, address string) error {
			ready <- address
			return withConnection(ctx, databaseURL, func(conn *pgx.Conn) error {
				return apikeys.Store(ctx, conn, "sk_test", "shop", "")
			})
		})
	}()
	var address string
	select {
	case address = <-ready:
	case err := <-ended:
		require.NoError(t, err)
	}
	require.Equal(t, `{"status":"ok"}`, get(t.Context(), "http://"+address+"/healthz"))
	got := apiclient.Client{URL: "http://" + address, APIKey: "sk_test"}.Post(ctx, "/v1/charges", "pay-1",
		`{"order_id":"order-1","provider":"alipay","amount":1000,"currency":"CNY","subject":"Tea"}`)
	require.Equal(t, http.StatusCreated, got.Status, got)
	stop()
	require.NoError(t, <-ended)
	stopTracing()

	mu.Lock()
	defer mu.Unlock()
	for _, name := range []string{
		"POST /v1/charges", "payments.start_charge", "alipay charge", "\x04POST", "payments.finish_attempt",
	} {
		require.Contains(t, received.String(), name)
	}
	for _, path := range []string{"/healthz", "sk_test", "pay-1", "Tea"} {
		require.NotContains(t, received.String(), path)
	}
}

// After a failover, the database's host name may briefly resolve to a read-only standby. The pool must not keep those
// connections, so that writes work again as soon as the name resolves to the primary.
func TestServersKeepNoConnectionThatTakesNoWrites(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	pool, err := new(proxySettings).openPool(t.Context(), db.AppURL)
	require.NoError(t, err)
	defer pool.Close()
	claim := func(key string) error {
		_, err := guard.Claim(t.Context(), pool, guard.Request{Scope: "shop", Key: key, Path: "POST /", Hash: make([]byte, 32)},
			time.Minute, time.Hour)
		return err
	}
	require.NoError(t, claim("before"))

	admin := db.Conn(t)
	run := func(sql string) {
		_, err := admin.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	name := pgx.Identifier{admin.Config().Database}.Sanitize()
	run("ALTER DATABASE " + name + " SET default_transaction_read_only = on")
	run(`SELECT pg_catalog.pg_terminate_backend(pid, 5000) FROM pg_catalog.pg_stat_activity
	  WHERE datname = pg_catalog.current_database() AND pid <> pg_catalog.pg_backend_pid()`)
	require.Error(t, claim("while it is a standby"))
	require.Error(t, pool.Ping(t.Context()), "it does not look ready")
	run("SET default_transaction_read_only = off; ALTER DATABASE " + name + " RESET default_transaction_read_only")
	require.NoError(t, claim("after"))
}

// docs/reference/metrics.md shows a shell command that hashes an idempotency key. Its output must equal the hash that
// the server logs for that key.
func TestLogIsFoundByKeyHash(t *testing.T) {
	t.Parallel()
	manual, err := os.ReadFile("../../docs/reference/metrics.md")
	require.NoError(t, err)
	const line = "printf %s my-first-payment | sha256sum | cut -c 1-12"
	require.Contains(t, string(manual), "\n"+line+"\n")
	made, err := exec.CommandContext(t.Context(), "sh", "-c", line).Output()
	require.NoError(t, err)
	require.Equal(t, httpserver.ShortHash("my-first-payment"), strings.TrimSpace(string(made)))
}
