package httpserver_test

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/localpg/freeport"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

func TestALongMethodIsLoggedInPart(t *testing.T) {
	t.Parallel()
	var log strings.Builder
	long := strings.Repeat("A", 30_000)
	unused, err := pgxpool.New(t.Context(), "postgres://"+freeport.Closed()) // it connects at its first use
	require.NoError(t, err)
	t.Cleanup(unused.Close)
	count := metrics.New(unused, slog.New(slog.DiscardHandler))
	httpserver.Observed(slog.New(slog.NewJSONHandler(&log, nil)), count, http.NotFoundHandler()).
		ServeHTTP(httptest.NewRecorder(), httptest.NewRequestWithContext(t.Context(), long, "/"+long, nil))
	require.Contains(t, log.String(), `AAA… (30000 bytes)"`)
	require.Less(t, log.Len(), 2000)
}
