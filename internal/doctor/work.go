package doctor

import (
	"context"
	"fmt"
	"slices"
	"time"
)

// Work that has waited longer than these limits is reported.
const (
	// purgeWait is how long an expired key may remain undeleted. A nightly purge gets two chances in that time.
	purgeWait = 48 * time.Hour
	// doubtWait is how long a key may be in doubt. It is far longer than a lease, and equals the reconciler's longest
	// interval between two status queries.
	doubtWait = time.Hour
	// dueWait is how long a status query or a merchant webhook may be overdue. It allows for many rounds of the
	// background jobs.
	dueWait = 15 * time.Minute
)

// checkKeys checks both expired keys and keys in doubt. They share one call of guard.stats, because that function may
// read many rows.
func checkKeys(ctx context.Context, p *target) ([]Finding, error) {
	var expired, inDoubt int64
	var oldestExpired, doubtSince *time.Time
	var purgeWaits, doubtLasts *float64
	err := p.conn.QueryRow(ctx, `
		SELECT s.expired, s.oldest_expired_at, extract(epoch FROM n.now - s.oldest_expired_at)::pg_catalog.float8,
		       s.in_doubt, s.in_doubt_since, extract(epoch FROM n.now - s.in_doubt_since)::pg_catalog.float8
		  FROM guard.stats() AS s, pg_catalog.clock_timestamp() AS n (now)`).
		Scan(&expired, &oldestExpired, &purgeWaits, &inDoubt, &doubtSince, &doubtLasts)
	if err != nil {
		return nil, fmt.Errorf("count the keys: %w", err)
	}
	var found []Finding
	if longerThan(purgeWaits, purgeWait) {
		found = append(found, PurgeLate.newFinding("%d expired keys are not deleted, the oldest expired at %s", expired, formatTime(oldestExpired)))
	}
	if longerThan(doubtLasts, doubtWait) && !p.selfChecks { // otherwise checkDoubts reports them
		found = append(found, reportKeysInDoubt(inDoubt, doubtSince))
	}
	return found, nil
}

func checkPurgeJob(ctx context.Context, p *target) ([]Finding, error) {
	var place string
	var database, schedule, status, message *string
	var active *bool
	var at *time.Time
	err := p.conn.QueryRow(ctx, `
		SELECT extension, database, schedule, active, last_status, last_message, last_run_at FROM guard.purge_job()`).
		Scan(&place, &database, &schedule, &active, &status, &message, &at)
	if err != nil {
		return nil, fmt.Errorf("look at pg_cron: %w", err)
	}
	switch place {
	case "elsewhere":
		return []Finding{PgCronElsewhere.newFinding("pg_cron is in database %s", orUnknown(database))}, nil
	case "not_created":
		return []Finding{PgCronAbsent.newFinding("pg_cron is loaded, but not created in this database")}, nil
	case "not_loaded":
		return []Finding{PgCronAbsent.newFinding("pg_cron is not loaded by this server")}, nil
	}
	if schedule == nil {
		return []Finding{PurgeJobMissing.newFinding("pg_cron has no job payonce-purge")}, nil
	}
	var found []Finding
	if active == nil || !*active {
		found = append(found, PurgeJobInactive.newFinding("job payonce-purge (%s) is not active", *schedule))
	}
	if status != nil && *status == "failed" {
		found = append(found, PurgeJobFailing.newFinding("job payonce-purge failed at %s: %s", formatTime(at), orUnknown(message)))
	}
	if len(found) > 0 {
		return found, nil
	}
	return checkPurgeRuns(ctx, p, *schedule, at)
}

// checkPurgeRuns explains why an active job does not run. Every role may see a process's application name. A standby
// has no scheduler, and a job may be meant to run rarely.
func checkPurgeRuns(ctx context.Context, p *target, schedule string, lastRun *time.Time) ([]Finding, error) {
	var hasScheduler, hasRun bool
	err := p.conn.QueryRow(ctx, `
		SELECT pg_catalog.pg_is_in_recovery() OR EXISTS (
		           SELECT FROM pg_catalog.pg_stat_activity AS a WHERE a.application_name = 'pg_cron scheduler'),
		       coalesce($1::pg_catalog.timestamptz > pg_catalog.now() - interval '25 hours', false)`, lastRun).
		Scan(&hasScheduler, &hasRun)
	switch {
	case err != nil:
		return nil, fmt.Errorf("look for pg_cron's scheduler: %w", err)
	case !hasScheduler:
		return []Finding{PurgeJobStalled.newFinding("pg_cron's scheduler is not running")}, nil
	case !hasRun && slices.ContainsFunc(p.found, func(f Finding) bool { return f.Code == PurgeLate }):
		return []Finding{PurgeJobStalled.newFinding("job payonce-purge (%s) has not run for 25 hours", schedule)}, nil
	}
	return nil, nil
}

// backlogSQL returns one row for each kind of waiting work. A row has the number of items, the time since which the
// oldest has waited, and that wait in seconds by the database's clock.
const backlogSQL = `
SELECT w.number, w.since, extract(epoch FROM pg_catalog.clock_timestamp() - w.since)::pg_catalog.float8
  FROM payments.backlog() AS b
 CROSS JOIN payments.count_late_debts() AS d
 CROSS JOIN LATERAL (VALUES
       (1, b.due_charges, b.oldest_due_charge), (2, b.due_refunds, b.oldest_due_refund),
       (3, b.undelivered, b.oldest_effect), (4, b.open_cases, b.oldest_case),
       (5, d.refusals, d.oldest_refusal), (6, d.extras, d.oldest_extra)) AS w (place, number, since)
 ORDER BY w.place`

func checkBacklog(ctx context.Context, p *target) ([]Finding, error) {
	kinds := []struct {
		code Code
		what string
		wait time.Duration
	}{
		{ChargesOverdue, "%d charges are overdue, the oldest since %s", dueWait},
		{RefundsOverdue, "%d refunds are overdue, the oldest since %s", dueWait},
		{OutboxBacklog, "undelivered merchant webhooks: %d, the oldest since %s", dueWait},
		{CasesOpen, "open cases: %d, the oldest since %s", 0},
		{RefusalUnrefunded, "refused orders without a refund: %d, the oldest refused at %s", 0},
		{ExtraUnrefunded, "extra payments without a refund: %d, the oldest since %s", 0},
	}
	rows, err := p.conn.Query(ctx, backlogSQL)
	if err != nil {
		return nil, fmt.Errorf("count the backlog: %w", err)
	}
	defer rows.Close()
	var found []Finding
	for i := 0; rows.Next() && i < len(kinds); i++ {
		var number int64
		var since *time.Time
		var waited *float64
		if err := rows.Scan(&number, &since, &waited); err != nil {
			return nil, fmt.Errorf("count the backlog: %w", err)
		}
		if longerThan(waited, kinds[i].wait) {
			found = append(found, kinds[i].code.newFinding(kinds[i].what, number, formatTime(since)))
		}
	}
	if err := rows.Err(); err != nil {
		return nil, fmt.Errorf("count the backlog: %w", err)
	}
	return found, nil
}

// longerThan reports whether a wait in seconds exceeds the limit. Nil means that nothing is waiting.
func longerThan(waited *float64, limit time.Duration) bool {
	return waited != nil && *waited > limit.Seconds()
}

func formatTime(at *time.Time) string {
	if at == nil {
		return "an unknown time"
	}
	return at.UTC().Format(time.RFC3339)
}

func orUnknown(text *string) string {
	if text == nil {
		return "unknown"
	}
	return *text
}
