package reconciler

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/payonce/payonce/internal/payments"
)

// pool holds the workers of one provider, so that a provider that hangs does not delay the others. If the provider's
// rate limit is n calls a second, the pool has n workers. Each worker claims one attempt at a time, so a claimed
// attempt waits about a second at most for the rate limit.
type pool struct {
	provider string
	workers  chan struct{}
	filling  atomic.Bool
}

// poll checks whether any attempts are due. If so, it starts one goroutine per provider, which hands the due attempts
// to that provider's workers (see Reconciler.fill). It skips a provider whose previous goroutine is still running.
func (r *Reconciler) poll(ctx context.Context, pools map[string]*pool, running *sync.WaitGroup) {
	providers := r.service.Providers() // a reload of the merchants may add one
	for _, name := range providers {
		if pools[name] == nil {
			pools[name] = &pool{provider: name, workers: make(chan struct{}, r.service.QueriesPerSecond(name))}
		}
	}
	idle := slices.DeleteFunc(providers, func(name string) bool { return pools[name].filling.Load() })
	if len(idle) == 0 {
		return
	}
	due, err := r.service.ListDue(ctx, idle, 1)
	if r.logFailure(ctx, err); len(due) == 0 {
		return
	}
	for _, name := range idle {
		p := pools[name]
		p.filling.Store(true)
		running.Go(func() {
			defer p.filling.Store(false)
			for more := true; more; {
				more = r.fill(ctx, p, running)
			}
		})
	}
}

// fill hands one page of due attempts to the workers as they become free. It waits until the attempts are claimed, but
// not for their provider calls. It returns true if the caller should fetch another page: this page was full, and at
// least one of its attempts was claimed or postponed.
func (r *Reconciler) fill(ctx context.Context, p *pool, running *sync.WaitGroup) bool {
	size := 2 * cap(p.workers)
	page, err := r.service.ListDue(ctx, []string{p.provider}, size)
	r.logFailure(ctx, err)
	var claims sync.WaitGroup
	var progress atomic.Bool
	for _, due := range page {
		select {
		case p.workers <- struct{}{}:
		case <-ctx.Done():
			return false
		}
		claims.Add(1)
		running.Go(func() {
			defer func() { <-p.workers }()
			if r.lost != nil {
				r.logFailure(ctx, r.lost.LookUpForDueWork(ctx, due.Merchant, due.OrderID))
			}
			task, taken, err := r.service.ClaimDue(ctx, due)
			progress.CompareAndSwap(false, taken)
			claims.Done()
			if task != nil {
				err = r.runTask(ctx, task)
			}
			r.logFailure(ctx, err)
		})
	}
	claims.Wait()
	return len(page) >= size && progress.Load()
}

func (r *Reconciler) runTask(ctx context.Context, task payments.Task) error {
	inquiry, err := task(ctx, r.respond)
	if err == nil {
		r.logInquiry(ctx, inquiry)
	}
	return err
}
