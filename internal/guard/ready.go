package guard

import (
	"context"
	"errors"
	"fmt"

	"github.com/payonce/payonce/internal/database/postgres"
)

// readySQL calls a guard function, because a broken installation may run plain SQL but not PL/pgSQL. On Citus the
// query skips is_held, which reads from one worker. Otherwise an outage of that one worker would make every payonce
// server report that it is not ready.
const readySQL = `
SELECT guard.is_distributed() OR guard.is_held(p_scope => 'readyz', p_key => 'readyz'),
       pg_catalog.current_setting('transaction_read_only') = 'on',
       pg_catalog.current_setting('synchronous_standby_names') <> ''`

var errReadOnly = errors.New("the database is read-only: it is a standby, or default_transaction_read_only is on")

// Ready checks that the database could commit a claim. ctx must have a deadline, because PostgreSQL waits forever for
// a synchronous standby that does not respond.
func Ready(ctx context.Context, db DB) error {
	var readOnly, hasStandby bool
	switch err := db.QueryRow(ctx, readySQL).Scan(nil, &readOnly, &hasStandby); {
	case err != nil:
		return fmt.Errorf("call the guard: %w", err)
	case readOnly:
		// This error makes a pool look for a host that takes writes. An unready server gets no request that could cause
		// it, and behind PgBouncer it may never see the host announce that it is read-only.
		_ = db.QueryRow(ctx, `DO 'BEGIN RAISE read_only_sql_transaction; END'`).Scan()
		return errReadOnly
	case !hasStandby:
		return nil
	}
	// Test the standby by committing an empty WAL message, which changes no table. Reading pg_stat_replication would
	// not do: our role may be unable to see it, and a frozen standby still looks connected.
	err := db.QueryRow(ctx, `SELECT pg_catalog.pg_logical_emit_message(true, 'payonce', '')`).Scan(nil)
	if err == nil || postgres.IsDenied(err) {
		return nil // without permission for that function, the standby cannot be tested
	}
	return fmt.Errorf("commit to the synchronous standby: %w", err)
}
