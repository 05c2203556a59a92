package guard_test

import (
	"context"
	"log/slog"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// FF-35: a lease extension that is in flight when the key is abandoned must not
// block the retry.
func TestNoExtensionAfterTheEnd(t *testing.T) {
	t.Parallel()
	slow := pgtest.Overtake("guard.extend", "guard.abandon")
	pool := slow.Pool(t, pgtest.New(t))
	request := guard.Request{Scope: "s", Key: "k", Path: "POST /p", Hash: sum("body")}
	claimed, err := guard.Claim(t.Context(), pool, request, time.Minute, time.Hour)
	require.NoError(t, err)
	holder := guard.Holder{Scope: "s", Key: "k", Fence: claimed.Fence}
	lease := guard.KeepLease(t.Context(), pool, holder, 3*time.Second, slog.New(slog.DiscardHandler))
	require.False(t, lease.Ended())
	<-slow.Waiting
	require.NoError(t, lease.End(t.Context(), func(ctx context.Context) error {
		held, err := guard.Abandon(ctx, pool, holder)
		require.True(t, held)
		return err
	}))
	require.True(t, lease.Ended())
	retried, err := guard.Claim(t.Context(), pool, request, time.Minute, time.Hour)
	require.NoError(t, err)
	require.Equal(t, guard.Result{Outcome: guard.Claimed, Fence: claimed.Fence + 1, Recovered: true}, retried)
}
