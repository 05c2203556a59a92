//go:build slow

package guard_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/replication"
)

func TestUnreadyWithoutTheSynchronousStandby(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.Durable(), pgtest.WithSetting("shared_preload_libraries", ""))
	db := server.New(t)
	pool, err := postgres.Open(t.Context(), db.AppURL)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	probe := func() error {
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
		defer cancel()
		return guard.Ready(ctx, pool)
	}
	require.NoError(t, guard.Ready(t.Context(), pool))

	db.LoseStandby(t)
	// Stop waiting for the standby, so that the database can be dropped.
	t.Cleanup(func() { _ = replication.Await(context.Background(), server, "") })
	require.Eventually(t, func() bool {
		err := probe()
		return postgres.IsRetryable(err) && strings.Contains(err.Error(), "synchronous standby")
	}, time.Minute, 10*time.Millisecond)

	require.NoError(t, replication.Await(t.Context(), server, ""))
	require.Eventually(t, func() bool { return probe() == nil }, time.Minute, 10*time.Millisecond)
}
