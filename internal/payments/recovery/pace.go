package recovery

import (
	"context"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/payonce/payonce/internal/payments"
)

const (
	// requestShare is the rate of the look-ups that buyers wait for, as a multiple of the background rate. Each look-up
	// queries three references, so this allows slightly more new orders per second than the background rate.
	requestShare = 4
	// hangsFor is how long requests skip a provider after a call to it has timed out. The background sweep queries it
	// instead.
	hangsFor = 30 * time.Second
)

// pacer keeps one provider account from delaying clients' requests. Their look-ups have a separate rate limit, so they
// never queue behind the background sweep.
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

// observe records whether the provider responded to a call that began at the given time, or seems to hang.
func (p *pacer) observe(ctx context.Context, began time.Time, responded bool) {
	if responded {
		p.hungAt.Store(nil)
	} else if ctx.Err() != nil && time.Since(began) > payments.LookupTime/2 {
		p.hungAt.Store(new(time.Now()))
	}
}
