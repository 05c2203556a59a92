package guardmodel

import (
	"context"
	"testing"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"
)

// Autovacuum locks a table in this way while it truncates it.
func TestAStepOutlastsTheLockOfAnotherBackend(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	p := newPaused(t, newTarget(t))
	other, err := pgx.ConnectConfig(ctx, p.steps.observer.Config())
	require.NoError(t, err)
	defer func() { _ = other.Close(context.WithoutCancel(ctx)) }()
	_, err = other.Exec(ctx, "BEGIN; LOCK TABLE guard.idempotency_keys")
	require.NoError(t, err)
	released := make(chan error, 1)
	go func() {
		_, err := other.Exec(ctx, `DO $$ BEGIN
			WHILE NOT EXISTS (SELECT FROM pg_locks WHERE NOT granted AND pg_backend_pid() = ANY (pg_blocking_pids(pid))) LOOP
				PERFORM pg_sleep(0.01);
			END LOOP;
			PERFORM pg_sleep(0.2);
		END $$; COMMIT`)
		released <- err
	}()

	err = p.steps.start(ctx, 0, func(ctx context.Context, conn *pgx.Conn) (answer, error) {
		return perform(ctx, conn, call{do: purge})
	})
	waits := p.steps.waits(0)
	require.NoError(t, <-released)
	require.NoError(t, err)
	require.False(t, waits)
	require.NoError(t, p.steps.sessions[0].last.err)
}
