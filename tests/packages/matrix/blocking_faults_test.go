//go:build matrix && unix

package matrix_test

import (
	"slices"
	"time"
)

// blockingRoutes are the variants of FastAPI's routes with a synchronous SQLAlchemy session.
var blockingRoutes = slices.Concat(transactions[:2], writeFirst[:2])

// holdAtFullPool sends the buyers to the routes with the prefix, and fills their pool during the first provider call.
func (r *round) holdAtFullPool(prefix string) (free func()) {
	for _, b := range r.buyers {
		b.path = prefix + b.path
	}
	r.holdAtProvider(r.t.Context())
	return r.fillPoolAt("/def/occupy")
}

// cancelWaitingThread lets the app's request timeout pass while `def` handlers wait for the pool, and then frees it.
func cancelWaitingThread(r *round) {
	r.fillPoolAt("/def/occupy")() // Open the connections before the timeout starts.
	for _, b := range r.buyers {
		b.header.Set("X-Timeout", "12")
	}
	free := r.holdAtFullPool("/def")
	r.proceed()
	r.awaitResponses()
	free()
	time.Sleep(2 * time.Second) // A handler that has outlived its request now goes on.
	for _, b := range r.buyers {
		b.header.Del("X-Timeout")
	}
	r.retry()
}

// waitInEventLoop makes `async def` handlers wait for the pool, while others have charged and hold a connection.
// As a process manager would, it kills an app that stays frozen.
func waitInEventLoop(r *round) {
	free := r.holdAtFullPool("/async-def")
	for _, b := range r.buyers {
		if !b.variant.has("+write-first") {
			b.proceed()
		}
	}
	time.Sleep(time.Second)
	r.proceed()
	isRunning := func(b *buyer) bool { return !b.isIdle() }
	if !waitUpTo(30*time.Second, func() bool { return !slices.ContainsFunc(r.buyers, isRunning) }) {
		r.first.kill()
	}
	free()
	r.retry()
}
