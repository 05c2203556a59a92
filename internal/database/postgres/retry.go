package postgres

import (
	"context"
	"time"

	"github.com/cenkalti/backoff/v5"
)

// Retry repeats call after a retryable error, for up to within in all and up to each per call.
// The call must be idempotent, because an earlier one may have taken effect.
func Retry(ctx context.Context, within, each time.Duration, call func(context.Context) error) error {
	until := time.Now().Add(within)
	last := bounded(ctx, min(within, each), call)
	if last == nil || !IsRetryable(last) {
		return last
	}
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	pace := backoff.NewExponentialBackOff()
	pace.InitialInterval, pace.MaxInterval = 20*time.Millisecond, time.Second
	_, _ = backoff.Retry(ctx, func() (struct{}, error) {
		last = bounded(ctx, each, call)
		if last != nil && !IsRetryable(last) {
			return struct{}{}, backoff.Permanent(last)
		}
		return struct{}{}, last
	}, backoff.WithBackOff(pace), backoff.WithMaxElapsedTime(within))
	return last
}

func bounded(ctx context.Context, within time.Duration, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	return call(ctx)
}
