// Package late holds back the statements that background work sends through a pool after a handler, a job or a
// reconciler's settle function has returned. They run once its transaction has ended, so that they see its rows.
package late

import (
	"context"
	"log/slog"
	"sync/atomic"
	"time"
)

// Gate stays closed until a transaction has ended.
type Gate struct {
	opened      chan struct{}
	isCommitted bool
}

// NewGate returns a closed gate.
func NewGate() *Gate { return &Gate{opened: make(chan struct{})} }

// Open ends every wait. Call it once. It does nothing on a nil gate.
func (g *Gate) Open(isCommitted bool) {
	if g != nil {
		g.isCommitted = isCommitted
		close(g.opened)
	}
}

// Wait waits for Open, and reports whether the transaction has committed. A nil gate returns false at once.
func (g *Gate) Wait(ctx context.Context) bool {
	if g == nil {
		return false
	}
	select {
	case <-g.opened:
		return g.isCommitted
	case <-ctx.Done():
		return false
	}
}

type gateKey struct{}

// Allow returns the context for one call that a pool passes on to the transaction. If that call comes too late, the
// transaction sends it to a gate. mayRepeat then waits there, and reports whether to repeat the call on the pool.
func Allow(ctx context.Context) (_ context.Context, mayRepeat func() bool) {
	var gate *Gate
	return context.WithValue(ctx, gateKey{}, &gate), func() bool {
		isCommitted := gate.Wait(ctx)
		if gate != nil && !isCommitted && ctx.Err() == nil {
			slog.WarnContext(ctx, "payonce: a statement failed because its request has ended without a commit; "+
				"to run it anyway, give it a context from guardgorm.Outside")
		}
		return isCommitted
	}
}

// Divert sends the call of ctx to this gate. It returns false if the gate is nil, or if ctx is not from Allow.
func (g *Gate) Divert(ctx context.Context) bool {
	gate, isAllowed := ctx.Value(gateKey{}).(**Gate)
	if isAllowed {
		*gate = g
	}
	return isAllowed && g != nil
}

// Patience is how long a late call may take before an Alarm looks at its pool. Only tests change it.
var Patience = 10 * time.Second

// Alarm explains, once, why the late calls on one pool hang: every connection may belong to a handler that waits for
// them. It does not fail a call, because the pool may only be slow.
type Alarm struct{ hasRung atomic.Bool }

// Watch watches one late call, until stop is called.
func (a *Alarm) Watch(ctx context.Context, isPoolFull func() bool) (stop func()) {
	timer := time.AfterFunc(Patience, func() {
		if isPoolFull() && !a.hasRung.Swap(true) {
			slog.WarnContext(ctx, "payonce: a query of background work has not finished after 10 seconds, "+
				"and its pool is full; a handler keeps its connection, so it must not wait for work that needs "+
				"the same pool: hand that work over in a goroutine")
		}
	})
	return func() { timer.Stop() }
}
