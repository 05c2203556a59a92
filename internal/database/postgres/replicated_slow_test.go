//go:build slow

package postgres_test

import (
	"context"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/replication"
)

// FF-33: if a commit's wait for the standby is cancelled, PostgreSQL reports success with only a warning. Every way of
// committing must turn that warning into a retryable error. That error must leave open whether the commit took effect.
func TestCommitThatTheStandbyMayLackIsAnError(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.Durable(), pgtest.WithSetting("shared_preload_libraries", ""))
	db := server.New(t)
	config, err := pgxpool.ParseConfig(db.URL)
	require.NoError(t, err)
	pooled := config.Copy()
	pooled.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
	pgtest.PgBouncer(t, pooled.ConnConfig, "")
	open := func(config *pgxpool.Config) *pgxpool.Pool {
		pool, err := postgres.OpenConfig(t.Context(), config, guard.Statements()...)
		require.NoError(t, err)
		t.Cleanup(pool.Close)
		return pool
	}
	direct, behind := open(config), open(pooled)
	single, err := postgres.Connect(t.Context(), db.URL)
	require.NoError(t, err)
	t.Cleanup(func() { _ = single.Close(context.WithoutCancel(t.Context())) })
	owner := db.Conn(t)
	exec := func(sql string) {
		_, err := owner.Exec(t.Context(), sql)
		require.NoError(t, err)
	}
	exec("CREATE TABLE public.kept (n int)")
	db.LoseStandby(t)
	// Stop waiting for the standby, so that the database can be dropped.
	t.Cleanup(func() { _ = replication.Await(context.Background(), server, "") })

	const insert = "INSERT INTO public.kept VALUES (1)"
	claim := func(db guard.DB, key string) error {
		_, err := guard.Claim(t.Context(), db, request(key), time.Minute, time.Hour)
		return err
	}
	for name, commit := range map[string]func() error{
		"a call":                  func() error { return claim(direct, "call") },
		"a bounded call":          func() error { return claim(postgres.NewBounded(direct, time.Minute), "bounded") },
		"a call behind PgBouncer": func() error { return claim(behind, "pooled") },
		"a statement": func() error {
			_, err := single.Exec(t.Context(), insert)
			return err
		},
		"COMMIT": func() error {
			return pgx.BeginFunc(t.Context(), direct, func(tx pgx.Tx) error { return claim(tx, "transaction") })
		},
		"a batch": func() error {
			var batch pgx.Batch
			batch.Queue("SELECT 1")
			batch.Queue(insert)
			return direct.SendBatch(t.Context(), &batch).Close()
		},
		"a pipeline": func() error {
			pipeline := single.PgConn().StartPipeline(t.Context())
			pipeline.SendQueryParams(insert, nil, nil, nil, nil)
			if err := pipeline.Sync(); err != nil {
				return err
			}
			for {
				result, err := pipeline.GetResults()
				if err != nil {
					_ = pipeline.Close()
					return err
				}
				if reader, ok := result.(*pgconn.ResultReader); ok {
					if _, err := reader.Close(); err != nil {
						_ = pipeline.Close()
						return err
					}
				}
				if _, ok := result.(*pgconn.PipelineSync); ok {
					return pipeline.Close()
				}
			}
		},
	} {
		answer := make(chan error, 1)
		go func() { answer <- commit() }()
		var err error
		for waiting := true; waiting; {
			select {
			case err = <-answer:
				waiting = false
			case <-time.After(10 * time.Millisecond):
				exec("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
			}
		}
		require.Error(t, err, name)
		require.True(t, postgres.IsRetryable(err), "%s: %v", name, err)
		require.False(t, postgres.IsUnsent(err), name)
	}
}
