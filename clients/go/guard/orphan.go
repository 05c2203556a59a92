package guard

import (
	"context"
	"errors"
	"log/slog"
	"sync/atomic"
	"time"
)

// blocksAnother is a query that tells whether any session waits for a lock of backend $1.
const blocksAnother = `SELECT EXISTS (SELECT FROM pg_catalog.pg_locks
	WHERE NOT granted AND $1::bigint = ANY (pg_catalog.pg_blocking_pids(pid)))`

// cancelIfOrphaned cancels the handler's context if the handler is stuck and its client has disconnected. Such a
// handler would keep its connection and its locks forever. Call stop when the handler returns.
//
// A handler that is only slow may have charged already, so it gets maxLeases to finish. It is cancelled sooner, but not
// within its first lease, if it holds up other work.
func (a *Attempt) cancelIfOrphaned(work context.Context, cancel context.CancelCauseFunc) (stop func()) {
	returned := make(chan struct{})
	var decided atomic.Bool // The cancellation and the handler's return each set it, and the first one wins.
	timer := time.AfterFunc(a.route.lease, func() {
		ctx := context.WithoutCancel(work)
		if reason := a.awaitReasonToCancel(ctx, returned); reason != "" && decided.CompareAndSwap(false, true) {
			cause := errors.New("a handler was cancelled because its client has left and " + reason)
			slog.ErrorContext(ctx, "payonce: "+cause.Error(), a.label) //nolint:gosec // the reason is our own text
			cancel(cause)
		}
	})
	return func() {
		a.wasCancelled = decided.Swap(true)
		close(returned)
		timer.Stop()
	}
}

// awaitReasonToCancel starts after the handler's first lease. It waits until the client has left and the handler must
// be cancelled, and says why. It returns "" if the handler returns first.
func (a *Attempt) awaitReasonToCancel(ctx context.Context, returned <-chan struct{}) (reason string) {
	lease := a.route.lease
	lastLease := time.After((maxLeases - 1) * lease)
	select {
	case <-returned:
		return ""
	case <-a.incoming.Context().Done():
	case <-a.shield.watchClient():
	}
	var seen evidence
	for pause := time.Duration(0); reason == ""; pause = min(lease/3, a.route.getProbeTimeout()/4) {
		select {
		case <-returned:
			return ""
		case <-lastLease:
			return "it has run for ten leases"
		case <-time.After(pause):
			runInBackground(ctx, func() { reason = a.findHarm(ctx, &seen) })
		}
	}
	return reason
}

// getProbeTimeout returns how long one probe waits for a full pool. That is half of a request's wait, so that the
// requests which are waiting meanwhile get the cancelled handler's connection in time.
func (s *Route) getProbeTimeout() time.Duration {
	return min(s.limitPoolWait(), max(s.lease/2, defaultClaimTimeout)) / 2
}

// evidence is what findHarm remembers between its calls.
type evidence struct {
	// hasFailedProbe means that the latest probe got no connection.
	hasFailedProbe bool
	// nextQuery is when to ask the database about locks again.
	nextQuery time.Time
}

// findHarm says how the handler's transaction holds up other work, which may be the handler's own. It returns "" if
// there is no evidence of that.
func (a *attempt) findHarm(ctx context.Context, seen *evidence) string {
	s := a.route
	if s.inTest {
		return ""
	}
	hadFailed := seen.hasFailedProbe
	seen.hasFailedProbe = false
	if _, isFull := s.inspectPool(); isFull { // A pool that is merely busy soon has a connection.
		ctx, cancel := context.WithTimeout(ctx, s.getProbeTimeout())
		defer cancel()
		if conn, err := s.connect(ctx); err == nil {
			conn.release(true)
		} else if errors.Is(err, errPoolFull) {
			seen.hasFailedProbe = true
		}
	}
	// The guard sees only its own requests wait. For the application's other work, a whole wait must pass.
	if seen.hasFailedProbe && (hadFailed || s.guard.borrowing.Load() > 0) {
		return "its pool is exhausted"
	}
	if a.backend == 0 || time.Now().Before(seen.nextQuery) {
		return ""
	}
	seen.nextQuery = time.Now().Add(s.lease / 3)
	var blocks bool
	query := statement{text: blocksAnother, args: []any{a.backend}, into: []any{&blocks}}
	if a.callBeside(ctx, query) == nil && blocks {
		return "it blocks another session"
	}
	return ""
}
