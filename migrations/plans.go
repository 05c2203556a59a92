package migrations

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

const (
	// longestCall is how long discardPlans waits for running transactions. A payonce call that the upgrade had blocked
	// ends within milliseconds, so a transaction that takes longer belongs to another program.
	longestCall = 3 * time.Second
	callPoll    = 10 * time.Millisecond

	// listTransactions returns the IDs of the transactions that other sessions are running in this database. If $1 is
	// not null, it returns only the IDs that are also in $1.
	listTransactions = `SELECT coalesce(pg_catalog.array_agg(l.virtualxid), '{}')
  FROM pg_catalog.pg_locks AS l JOIN pg_catalog.pg_stat_activity AS a ON a.pid = l.pid
 WHERE l.locktype = 'virtualxid' AND l.granted AND l.pid <> pg_catalog.pg_backend_pid() AND a.datname = pg_catalog.current_database()
   AND a.usesysid IS NOT NULL AND ($1::text[] IS NULL OR l.virtualxid = ANY ($1))`

	// Any write to a schema's catalog row makes all sessions analyze their prepared statements again. This REVOKE makes
	// such a write without changing any privilege.
	touchSchema = "REVOKE CREATE ON SCHEMA payments FROM payonce_app"
)

// discardPlans makes PostgreSQL analyze the prepared statements of running servers again. An upgrade normally triggers
// this by itself. But if the upgrade's locks block a statement in the middle of its analysis, that statement can keep
// referring to a function that the upgrade replaces. It would then fail until its connection closes.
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
