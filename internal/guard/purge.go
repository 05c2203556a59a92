package guard

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
)

const (
	jobSQL   = `SELECT coalesce(active, false) FROM guard.purge_job()`
	purgeSQL = `CALL guard.purge()`
	limitSQL = `SELECT extract(epoch FROM current_setting('statement_timeout')::interval)::float8`
)

// Purge runs guard.purge now and then again after each interval, until ctx
// ends; not while pg_cron's job is active. No answer depends on it, so its
// errors are only logged.
func Purge(ctx context.Context, pool *pgxpool.Pool, interval time.Duration, log *slog.Logger) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		if err := purgeOnce(ctx, pool); err != nil && ctx.Err() == nil {
			log.ErrorContext(ctx, "could not delete expired keys, will retry", "after", interval, "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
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
	// A purge ends before the role's statement_timeout, with keys left: go on.
	var limit float64
	if err := pool.QueryRow(ctx, limitSQL).Scan(&limit); err != nil {
		return fmt.Errorf("read statement_timeout: %w", err)
	}
	for {
		began := time.Now()
		if _, err := pool.Exec(ctx, purgeSQL); err != nil {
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
