// Package servertest builds a payment server for a test, with the constructor and the pool that payonce serve uses.
package servertest

import (
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// New returns a server and its connection pool. All merchants share the given providers. No background work runs.
func New(t testing.TB, url string, providers []psp.Provider, config server.Config, log *slog.Logger) (*server.Server, *pgxpool.Pool) {
	t.Helper()
	pool, err := server.OpenPool(t.Context(), url, config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	return NewOn(t, pool, providers, config, log), pool
}

// NewOn is New for a pool that server.OpenPool has opened.
func NewOn(t testing.TB, pool *pgxpool.Pool, providers []psp.Provider, config server.Config, log *slog.Logger) *server.Server {
	t.Helper()
	config.AllowUnlisted = pgtest.OnCitus()
	served, err := server.New(t.Context(), pool, merchants.Set{"": {Providers: providers}}, config, log)
	require.NoError(t, err)
	served.Recovery.WithListLag(0) // The simulator's lists are current unless a test makes them lag.
	// On a busy Citus cluster, a look-up can exceed the default limit. The lostcommits suite tests that limit.
	served.Recovery.WithLookupTime(20 * time.Second)
	return served
}

// AddMetrics returns a handler that also serves the server's /metrics, so that a test needs only one address.
func AddMetrics(handler http.Handler, served *server.Server) http.Handler {
	probes := served.API.Probes()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/metrics" {
			probes.ServeHTTP(w, r)
		} else {
			handler.ServeHTTP(w, r)
		}
	})
}
