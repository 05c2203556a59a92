package guard

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

// turns lets a handler's goroutines use its transaction one after another.
// On one connection, the locks of parallel transactions would exclude nothing.
type turns struct{ current atomic.Pointer[turn] }

type turn struct {
	owner string
	ended chan struct{}
	// isStuck means that a goroutine has given up waiting.
	isStuck atomic.Bool
}

// take waits until no other goroutine has the turn. end may be called more than once.
func (t *turns) take(ctx context.Context) (end func()) {
	own := &turn{owner: goroutine.ReadID(), ended: make(chan struct{})}
	for !t.current.CompareAndSwap(nil, own) {
		if other := t.current.Load(); other != nil && (other.owner == own.owner || other.isStuck.Load() || !other.await(ctx)) {
			return func() {}
		}
	}
	return t.newEnd(own)
}

// takeLast is take for a caller that will not take another turn, which saves reading its ID.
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

// await gives up in time for the caller to go on, because the owner may be waiting for the caller.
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
