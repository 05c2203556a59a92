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
	// An active job may still never run, for example after pg_cron's scheduler was terminated.
	jobSQL = `
SELECT coalesce(active AND last_status = 'succeeded' AND last_run_at > pg_catalog.now() - interval '25 hours', false)
  FROM guard.purge_job()`
	purgeSQL = `CALL guard.purge()`
	limitSQL = `SELECT extract(epoch FROM current_setting('statement_timeout')::interval)::float8`
)

const (
	// purgeTimeout bounds one call. The purge commits each batch, so the next call continues its work.
	purgeTimeout = 30 * time.Second
	// purgeAgainAfter is how soon a purge is retried after a temporary error.
	purgeAgainAfter = 5 * time.Second
)

// Purge deletes expired keys immediately and then once per interval, until ctx ends. It skips a round while pg_cron's
// purge job is active and its last run, within 25 hours, succeeded. It does nothing if interval is 0. Errors are only
// logged, because requests are answered correctly even if expired keys remain.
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
	// The purge procedure stops before the role's statement_timeout, even if expired keys remain. A call that took at
	// least half of that timeout may have stopped for this reason, so the loop below repeats it.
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

// SchedulePurge creates the pg_cron job that purges expired keys. It does nothing unless pg_cron is loaded and
// configured for this database.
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
