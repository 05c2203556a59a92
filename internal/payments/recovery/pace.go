package recovery

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/payonce/payonce/internal/payments"
)

const (
	// requestShare sets the rate limit for look-ups that a client is waiting for, as a multiple of the background
	// limit. For example, a background limit of 30 queries a second gives them 120. At three queries per order, that
	// is 40 orders a second.
	requestShare = 4
	// hangsFor is how long a provider counts as hanging after a call to it has timed out. The first search for an
	// order's lost payments skips a hanging provider if a request or the reconciler is waiting for the result. A later
	// search queries that provider in the background.
	hangsFor = 30 * time.Second
)

// pacer speeds up the look-ups of lost payments that a client is waiting for. They get their own rate limit, so that
// they never queue behind background work, and can skip a provider whose calls have recently timed out. There is one
// pacer per provider account.
type pacer struct {
	requests *rate.Limiter
	hungAt   atomic.Pointer[time.Time]
}

func (r *Recovery) pacerOf(account, provider string) *pacer {
	key := provider + "/" + account
	stored, found := r.pacers.Load(key)
	if !found {
		perSecond := requestShare * r.service.QueriesPerSecond(provider)
		stored, _ = r.pacers.LoadOrStore(key, &pacer{requests: rate.NewLimiter(rate.Limit(perSecond), perSecond)})
	}
	p, _ := stored.(*pacer)
	return p
}

func (p *pacer) isHanging() bool {
	hungAt := p.hungAt.Load()
	return hungAt != nil && time.Since(*hungAt) < hangsFor
}

// observe records whether the provider hangs, given the result of a call and the time at which it began. The provider
// counts as hanging if the call timed out after waiting more than half of payments.LookupTime. It stops counting as
// hanging as soon as it responds to any call.
func (p *pacer) observe(ctx context.Context, began time.Time, responded bool) {
	if responded {
		p.hungAt.Store(nil)
	} else if ctx.Err() != nil && time.Since(began) > payments.LookupTime/2 {
		p.hungAt.Store(new(time.Now()))
	}
}
