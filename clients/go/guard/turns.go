package guard

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

// turns makes a handler's goroutines use its transaction one after another. Holding the "turn" is like holding a mutex.
// Database locks cannot do this job, because all the goroutines' nested transactions share one connection.
type turns struct{ current atomic.Pointer[turn] }

type turn struct {
	owner string
	ended chan struct{}
	// isStuck means that another goroutine has timed out waiting for this turn to end.
	isStuck atomic.Bool
}

// take gives this goroutine exclusive use of the transaction, called the turn. It waits while another goroutine has
// the turn. If that wait times out, take returns anyway, without the turn. Call end to give the turn up. Calling end
// again does nothing.
func (t *turns) take(ctx context.Context) (end func()) {
	own := &turn{owner: goroutine.ReadID(), ended: make(chan struct{})}
	for !t.current.CompareAndSwap(nil, own) {
		if other := t.current.Load(); other != nil && (other.owner == own.owner || other.isStuck.Load() || !other.await(ctx)) {
			return func() {}
		}
	}
	return t.newEnd(own)
}

// takeLast gives this goroutine exclusive use of the transaction, like the take method. It is faster, because it does
// not look up and record the goroutine's ID if the transaction is free. As a result, it is not reentrant. The goroutine
// must call the returned end function before it calls take, or it would wait for itself.
func (t *turns) takeLast(ctx context.Context) (end func()) {
	if own := (&turn{ended: make(chan struct{})}); t.current.CompareAndSwap(nil, own) {
		return t.newEnd(own)
	}
	return t.take(ctx)
}

func (t *turns) newEnd(own *turn) func() {
	return sync.OnceFunc(func() {
		t.current.Store(nil)
		close(own.ended)
	})
}

// await waits until another goroutine ends its turn (its exclusive use of the transaction). That goroutine may itself
// be waiting for the caller, so await returns false after a timeout to prevent a deadlock. The timeout is at most half
// of the time that ctx has left, so that the caller can still finish its work.
func (t *turn) await(ctx context.Context) (hasEnded bool) {
	limit := finishTimeout
	if deadline, ok := ctx.Deadline(); ok {
		limit = min(limit, time.Until(deadline)/2)
	}
	select {
	case <-t.ended:
		return true
	case <-time.After(limit):
		t.isStuck.Store(true)
		slog.WarnContext(ctx, "payonce: a goroutine stopped waiting for another one's nested transaction, and runs inside it; "+
			"their locks do not exclude each other, and they roll back together")
		return false
	}
}
