package guard

import (
	"context"
	"log/slog"
	"time"
)

// maxLeases limits how long a running handler keeps its key, so that a hung one cannot block retries forever.
const maxLeases = 10

// keepLease renews the lease after every third of its length, until stopExtending is called or maxLeases have passed.
func (a *attempt) keepLease(ctx context.Context) {
	if a.request.key == "" || a.route.inTest {
		return
	}
	a.extending.Lock()
	defer a.extending.Unlock()
	lease := a.route.lease
	until := time.Now().Add(maxLeases * lease)
	a.timer = time.AfterFunc(lease/3, func() {
		a.extending.Lock()
		defer a.extending.Unlock()
		left := time.Until(until)
		switch {
		case a.timer == nil || left < time.Millisecond:
			return
		case a.tx == nil: // The ending waits for this call, which could otherwise extend an abandoned key.
			a.tryCall(ctx, a.route.guard.limitClaim(), "extend_request", a.fence, lease.Seconds())
		default:
			go a.renew(ctx, min(lease, left))
		}
		a.timer.Reset(lease / 3)
	})
}

// renew keeps the key of an attempt that has a transaction. Unlike extend_request, it leaves the key's row alone,
// because above READ COMMITTED a change to that row would fail the handler's commit. It is harmless after the ending.
func (a *attempt) renew(ctx context.Context, length time.Duration) {
	describe := func() statement { return a.describeKey("renew", new(bool), a.fence, length.Seconds()) }
	hasIdle, isFull := a.findSource().inspectPool()
	if !hasIdle && !isFull { // The pool's new connection may wait for a silent host until the lease is over.
		defer time.AfterFunc(a.route.lease/6, func() { _ = a.callInPoolState(ctx, describe(), false, true) }).Stop()
	}
	if err := a.callInPoolState(ctx, describe(), hasIdle, isFull); err != nil {
		slog.WarnContext(ctx, "payonce: could not renew the lease of an idempotency key", a.label, "error", err)
	}
}

func (a *attempt) stopExtending() {
	a.extending.Lock()
	defer a.extending.Unlock()
	if a.timer != nil {
		a.timer.Stop()
		a.timer = nil
	}
}
