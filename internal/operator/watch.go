package operator

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
)

// Counts are the numbers of keys and of pending work. All times, including Now, are by the database's clock.
type Counts struct {
	Now                                        time.Time
	Total, Held, InDoubt, Completed, Expired   int64
	OldestExpired, InDoubtSince                *time.Time
	DueCharges, DueRefunds, Undelivered, Cases int64
	OldestEffect, OldestCase                   *time.Time
}

const keyCountsSQL = `
SELECT pg_catalog.clock_timestamp(), s.total, s.held, s.in_doubt, s.completed, s.expired, s.oldest_expired_at, s.in_doubt_since
  FROM guard.stats() AS s`

const workCountsSQL = `
SELECT b.due_charges, b.due_refunds, b.undelivered, b.open_cases, b.oldest_effect, b.oldest_case FROM payments.backlog() AS b`

// Count counts keys and open work. In a large table, the numbers of completed and expired keys may be estimates (see
// guard.stats).
func (d *Desk) Count(ctx context.Context) (Counts, error) {
	var c Counts
	err := d.pool.QueryRow(ctx, keyCountsSQL).Scan(&c.Now, &c.Total, &c.Held, &c.InDoubt, &c.Completed, &c.Expired,
		&c.OldestExpired, &c.InDoubtSince)
	if err != nil {
		return c, wrapError("count the keys", err)
	}
	if !d.payments {
		return c, nil
	}
	err = d.pool.QueryRow(ctx, workCountsSQL).Scan(&c.DueCharges, &c.DueRefunds, &c.Undelivered, &c.Cases,
		&c.OldestEffect, &c.OldestCase)
	return c, wrapError("count the open work", err)
}

// Doubt is a charge or refund whose outcome is unknown, and that no server is working on.
type Doubt struct {
	// Kind is charge or refund.
	Kind, ID, OrderID, Scope, Key, Provider string
	Amount                                  int64
	Currency, Status                        string
	Code                                    *string
	Since                                   time.Time
	// DueAt is the time of the next status query.
	DueAt     time.Time
	Inquiries int
}

// InDoubt lists the charges and refunds in doubt, the oldest first.
func (d *Desk) InDoubt(ctx context.Context, limit int) ([]Doubt, error) {
	if !d.payments {
		return nil, nil
	}
	rows, err := d.pool.Query(ctx, `
		SELECT kind, id, order_id, scope, key, provider, amount, currency, status, failure_code, since, due_at, inquiries
		  FROM payments.operator_in_doubt(p_limit => $1::int)`, limit)
	if err != nil {
		return nil, wrapError("list what is in doubt", err)
	}
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Doubt])
	return found, wrapError("list what is in doubt", err)
}

// PurgeJob is the state of pg_cron's purge job. guard.purge_job documents the fields.
type PurgeJob struct {
	Extension               string
	Database, Schedule      *string
	Active                  *bool
	LastStatus, LastMessage *string
	LastRunAt               *time.Time
	LogRows                 *int64
}

// Runs reports whether pg_cron purges expired keys. If it does, the servers do not purge them.
func (j PurgeJob) Runs() bool { return j.Active != nil && *j.Active }

// PurgeJob returns the state of pg_cron's purge job.
func (d *Desk) PurgeJob(ctx context.Context) (PurgeJob, error) {
	var job PurgeJob
	err := d.pool.QueryRow(ctx, `
		SELECT extension, database, schedule, active, last_status, last_message, last_run_at, log_rows FROM guard.purge_job()`).
		Scan(&job.Extension, &job.Database, &job.Schedule, &job.Active, &job.LastStatus, &job.LastMessage, &job.LastRunAt, &job.LogRows)
	return job, wrapError("look at pg_cron", err)
}

// QueryState says whether the status of a charge or refund can be queried now.
type QueryState string

// The results of MakeDue.
const (
	QueryDue      QueryState = "due"
	QueryHeld     QueryState = "held"
	QueryFinal    QueryState = "ended"
	QueryNotFound QueryState = "gone"
)

// MakeDue makes the status query of a charge or refund due immediately, and journals who asked for it. Pass either
// chargeID or refundID, and leave the other empty.
func (d *Desk) MakeDue(ctx context.Context, order Order, chargeID, refundID, actor string) (QueryState, error) {
	var asked string
	err := d.db.QueryRow(ctx, `
		SELECT payments.operator_ask(p_charge_id => nullif($1::text, ''), p_refund_id => nullif($2::text, ''), p_actor => $3::text,
		       p_merchant => $4::text, p_order_id => $5::text)`,
		chargeID, refundID, actor, order.Merchant, order.ID).Scan(&asked)
	if err != nil {
		return "", wrapError(fmt.Sprintf("schedule the status query of %s%s", chargeID, refundID), err)
	}
	return QueryState(asked), nil
}
