//go:build slow

package postgres_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/replication"
)

func behindPgBouncer(t *testing.T) func(*pgx.ConnConfig) {
	t.Helper()
	return func(config *pgx.ConnConfig) {
		config.DefaultQueryExecMode = pgx.QueryExecModeExec
		pgtest.PgBouncer(t, config, "")
	}
}

func TestBatchWithoutItsStandbyIsLostForAll(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.Durable(), pgtest.WithSetting("shared_preload_libraries", ""))
	db := server.New(t)
	rigs := map[string]*batchRig{"direct": newBatchRig(t, db), "pooled": newBatchRig(t, db, behindPgBouncer(t))}
	db.LoseStandby(t)
	t.Cleanup(func() { _ = replication.Await(context.Background(), server, "") })
	for name, r := range rigs {
		for range 2 { // the second batch only reads what the first wrote
			results, wait := r.startClaims(name+"-a", name+"-b")
			require.Eventually(t, func() bool {
				return r.count("SELECT count(pg_cancel_backend(pid)) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") > 0
			}, time.Minute, 5*time.Millisecond, name)
			wait()
			r.requireLost(results)
		}
		require.EqualValues(t, 2, r.Stats().Lost, name)
	}
}

func TestBatchBehindPgBouncer(t *testing.T) {
	t.Parallel()
	r := newBatchRig(t, pgtest.New(t), behindPgBouncer(t))
	require.Equal(t, []claimResult{claimed, claimed, conflict}, r.claim("a", "b", "a"))
	require.Equal(t, 1, r.count(countCommits))
	results := r.claim("c", "d\x00")
	require.Equal(t, claimed, results[0])
	require.Error(t, results[1].err)
}
