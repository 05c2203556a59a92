package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/internal/database/citus"
)

// warmUpCalls exceeds the five executions after which PostgreSQL may cache a statement's plan (plan_cache_mode = auto).
const warmUpCalls = 6

// WarmUp warms up a new connection with a call that it rolls back.
// PostgreSQL compiles a function and plans its statements in
// each session anew, which makes a session's first call take ten times as long.
//
// Set it as AfterConnect of a configuration for OpenConfig. A temporary failure, such as on a standby,
// is left for the first real call to report. A permanent one fails the connection.
func WarmUp(call func(context.Context, pgx.Tx) error) func(context.Context, *pgx.Conn) error {
	return func(ctx context.Context, conn *pgx.Conn) error {
		// Skip the warm-up on Citus. It does not delegate calls inside a transaction, and one worker's failure must not
		// block new connections.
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
