package guard

import (
	"context"
	"database/sql"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

// selfWaitInterval is how often the guard checks whether a handler is blocked by its own transaction. PostgreSQL cannot
// detect that kind of deadlock. The value equals PostgreSQL's default deadlock_timeout.
const selfWaitInterval = time.Second

// isBlockedBy tells whether one backend waits for another, directly or through others.
const isBlockedBy = `WITH RECURSIVE blockers (pid) AS (
	SELECT pg_catalog.unnest(pg_catalog.pg_blocking_pids($1::int))
	UNION SELECT pg_catalog.unnest(pg_catalog.pg_blocking_pids(pid)) FROM blockers
) SELECT EXISTS (SELECT FROM blockers WHERE pid = $2::int)`

// WatchConn cancels a statement on another connection if it waits for a lock of the route's transaction, because that
// wait would never end. Call it on the handler's goroutine. It works only with the pgx driver. Call stop when you
// release conn.
// Package guardgorm and Pool do this for their calls outside the transaction.
func WatchConn(ctx context.Context, conn *sql.Conn) (stop func()) {
	return watchSelfWait(ctx, listHolders(), findServer(&sqlConnection{pooled: conn}))
}

// listHolders returns the attempts whose handlers are on the calling goroutine's stack. Their transactions cannot end
// before the caller returns, so waiting for their locks is a deadlock. Another goroutine may safely wait for those
// locks, because the handlers can finish without it.
func listHolders() (holders []*attempt) {
	for _, claim := range goroutine.ListMarks[*Claim]() {
		if claim.attempt.server != nil {
			holders = append(holders, claim.attempt)
		}
	}
	return holders
}

// watchSelfWait cancels each statement on waiter that waits for a holder's transaction, until stop is called. It
// detects nothing behind a pooler, because a pooler announces fake process IDs.
func watchSelfWait(ctx context.Context, holders []*attempt, waiter *pgconn.PgConn) (stop func()) {
	if len(holders) == 0 || waiter == nil {
		return func() {}
	}
	watching, end := context.WithCancel(context.WithoutCancel(ctx))
	var cancelling sync.Mutex // keeps a cancellation from reaching the connection's next user
	check := func(a *attempt) {
		var isBlocked bool
		query := statement{text: isBlockedBy, args: []any{waiter.PID(), a.server.PID()}, into: []any{&isBlocked}}
		if _, err := a.route.guard.call(watching, finishTimeout, query); err != nil || !isBlocked || a.tx.isDetached() {
			return
		}
		cancelling.Lock()
		defer cancelling.Unlock()
		if watching.Err() == nil {
			slog.ErrorContext(ctx, "payonce: a statement on another connection waits for a lock of its own request, so it is cancelled; "+
				"run it in the route's transaction, or after the response", a.label)
			ctx, cancel := context.WithTimeout(watching, finishTimeout)
			defer cancel()
			_ = waiter.CancelRequest(ctx) // The next check repeats it.
		}
	}
	timer := time.AfterFunc(selfWaitInterval, func() {
		for watching.Err() == nil {
			for _, a := range holders {
				check(a)
			}
			time.Sleep(selfWaitInterval)
		}
	})
	return func() {
		timer.Stop()
		cancelling.Lock()
		defer cancelling.Unlock()
		end()
	}
}
