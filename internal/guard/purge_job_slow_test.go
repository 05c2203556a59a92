//go:build slow

package guard_test

import (
	"context"
	"log/slog"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

func TestPurgeLeavesOnlyASucceedingJobAlone(t *testing.T) {
	t.Parallel()
	config, err := pgxpool.ParseConfig(pgtest.Server(t).URL())
	require.NoError(t, err)
	owner, err := pgx.ConnectConfig(t.Context(), config.ConnConfig)
	require.NoError(t, err)
	t.Cleanup(func() { _ = owner.Close(context.WithoutCancel(t.Context())) })
	require.NoError(t, migrations.Apply(t.Context(), owner))
	run(t, owner, `CREATE EXTENSION pg_cron; SELECT guard.schedule_purge('0 0 30 2 *')`) // that day never comes
	var calls atomic.Int64
	config.PrepareConn = func(context.Context, *pgx.Conn) (bool, error) { calls.Add(1); return true, nil }
	pool, err := pgxpool.NewWithConfig(t.Context(), config)
	require.NoError(t, err)
	t.Cleanup(pool.Close)

	for lastRun, wantLeft := range map[string]int{
		"'running', NULL::timestamptz": 0, "'failed', now()": 0, "'succeeded', now() - interval '26 hours'": 0,
		"'succeeded', now() - interval '24 hours'": 1,
	} {
		run(t, owner, `
			DELETE FROM cron.job_run_details;
			INSERT INTO cron.job_run_details (jobid, status, end_time) SELECT jobid, `+lastRun+` FROM cron.job;
			DELETE FROM guard.idempotency_keys;
			SELECT guard.complete('m', 'old', fence, 200, NULL, NULL) FROM guard.claim('m', 'old', 'POST /', sha256(''));
			UPDATE guard.idempotency_keys SET expires_at = now() - interval '5 days'`)
		ctx, cancel := context.WithCancel(t.Context())
		done, before := make(chan struct{}), calls.Load()
		go func() {
			defer close(done)
			guard.Purge(ctx, pool, time.Millisecond, slog.New(slog.DiscardHandler))
		}()
		// A round makes at most three calls.
		require.Eventually(t, func() bool { return calls.Load() > before+3 }, time.Minute, time.Millisecond)
		cancel()
		<-done
		var left int
		require.NoError(t, owner.QueryRow(t.Context(), `SELECT count(*) FROM guard.idempotency_keys`).Scan(&left))
		require.Equal(t, wantLeft, left, lastRun)
	}
}
