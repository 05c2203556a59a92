package doctor

import (
	"context"
	"fmt"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// snapshotAge is how many transactions old a snapshot may be. The alert PayonceSnapshotOld has the same limit.
const snapshotAge = 50_000

// checkSnapshot reports only a note, because a healthy installation has an old snapshot during a long backup. It is
// silent if the server's administrator has revoked the statistics views.
func checkSnapshot(ctx context.Context, p *target) ([]Finding, error) {
	var holder string
	var age int
	err := p.conn.QueryRow(ctx, metrics.OldestSnapshotSQL).Scan(&holder, &age)
	if err != nil && !postgres.IsDenied(err) {
		return nil, fmt.Errorf("find the oldest snapshot: %w", err)
	}
	if age <= snapshotAge {
		return nil, nil
	}
	return []Finding{SnapshotOld.newFinding("%s holds a snapshot that is %d transactions old", holder, age)}, nil
}
