package guard

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/postgres"
)

const (
	jobSQL   = `SELECT coalesce(active, false) FROM guard.purge_job()`
	purgeSQL = `CALL guard.purge()`
	limitSQL = `SELECT extract(epoch FROM current_setting('statement_timeout')::interval)::float8`
)

const (
	// purgeTimeout bounds one call. The purge commits each batch, so the next call continues its work.
	purgeTimeout = 30 * time.Second
	// purgeAgainAfter is the pause after a failure that a retry may cure.
	purgeAgainAfter = 5 * time.Second
)

// Purge deletes expired keys now and after each interval until ctx ends, unless pg_cron's job is active
// or the interval is 0. No response depends on it, so its errors are only logged.
func Purge(ctx context.Context, pool *pgxpool.Pool, interval time.Duration, log *slog.Logger) {
	for interval > 0 {
		wait := interval
		if err := purgeOnce(ctx, pool); err != nil && ctx.Err() == nil {
			if postgres.IsRetryable(err) {
				wait = min(interval, purgeAgainAfter)
			}
			log.ErrorContext(ctx, "could not delete expired keys, will retry", "after", wait, "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}

func purgeOnce(ctx context.Context, pool *pgxpool.Pool) error {
	var scheduled bool
	if err := pool.QueryRow(ctx, jobSQL).Scan(&scheduled); err != nil {
		return fmt.Errorf("look for pg_cron's purge job: %w", err)
	}
	if scheduled {
		return nil
	}
	// The purge procedure stops before the role's statement_timeout, even if expired keys remain. Read
	// that timeout, to know when to call it again.
	var limit float64
	if err := pool.QueryRow(ctx, limitSQL).Scan(&limit); err != nil {
		return fmt.Errorf("read statement_timeout: %w", err)
	}
	for {
		began := time.Now()
		_, err := pool.Exec(postgres.WithCallTimeout(ctx, purgeTimeout), purgeSQL)
		if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
			continue // Either many keys have expired, or the connection stopped responding.
		}
		if err != nil {
			return fmt.Errorf("delete expired keys: %w", err)
		}
		if limit == 0 || time.Since(began).Seconds() < limit/2 {
			return nil
		}
	}
}

// SchedulePurge lets pg_cron purge expired keys, where it is loaded.
func SchedulePurge(ctx context.Context, conn *pgx.Conn) error {
	var loaded bool
	const sql = "SELECT pg_catalog.current_setting('cron.database_name', true) = pg_catalog.current_database()"
	if err := conn.QueryRow(ctx, "SELECT coalesce(("+sql+"), false)").Scan(&loaded); err != nil {
		return fmt.Errorf("look for pg_cron: %w", err)
	}
	if !loaded {
		return nil
	}
	if _, err := conn.Exec(ctx, "CREATE EXTENSION IF NOT EXISTS pg_cron; SELECT guard.schedule_purge()"); err != nil {
		return fmt.Errorf("schedule the purge: %w", err)
	}
	return nil
}
