package doctor

import (
	"context"
	"fmt"
	"time"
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
