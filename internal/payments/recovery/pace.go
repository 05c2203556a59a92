package recovery

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/payments"
)

const (
	// requestShare is a multiplier: look-ups that a client is waiting for may query a provider this many times as fast
	// as background work. For example, if background work may make 30 queries a second, these look-ups may make 120
	// queries a second. At three queries per order (maxUnknownIfBusy), that is 40 orders a second.
	requestShare = 4
	// hangsFor is how long a provider counts as hanging after a call to it has timed out. When a request or the
	// reconciler is waiting for an order's first look-up, that look-up skips a hanging provider. The provider is
	// queried later, in the background.
	hangsFor = 30 * time.Second
)

// pacer keeps a client from waiting long while payonce looks up an order's lost payments. These look-ups have their
// own rate limit, so they never queue behind background work. pacer also records when a call to the provider timed
// out, so that these look-ups can skip the provider. There is one pacer per provider account.
type pacer struct {
	requests *rate.Limiter
	sparing  sync.Mutex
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

// takeSpare takes the calls by which a full search exceeds a short one. It never waits, and leaves half of a second's
// calls untouched, so these calls do not lower the number of orders that a server can look up each second.
func (p *pacer) takeSpare(calls int) bool {
	if clock.Simulated { // A simulation must not depend on real time.
		return true
	}
	p.sparing.Lock()
	defer p.sparing.Unlock()
	now := time.Now()
	return p.requests.TokensAt(now) >= float64(calls+p.requests.Burst()/2) && p.requests.AllowN(now, calls)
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
