package doctor

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

func checkRecovery(ctx context.Context, p *target) ([]Finding, error) {
	var since, detectedAt *time.Time
	var waiting int64
	err := p.conn.QueryRow(ctx, `SELECT min(since), min(detected_at), coalesce(min(waiting), 0) FROM payments.recovery_status() WHERE ended_at IS NULL`).
		Scan(&since, &detectedAt, &waiting)
	if err != nil {
		return nil, fmt.Errorf("look for a recovery window: %w", err)
	}
	if since == nil {
		return nil, nil
	}
	return []Finding{RecoveryOpen.newFinding("commits between %s and %s may be lost; orders waiting for a look-up: %d", formatTime(since), formatTime(detectedAt), waiting)}, nil
}

func checkOutstandingRecovery(ctx context.Context, p *target) ([]Finding, error) {
	rows, _ := p.conn.Query(ctx, `SELECT merchant, provider, orders, error FROM payments.list_outstanding() WHERE error IS NOT NULL`)
	found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (Finding, error) {
		var merchant, provider, failure string
		var orders int64
		err := row.Scan(&merchant, &provider, &orders, &failure)
		whose, what := fmt.Sprintf("merchant %q", merchant), "the event list"
		if merchant == "" {
			whose = "the shared account"
		}
		if orders > 0 {
			what = fmt.Sprintf("the look-up of %d orders", orders)
		}
		return RecoveryOutstanding.newFinding("%s of %s fails at %s: %q", what, whose, provider, failure), err
	})
	if err != nil {
		return nil, fmt.Errorf("list the outstanding recovery work: %w", err)
	}
	return found, nil
}

// checkContinuity reports a database in which payonce cannot tell a clean restart from a crash or a restored snapshot.
// Normally payonce tells them apart by the unlogged table guard.continuity, which keeps its row after a clean restart
// but is empty after a crash. On Aurora, or if the table is logged, a crash does not empty it. Every restart then
// counts as a possible loss of commits.
//
// The query repeats the condition in guard.detect_loss. It reads only the catalog, because this role may be unable to
// read the table.
func checkContinuity(ctx context.Context, p *target) ([]Finding, error) {
	var survives bool
	err := p.conn.QueryRow(ctx, `
		SELECT EXISTS (SELECT FROM pg_catalog.pg_class AS c JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
		                WHERE n.nspname = 'guard' AND c.relname = 'continuity'
		                  AND (c.relpersistence <> 'u' OR `+platformSQL+` = 'Aurora'))`).Scan(&survives)
	if err != nil {
		return nil, fmt.Errorf("read how guard.continuity is stored: %w", err)
	}
	if !survives {
		return nil, nil
	}
	return []Finding{ContinuitySurvives.newFinding("this storage keeps guard.continuity in a crash or a snapshot")}, nil
}
