package guard

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
)

// readySQL calls a guard function, because plain SQL may work where PL/pgSQL does not. On Citus it reads no shard,
// so that one worker that is down does not take every server out of service.
const readySQL = `
SELECT guard.is_distributed() OR guard.is_held(p_scope => 'readyz', p_key => 'readyz'),
       pg_catalog.current_setting('transaction_read_only') = 'on',
       pg_catalog.current_setting('synchronous_standby_names') <> ''`

var errReadOnly = errors.New("the database is read-only: it is a standby, or default_transaction_read_only is on")

// Ready returns an error unless a claim could be committed. ctx must have a deadline, because a commit waits for
// a synchronous standby without limit.
func Ready(ctx context.Context, db DB) error {
	var readOnly, hasStandby bool
	switch err := db.QueryRow(ctx, readySQL).Scan(nil, &readOnly, &hasStandby); {
	case err != nil:
		return fmt.Errorf("call the guard: %w", err)
	case readOnly:
		return errReadOnly
	case !hasStandby:
		return nil
	}
	// The server's role may not see the state of a standby, and a frozen one still looks connected. So the probe commits
	// an empty WAL record, which changes no table.
	err := db.QueryRow(ctx, `SELECT pg_catalog.pg_logical_emit_message(true, 'payonce', '')`).Scan(nil)
	if refused, ok := errors.AsType[*pgconn.PgError](err); err == nil || ok && refused.Code == "42501" {
		return nil // without permission for that function, the standby cannot be tested
	}
	return fmt.Errorf("commit to the synchronous standby: %w", err)
}
