package outbox

import (
	"context"
	"sync"
	"time"
)

const (
	// Each merchant's endpoint has a limit on concurrent requests. The limit starts at minWorkers, and grows up to
	// maxWorkers while events are waiting and the endpoint keeps up. After slowAfter, an unanswered request continues
	// but frees its slot for another. So an endpoint that hangs on some orders' events still gets those of other
	// orders.
	minWorkers = 20
	maxWorkers = 256
	slowAfter  = time.Second

	pollEvery = time.Second
	// minGap is the minimum time between two polls. It is also the pause after fetching a batch of a merchant's
	// events. Under load, events accumulate during the pause, so one database call fetches several.
	minGap     = 25 * time.Millisecond
	restFactor = 10
	maxRest    = 30 * time.Second
)

// signal wakes one goroutine. If that goroutine is busy, one wake-up is kept for it.
type signal chan struct{}

func newSignal() signal { return make(signal, 1) }

func (s signal) notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}

// Wake makes Run look for events now instead of at its next poll. It never blocks.
func (s *Sender) Wake() { s.woken.notify() }

// Run delivers events until ctx ends. When idle, it polls once a second.
func (s *Sender) Run(ctx context.Context) { s.run(ctx, pollEvery) }

func (s *Sender) run(ctx context.Context, every time.Duration) {
	var running sync.WaitGroup
	defer running.Wait()
	var draining sync.Map
	for ctx.Err() == nil {
		start := time.Now()
		merchants, err := s.listDueMerchants(ctx)
		s.logFailure(ctx, err)
		for _, merchant := range merchants {
			due := newSignal()
			if other, busy := draining.LoadOrStore(merchant, due); busy {
				other.(signal).notify()
				continue
			}
			running.Go(func() {
				start := time.Now()
				found := s.drain(ctx, merchant, due, &running)
				if !found { // pause: a merchant that is no longer listed may have a long, undeliverable backlog
					sleep(ctx, min(restFactor*time.Since(start), maxRest))
				}
				if draining.Delete(merchant); found && len(due) > 0 {
					s.Wake()
				}
			})
		}
		next := time.After(every)
		sleep(ctx, min(max(minGap, restFactor*time.Since(start)), pollEvery))
		select {
		case <-ctx.Done():
		case <-next:
		case <-s.woken:
		}
	}
}

func sleep(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}

// workers counts the busy request slots of one merchant's endpoint, and adapts their limit to the endpoint's speed.
type workers struct {
	busy, limit int
	// backlog means that the latest query found an event for every free worker, so more events are probably waiting.
	backlog bool
}

// release frees a worker and adjusts the limit. `keptUp` means that the endpoint accepted the worker's event within
// slowAfter.
func (w *workers) release(keptUp bool) {
	w.busy--
	if !keptUp {
		w.limit = max(w.limit-2, minWorkers)
	} else if w.backlog {
		w.limit = min(w.limit+1, maxWorkers)
	}
}

// drain keeps a merchant's workers busy until nothing is due. It returns false if nothing was due when it started.
func (s *Sender) drain(ctx context.Context, merchant string, due signal, running *sync.WaitGroup) (found bool) {
	released := make(chan bool, maxWorkers)
	for w := (workers{limit: minWorkers}); ; found = true {
		receiver, rows, err := s.claim(ctx, merchant, w.limit-w.busy)
		s.logFailure(ctx, err)
		if w.busy += len(rows); w.busy == 0 {
			return found || err != nil
		}
		w.backlog = w.busy == w.limit
		for _, row := range rows {
			running.Go(func() { s.deliver(ctx, receiver, row, released) })
		}
		sleep(ctx, minGap)
		select {
		case keptUp := <-released:
			w.release(keptUp)
		case <-due:
		}
		for len(released) > 0 || w.busy >= w.limit {
			w.release(<-released)
		}
	}
}

// deliver sends an event and records the result. It sends exactly one value on the given channel, to free its worker:
// when it is done, or after slowAfter if the endpoint has not responded by then.
func (s *Sender) deliver(ctx context.Context, receiver Receiver, row eventRow, released chan<- bool) {
	slow := time.AfterFunc(slowAfter, func() { released <- false })
	result := s.send(ctx, receiver, row)
	quick := slow.Stop() // stop the timer now, so that a slow database does not free the worker early
	err := s.record(ctx, result)
	s.logFailure(ctx, err)
	if quick {
		released <- result.Delivered && err == nil
	}
	s.logFailure(ctx, s.advanceBacklog(ctx, result))
}
