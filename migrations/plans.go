package migrations

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// longestCall limits the wait for running transactions. A payonce call that was blocked by the upgrade ends within
	// milliseconds, so a longer transaction belongs to another program.
	longestCall = 3 * time.Second
	callPoll    = 10 * time.Millisecond

	// listTransactions returns the transactions of this database's other sessions that are among $1, or all if $1 is null.
	listTransactions = `SELECT coalesce(pg_catalog.array_agg(l.virtualxid), '{}')
  FROM pg_catalog.pg_locks AS l JOIN pg_catalog.pg_stat_activity AS a ON a.pid = l.pid
 WHERE l.locktype = 'virtualxid' AND l.granted AND l.pid <> pg_catalog.pg_backend_pid() AND a.datname = pg_catalog.current_database()
   AND a.usesysid IS NOT NULL AND ($1::text[] IS NULL OR l.virtualxid = ANY ($1))`

	// Any write to a schema's catalog row makes all sessions analyze their prepared statements again. This GRANT makes
	// such a write without changing any privilege.
	touchSchema = "GRANT USAGE ON SCHEMA payments TO payonce_app"
)

// discardPlans makes running servers prepare their statements again. A statement that was being analyzed when it had to wait for
// the upgrade misses the upgrade's own invalidation. If it names a function that was replaced, it would fail for the life of its connection.
func discardPlans(ctx context.Context, conn *pgx.Conn) error {
	var running []string
	for began := time.Now(); time.Since(began) < longestCall; {
		if err := conn.QueryRow(ctx, listTransactions, running).Scan(&running); err != nil {
			return fmt.Errorf("wait for the calls that met the upgrade: %w", err)
		}
		if len(running) == 0 {
			break
		}
		if err := pause(ctx, callPoll); err != nil {
			return err
		}
	}
	err := insist(ctx, func() error {
		return pgx.BeginTxFunc(ctx, conn, upgradeOptions, func(tx pgx.Tx) error {
			_, err := tx.Exec(ctx, begin+touchSchema)
			return err
		})
	})
	if err != nil {
		return fmt.Errorf("discard the plans of running servers: %w", err)
	}
	return nil
}
