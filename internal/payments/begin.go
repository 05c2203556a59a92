package payments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

const (
	// callTime bounds one database call, so that there is time to retry on another connection if this one stops
	// responding.
	callTime = 2 * time.Second
	// settleTime bounds all tries to store an attempt's result. It outlasts a restart or a failover, and the lease covers it.
	settleTime = 10 * time.Second
	// busyWait bounds how long a request that has not started yet waits for a connection, and for its turn on the
	// order.
	busyWait = time.Second
	// beginTime bounds all tries to start an attempt.
	beginTime = 5 * time.Second
)

// begin makes the call that starts an attempt. It repeats the call only if the response was lost, because this
// server may then hold the key. The call ignores a client's disconnect, which would lose the response too.
// busy reports that the order is locked and nothing was started.
func (s *Service) begin(ctx context.Context, claim claimant, call func(ctx context.Context, db guard.DB, again bool) pgx.Row) (row resultRow, busy bool, err error) {
	leave, entered := s.orders.enter(ctx, claim.Merchant+"\n"+claim.OrderID)
	if !entered {
		return row, true, nil
	}
	defer leave()
	ctx = context.WithoutCancel(ctx)
	first, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	err = call(first, s.starting(claim.OrderID), false).Scan(row.targets()...)
	if err == nil || postgres.IsUnsent(err) || !postgres.IsRetryable(err) || postgres.IsLockTimeout(err) {
		return row, postgres.IsLockTimeout(err), err
	}
	err = postgres.Retry(ctx, beginTime, callTime, func(ctx context.Context) error {
		row = resultRow{}
		return call(ctx, s.finishing(claim.OrderID, busyWait), true).Scan(row.targets()...)
	})
	// The first call, whose response was lost, may have claimed the key, which would then stay held until its lease
	// ends. If the retries failed too, that claim is withdrawn later. The same applies if they got a conflict, which
	// may be with our own claim: a retry recognizes its own claim only if that claim started a new attempt.
	if postgres.IsRetryable(err) || err == nil && row.guard.Result().Outcome == guard.Conflict {
		s.withdrawLater(claim)
	}
	if postgres.IsLockTimeout(err) {
		return row, false, errNotEnded
	}
	return row, false, err
}

// errNotEnded means that a retry timed out on a lock that our own first call may still hold, for example while its
// commit waits for a standby. The attempt may therefore have started.
var errNotEnded = errors.New("the database is still busy with an earlier call")

// busyOr returns OrderBusy for a locked order, and otherwise the error. The lock may belong to a commit that waits
// for an absent standby, which is an outage. To tell the two apart, busyOr makes a commit of its own, which times out in an outage.
func (s *Service) busyOr(ctx context.Context, err error, merchant, doing string) (Result, error) {
	if err == nil || postgres.IsLockTimeout(err) {
		ctx, cancel := context.WithTimeout(ctx, callTime)
		defer cancel()
		var waited bool
		if err = s.db.QueryRow(ctx, commitSQL, merchant).Scan(&waited); err == nil {
			return Result{Outcome: OrderBusy, RetryAfter: time.Second}, nil
		}
	}
	return Result{}, fmt.Errorf("%s: %w", doing, err)
}
