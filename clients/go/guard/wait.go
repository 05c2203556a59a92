package guard

import (
	"context"
	"sync"
	"time"

	"github.com/payonce/payonce/clients/go/internal/testmode"
)

const (
	defaultMaxWaiters = 256
	// A waiting duplicate pauses between its tries to claim the key. The pause starts at firstPause, and grows by 50%
	// each time up to longestPause.
	firstPause   = 20 * time.Millisecond
	longestPause = 500 * time.Millisecond
)

// waiters tracks the duplicate requests of one guard that are waiting for the first attempt to finish.
type waiters struct {
	mu           sync.Mutex
	count, limit int
	queues       map[[2]string]*queue
}

// queue makes the duplicates that wait for the same key poll it one at a time, so that together they use only one
// connection.
type queue struct {
	turn   chan struct{}
	length int
}

// SetMaxWaiters limits how many duplicate requests may be waiting at the same time because of the option Wait. Further
// duplicates are refused without waiting. The default is 256. A negative count panics.
func (g *Guard) SetMaxWaiters(count int) {
	if count < 0 {
		panic("payonce: the number of waiters must not be negative")
	}
	g.waiters.mu.Lock()
	defer g.waiters.mu.Unlock()
	g.waiters.limit = count
}

// admit adds a waiting duplicate to the queue for its key. It returns nil if too many duplicates are waiting already.
func (w *waiters) admit(scope, key string) (joined *queue, leave func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.count >= w.limit {
		return nil, nil
	}
	name := [2]string{scope, key}
	if joined = w.queues[name]; joined == nil {
		joined = &queue{turn: make(chan struct{}, 1)}
		w.queues[name] = joined
	}
	w.count++
	joined.length++
	return joined, func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		w.count--
		if joined.length--; joined.length == 0 {
			delete(w.queues, name)
		}
	}
}

// takeTurn pauses, and then waits until no other duplicate is polling the key. It returns false if ctx ends first.
func (q *queue) takeTurn(ctx context.Context, pause time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(pause):
	}
	select {
	case <-ctx.Done():
		return false
	case q.turn <- struct{}{}:
		return true
	}
}

// claimShielded is one try at the key. The shield goes up first, because the client may disconnect while the claim
// commits. It comes down again after a refusal, so that a disconnect ends a wait.
func (a *attempt) claimShielded(ctx, work context.Context) *outcome {
	a.shield.addClaims(1)
	got := a.claimKey(ctx, work)
	if got != nil {
		a.shield.addClaims(-1)
	}
	return got
}

// open tries to claim the key. It returns nil if the work may run, and otherwise the replay or the error to report.
// While another attempt has the key, open retries for as long as the route's Wait option allows. If the context is
// cancelled, open stops retrying, but a try that has already begun runs to its end. work is the context that the
// application's code would get. Its end also ends a wait for a connection.
func (a *attempt) open(caller, work context.Context) *outcome {
	s, ctx := a.route, context.WithoutCancel(caller)
	if testmode.IsStandingIn() {
		return a.standIn(ctx)
	}
	got := a.claimShielded(ctx, work)
	if s.wait == 0 || !got.isConflict() {
		return got
	}
	joined, leave := s.guard.waiters.admit(a.claim.Scope, a.request.key)
	if joined == nil {
		return got
	}
	defer leave()
	waiting, cancel := context.WithTimeout(caller, s.wait)
	defer cancel()
	for pause := firstPause; got.isConflict() && joined.takeTurn(waiting, pause); pause = min(pause*3/2, longestPause) {
		got = a.claimShielded(ctx, work)
		<-joined.turn
	}
	return got
}
