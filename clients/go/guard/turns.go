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

// take waits until no other goroutine has the turn, and takes it. After a timeout, it returns without the turn. end
// gives the turn up, and may be called more than once.
func (t *turns) take(ctx context.Context) (end func()) {
	own := &turn{owner: goroutine.ReadID(), ended: make(chan struct{})}
	for !t.current.CompareAndSwap(nil, own) {
		if other := t.current.Load(); other != nil && (other.owner == own.owner || other.isStuck.Load() || !other.await(ctx)) {
			return func() {}
		}
	}
	return t.newEnd(own)
}

// takeLast is like take, but faster if the turn is free, because it skips the slow lookup of the goroutine's ID. take
// needs that ID to recognize a goroutine that already has the turn. After takeLast, the goroutine must therefore not
// call take before it has called end.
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

// await waits for the turn to end. The goroutine that has the turn may itself be waiting for the caller, so the wait
// has a timeout. It uses at most half of the time that ctx has left, so that the caller can still finish its work.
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
