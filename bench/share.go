package main

import (
	"context"
	"errors"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
)

// skipKeySQL removes from a charge the statement that claims its key, and the one that stores its response. The first
// is replaced by the assignment of a transaction ID, which start_charge checks and its next write would make anyway.
const skipKeySQL = `DO $do$
DECLARE
    v_change record;
    v_source text;
BEGIN
    FOR v_change IN VALUES
        ('start_charge', 'INSERT INTO guard[.]idempotency_keys [^;]*;', 'FOUND := pg_current_xact_id() IS NOT NULL;'),
        ('finish_attempt', 'UPDATE guard[.]idempotency_keys [^;]*;', 'FOUND := true;')
    LOOP
        v_source := pg_get_functiondef(('payments.' || v_change.column1)::regproc);
        IF v_source !~ v_change.column2 THEN
            RAISE EXCEPTION '% has no statement like %', v_change.column1, v_change.column2;
        END IF;
        EXECUTE regexp_replace(v_source, v_change.column2, v_change.column3);
    END LOOP;
END $do$`

// twins are the databases of two equal payment APIs, one of which skips the key. The difference between their
// latencies is the guard's share of a charge.
type twins struct{ guarded, keyless *benchdb.DB }

func createTwins(ctx context.Context, s *suite.Suite) (t twins, err error) {
	if t.guarded, err = s.Postgres.Database(ctx, "bench_with_key"); err != nil {
		return t, err
	}
	if t.keyless, err = s.Postgres.Database(ctx, "bench_without_key"); err != nil {
		return t, err
	}
	return t, errors.Join(storeAPIKey(ctx, t.guarded), storeAPIKey(ctx, t.keyless), t.keyless.Exec(ctx, skipKeySQL))
}

// checkOperations verifies that both twins stored every charge whole, and that only one stored its key.
func (t twins) checkOperations(ctx context.Context, ops []*load.Op) error {
	guarded := countCalls(ops, nameOperation(wayShare, routeNewKey))
	keyless := countCalls(ops, nameOperation(wayShare, routeUnguarded))
	list := func(charges, keys int64) []rowCount {
		return []rowCount{
			{"completed keys", completedKeys, keys}, {"keys", "guard.idempotency_keys", keys},
			{"paid orders", "payments.orders WHERE status = 'paid'", charges}, {"webhooks", "payments.outbox", charges},
		}
	}
	return errors.Join(checkRows(ctx, t.guarded, list(guarded, guarded)), checkRows(ctx, t.keyless, list(keyless, 0)))
}
