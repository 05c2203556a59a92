package payments

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"math"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

// maxPause bounds a provider's Retry-After, so that a wrong value cannot block an operation indefinitely.
const maxPause = time.Hour

// defaultQueriesPerSecond is for a provider that publishes no limit.
const defaultQueriesPerSecond = 100

// throttle keeps one server within the rate limits of one provider account.
type throttle struct {
	background    *pace
	failedRefunds *rate.Limiter
	log           *slog.Logger

	mu     sync.Mutex
	pauses map[string]pause // by operation
}

type pause struct {
	until time.Time
	code  string
}

func newThrottle(policy psp.Policy, log *slog.Logger) *throttle {
	return &throttle{
		background:    newPace(cmp.Or(policy.QueriesPerSecond, defaultQueriesPerSecond)),
		failedRefunds: newLimiter(policy.FailedRefundsPerSecond), pauses: map[string]pause{}, log: log,
	}
}

func newLimiter(perSecond int) *rate.Limiter {
	if perSecond == 0 {
		return rate.NewLimiter(rate.Inf, 0)
	}
	return rate.NewLimiter(rate.Limit(perSecond), perSecond)
}

// call runs a provider call, unless the provider has asked us to pause this kind of operation, as with Retry-After.
// During such a pause it sends nothing, and returns the rejection that the provider would send.
func (t *throttle) call(operation string, call func() psp.Response) psp.Response {
	if operation == "close" {
		operation = "query" // A close may include a status query, so the two share one pause.
	}
	t.mu.Lock()
	paused := t.pauses[operation]
	t.mu.Unlock()
	if left := paused.until.Sub(clock.Now()); left > 0 {
		return psp.Response{Verdict: psp.Transient, Code: paused.code, Message: psp.MessagePaused, RetryAfter: left}
	}

	result := call()
	result.RetryAfter = min(result.RetryAfter, maxPause)
	now := clock.Now()
	if result.IsRateLimited {
		if perSecond, ok := t.background.slowDown(now); ok {
			t.log.Warn("the provider's rate limit was reached, so background work slows down",
				"operation", operation, "tasks_per_second", math.Round(perSecond))
		}
	}
	next := pause{now.Add(result.RetryAfter), result.Code}
	failed := operation == "refund" && result.Verdict != psp.Succeeded && result.Verdict != psp.Pending
	if limiter := t.failedRefunds; failed && limiter.Limit() != rate.Inf {
		if limiter.ReserveN(now, 1); limiter.TokensAt(now) < 1 && result.RetryAfter < time.Second {
			next = pause{now.Add(time.Second), "rate_limited"}
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if next.until.After(now) && next.until.After(t.pauses[operation].until) {
		if !t.pauses[operation].until.After(now) {
			t.log.Warn("calls to the provider are paused", "operation", operation, "pause", next.until.Sub(now).String())
		}
		t.pauses[operation] = next
	}
	return result
}

// QueriesPerSecond is the rate at which background tasks start at each account of a provider, before it adapts.
func (s *Service) QueriesPerSecond(name string) int {
	for _, account := range s.accounts.Load().byName {
		if provider, ok := account.Providers[name].(instrumented); ok {
			return int(provider.throttle.background.base)
		}
	}
	return defaultQueriesPerSecond
}

// AdaptRate returns an account's current rate of background tasks, per second. hasLateWork means that the caller has
// due work which is late, so that the rate should rise.
func (s *Service) AdaptRate(at ProviderAccount, hasLateWork bool) float64 {
	provider, ok := s.account(at.Account).Providers[at.Provider].(instrumented)
	if !ok {
		return defaultQueriesPerSecond
	}
	return provider.throttle.background.adapt(clock.Now(), hasLateWork)
}

// AwaitTurn waits until an account's rate allows another background task, and returns false if ctx would end first.
// The rate counts tasks, not calls: a close takes two calls at Alipay and Stripe.
func (s *Service) AwaitTurn(ctx context.Context, account, name string) bool {
	provider, ok := s.account(account).Providers[name].(instrumented)
	if !ok {
		return true
	}
	now := clock.Now()
	turn := provider.throttle.background.reserve(now)
	delay := turn.DelayFrom(now)
	if deadline, ok := ctx.Deadline(); ok && time.Until(deadline) < delay {
		turn.CancelAt(now)
		return false
	}
	select {
	case <-time.After(delay):
		return true
	case <-ctx.Done():
		return false
	}
}

// FindRefundLister returns an account's adapter for listing a payment's refunds, if the provider has such a list.
func (s *Service) FindRefundLister(account, name string) (psp.RefundLister, bool) {
	provider, _ := s.account(account).Providers[name].(instrumented)
	lister, ok := provider.Provider.(psp.RefundLister)
	return throttledLister{lister, provider.throttle}, ok
}

// throttledLister reads no list of refunds while the provider has asked for a pause.
type throttledLister struct {
	next     psp.RefundLister
	throttle *throttle
}

// ListRefunds implements psp.RefundLister.
func (l throttledLister) ListRefunds(ctx context.Context, trade psp.Trade) (refunds []psp.Notification, err error) {
	err = errors.New(psp.MessagePaused)
	l.throttle.call("list_refunds", func() psp.Response {
		var progress psp.ListProgress
		refunds, err = l.next.ListRefunds(progress.Attach(ctx), trade)
		return psp.Response{RetryAfter: progress.RetryAfter(), IsRateLimited: progress.RetryAfter() > 0}
	})
	return refunds, err
}
