package payments

import (
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"
)

// These constants decide how the rate of an account's background tasks follows its provider. Rates are per second.
const (
	// MaxRate keeps a backlog from taking the processors that buyers need.
	MaxRate = 500
	// minRate is the lowest rate. Every server adds its own, and their sum must fit into what buyers leave of a limit.
	minRate = 1
	// halveEvery lets the calls that were already under way end, before their refusals count as another limit.
	halveEvery = 3 * time.Second
	// caution is how long the rate stays below cautiousShare of one that has met a limit. Each refusal can hit a buyer,
	// so the limit is tried again only rarely.
	caution       = 2 * time.Minute
	cautiousShare = 0.8
	// The rate changes by these factors each second: up within three times the caution after a limit, up otherwise, and
	// down toward the usual rate while nothing is late.
	slowRise, fastRise, decay = 1.05, 1.25, 0.99
)

// pace is the rate of one server's background tasks at one provider account. The provider sets it: a rate-limit
// response halves it, and it rises while work is late.
type pace struct {
	// base is the provider's usual rate, to which the pace returns.
	base    float64
	limiter *rate.Limiter

	mu                   sync.Mutex
	adaptedAt, limitedAt time.Time
	// limitedRate is the rate that met the last limit.
	limitedRate float64
	// isExhausted means that a task has had to wait for its turn since the last change.
	isExhausted bool
}

func newPace(perSecond int) *pace {
	return &pace{base: float64(perSecond), limiter: newLimiter(perSecond)}
}

// reserve takes the next turn.
func (p *pace) reserve(now time.Time) *rate.Reservation {
	p.mu.Lock()
	defer p.mu.Unlock()
	if float64(p.limiter.Limit()) < p.base { // Otherwise only the reconciler, which knows what is late, changes it.
		p.step(now, false)
	}
	turn := p.limiter.ReserveN(now, 1)
	p.isExhausted = p.isExhausted || turn.DelayFrom(now) > 0
	return turn
}

// adapt returns the current rate, after changing it for the time since its last change.
func (p *pace) adapt(now time.Time, hasLateWork bool) float64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.step(now, hasLateWork)
	return float64(p.limiter.Limit())
}

func (p *pace) step(now time.Time, hasLateWork bool) {
	seconds := now.Sub(p.adaptedAt).Seconds()
	if seconds < 1 || now.Sub(p.limitedAt) < halveEvery {
		return
	}
	rise, highest := fastRise, float64(MaxRate)
	if since := now.Sub(p.limitedAt); since < caution {
		rise, highest = slowRise, cautiousShare*p.limitedRate
	} else if since < 3*caution {
		rise = slowRise
	}
	next := float64(p.limiter.Limit())
	switch {
	case next < p.base:
		next = min(next*math.Pow(rise, seconds), p.base, highest)
	case !hasLateWork:
		next = max(next*math.Pow(decay, seconds), p.base)
	case p.isExhausted: // If something else holds the work back, a higher rate would only allow a larger burst later.
		next = min(next*rise, highest)
	}
	p.set(now, next)
}

// slowDown halves the rate after a rate-limit response, and returns the new one.
// It returns false, and changes nothing, within halveEvery of the last time.
func (p *pace) slowDown(now time.Time) (float64, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.limitedAt) < halveEvery {
		return 0, false
	}
	p.limitedAt, p.limitedRate = now, float64(p.limiter.Limit())
	p.set(now, p.limitedRate/2)
	return float64(p.limiter.Limit()), true
}

func (p *pace) set(now time.Time, perSecond float64) {
	perSecond = max(perSecond, minRate)
	p.adaptedAt, p.isExhausted = now, false
	p.limiter.SetLimitAt(now, rate.Limit(perSecond))
	p.limiter.SetBurstAt(now, int(math.Ceil(min(perSecond, p.base))))
}
