package doctor

import (
	"context"
	"fmt"
	"time"
)

// checkExtraPayments is apart from checkBacklog, because the functions of the previous release lack its count.
func checkExtraPayments(ctx context.Context, p *target) ([]Finding, error) {
	var canCount bool
	var count int64
	var oldest *time.Time
	const existsSQL = `SELECT pg_catalog.to_regprocedure('payments.count_late_extra_payments()') IS NOT NULL`
	err := p.conn.QueryRow(ctx, existsSQL).Scan(&canCount)
	if err == nil && canCount {
		err = p.conn.QueryRow(ctx, `SELECT * FROM payments.count_late_extra_payments()`).Scan(&count, &oldest)
	}
	if err != nil {
		return nil, fmt.Errorf("count the extra payments: %w", err)
	}
	if count == 0 {
		return nil, nil
	}
	const what = "extra payments without a refund: %d, the oldest since %s"
	return []Finding{ExtraUnrefunded.newFinding(what, count, formatTime(oldest))}, nil
}
