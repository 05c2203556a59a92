package postgres

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// memberTimeout bounds each statement of a batch, but not its commit. A batch cannot follow the
	// usual lock order, so in a lock conflict it must time out first: before a single call's
	// lock_timeout (250 ms), and long before deadlock_timeout. It is set as statement_timeout, because
	// the functions set their own lock_timeout.
	memberTimeout = 100 * time.Millisecond
	// cancelWithin bounds the wait for the cancellation of a batch whose connection failed.
	cancelWithin = 250 * time.Millisecond

	// Batches must not run on Citus. Inside a transaction, Citus does not delegate calls to workers, and then hides a
	// worker's warning that its standby lacks the commit. On Citus, openBatchSQL therefore sets statement_timeout to
	// this invalid value. That aborts the batch, even if Citus was added after this server started.
	noBatches    = "payonce does not batch on Citus"
	openBatchSQL = `SELECT pg_catalog.set_config('statement_timeout',
       CASE WHEN pg_catalog.to_regclass('pg_catalog.pg_dist_partition') IS NULL THEN $1::text ELSE '` + noBatches + `' END, true)`
)

// runBatch runs a lane's calls in one transaction and wakes their callers.
func (b *Batcher) runBatch(l *lane) {
	scanErrors, err := b.commitBatch(l)
	b.closeLane(l, err)
	for i, c := range l.calls {
		if err != nil {
			c.turn <- turn{rerun: rolledBack(err), size: len(l.calls), err: err}
		} else {
			c.turn <- turn{rerun: c.isUndone(), size: len(l.calls), err: scanErrors[i]}
		}
	}
}

// commitBatch runs a batch, and scans its members' rows only after the commit is confirmed.
func (b *Batcher) commitBatch(l *lane) (scanErrors []error, err error) {
	calls := l.calls
	wait, timeout := combineLimits(calls)
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	conn, err := NewBounded(b.pool, wait).acquire(ctx)
	if err != nil {
		return nil, err
	}
	defer conn.Release()

	var batch pgx.Batch
	batch.Queue(openBatchSQL, strconv.FormatInt(b.memberTimeout.Milliseconds(), 10))
	queueCalls(&batch, calls)
	if err := conn.SendBatch(ctx, &batch).Close(); err != nil {
		// The database may still be running the batch. Wait for its cancellation, so that a member's
		// retry does not run before it.
		if conn.Conn().IsClosed() {
			select {
			case <-conn.Conn().PgConn().CleanupDone():
			case <-time.After(cancelWithin):
			}
		}
		if i := slices.IndexFunc(calls, func(c *call) bool { return c.row.values == nil }); i >= 0 && calls[i].set == nil {
			l.failedAt = calls[i].subject
		}
		return nil, sent{err}
	}
	scanErrors = make([]error, len(calls))
	for i, c := range calls {
		scanErrors[i] = pgx.ErrNoRows
		if c.row.values != nil {
			scanErrors[i] = pgx.ScanRow(conn.Conn().TypeMap(), c.row.fields, c.row.values, c.into...)
		}
	}
	return scanErrors, nil
}

// combineLimits returns the longest wait for a connection and the longest timeout among the members of
// a batch.
func combineLimits(calls []*call) (wait, timeout time.Duration) {
	for _, c := range calls {
		left := maxCallTime
		if deadline, ok := c.ctx.Deadline(); ok {
			left = min(left, time.Until(deadline))
		}
		wait, timeout = max(wait, c.wait), max(timeout, left)
	}
	return wait, timeout
}

// rawRow keeps a member's first row until the commit.
type rawRow struct {
	fields []pgconn.FieldDescription
	values [][]byte
}

func (r *rawRow) read(rows pgx.Rows) error {
	if rows.Next() {
		r.fields = slices.Clone(rows.FieldDescriptions())
		r.values = cloneValues(rows.RawValues())
	}
	return rows.Err()
}

func cloneValues(values [][]byte) [][]byte {
	cloned := make([][]byte, len(values))
	for i, value := range values {
		cloned[i] = bytes.Clone(value)
	}
	return cloned
}

// sent is the error of a batch that may have reached the database.
type sent struct{ error }

func (s sent) Unwrap() error     { return s.error }
func (s sent) SafeToRetry() bool { return false }

// rolledBack reports whether err proves that a batch had no effect. A standby warning, a fatal error
// and a pooler's connection error do not prove that, because each can occur after the commit.
func rolledBack(err error) bool {
	if _, ok := errors.AsType[pgx.ErrPreprocessingBatch](err); ok {
		return true
	}
	reported, ok := errors.AsType[*pgconn.PgError](err)
	return ok && reported.SeverityUnlocalized == "ERROR" && !strings.HasPrefix(reported.Code, "08")
}

// conflicted reports whether a batch failed because of a conflict with another transaction.
func conflicted(err error) bool {
	reported, ok := errors.AsType[*pgconn.PgError](err)
	return ok && slices.Contains([]string{"57014", "55P03", "40001", "40P01"}, reported.Code)
}

// distributed reports that openBatchSQL found Citus.
func distributed(err error) bool {
	reported, ok := errors.AsType[*pgconn.PgError](err)
	return ok && reported.Code == "22023" && strings.Contains(reported.Message, noBatches)
}
