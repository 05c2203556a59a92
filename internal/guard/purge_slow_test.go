//go:build slow

package guard_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// Fault pattern FF-54: with many expired keys, the SQL procedure guard.purge stops early to stay within the role's
// statement_timeout. The Go function Purge must then call it again immediately, and not wait for the next interval.
func TestPurgeGoesOnAfterStatementTimeout(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner := db.Conn(t)
	run(t, owner, `
		CREATE FUNCTION public.rest() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN PERFORM pg_sleep(0.3); RETURN NULL; END';
		CREATE TRIGGER rest AFTER DELETE ON guard.idempotency_keys FOR EACH STATEMENT EXECUTE FUNCTION public.rest();
		INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, response_status, response_headers,
		    response_body, locked_at, lease_until, completed_at, created_at, expires_at)
		SELECT 's', n::text, 'POST /p', sha256('a'), 1, 200, '{}', '', now(), now(), now(), now(), now() - n * interval '1 second'
		  FROM generate_series(1, 400) AS n`)
	config, err := pgxpool.ParseConfig(db.AppURL)
	require.NoError(t, err)
	config.ConnConfig.RuntimeParams["statement_timeout"] = "5s"
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan struct{})
	go func() {
		defer close(done)
		guard.Purge(ctx, pool, time.Hour, slog.New(slog.DiscardHandler))
	}()
	require.Eventually(t, func() bool {
		var left bool
		return owner.QueryRow(t.Context(), `SELECT EXISTS (SELECT FROM guard.idempotency_keys)`).Scan(&left) == nil && !left
	}, time.Minute, 20*time.Millisecond)
	cancel()
	<-done
}
