package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/internal/database/citus"
)

// warmUpCalls is six because PostgreSQL caches a statement's plan only after five executions (plan_cache_mode = auto).
const warmUpCalls = 6

// WarmUp returns a hook that runs the given call several times on each new connection, and then rolls back. PostgreSQL
// compiles a function and plans its statements separately in each session. Without a warm-up, a session's first call
// therefore takes ten times as long.
//
// Set the hook as AfterConnect in the configuration for OpenConfig. If the warm-up gets a temporary error, for example
// from a read-only standby, the connection is kept. Real calls will report that error if it persists. Any other error
// fails the connection.
func WarmUp(call func(context.Context, pgx.Tx) error) func(context.Context, *pgx.Conn) error {
	return func(ctx context.Context, conn *pgx.Conn) error {
		// Skip the warm-up on Citus, for two reasons. Inside a transaction, Citus does not forward a function call to
		// a worker as it does for real calls. And a worker that is down must not block new connections.
		if distributed, _ := citus.IsDistributed(ctx, conn); distributed {
			return nil
		}
		tx, err := conn.Begin(ctx)
		if err != nil {
			return fmt.Errorf("begin the warm-up: %w", err)
		}
		for range warmUpCalls {
			if err = call(ctx, tx); err != nil {
				break
			}
		}
		var reported *pgconn.PgError
		if err != nil && (!errors.As(err, &reported) || !IsRetryable(err) || isStaleCatalog(reported)) {
			return fmt.Errorf("warm up a connection: %w", err)
		}
		if err := tx.Rollback(ctx); err != nil {
			return fmt.Errorf("roll back the warm-up: %w", err)
		}
		return nil
	}
}
