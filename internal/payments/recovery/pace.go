package recovery

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/payonce/payonce/internal/payments"
)

const (
	// requestShare sets the rate limit for the queries that clients' requests wait for, as a multiple of the limit for
	// background queries. A look-up queries three references. So a background limit of 30 queries a second lets
	// requests look up 40 orders a second.
	requestShare = 4
	// hangsFor is how long the look-ups of clients' requests skip a provider after a call to it has timed out. The
	// skipped provider is queried in the background instead.
	hangsFor = 30 * time.Second
)

// pacer keeps the look-ups at one provider account from delaying clients' requests. It gives those look-ups their own
// rate limit, so that they never queue behind background ones. It also remembers whether the provider hangs.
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

// observe notes the result of a call that started at began. A response clears the hanging state. A call that timed out
// after more than half of payments.LookupTime sets it.
func (p *pacer) observe(ctx context.Context, began time.Time, responded bool) {
	if responded {
		p.hungAt.Store(nil)
	} else if ctx.Err() != nil && time.Since(began) > payments.LookupTime/2 {
		p.hungAt.Store(new(time.Now()))
	}
}
