package postgres

import (
	"context"
	"time"

	"github.com/cenkalti/backoff/v7"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/timeouts"
)

// Retry repeats a call after a retryable error. The argument "within" limits the total time, and "each" limits a
// single call. The call must be idempotent, because an earlier try may have taken effect.
func Retry(ctx context.Context, within, each time.Duration, call func(context.Context) error) error {
	until := clock.Now().Add(within)
	err := bounded(ctx, min(within, each), call)
	if !IsRetryable(err) {
		return err
	}
	pace := backoff.NewExponentialBackOff()
	pace.InitialInterval, pace.MaxInterval = 20*time.Millisecond, 600*time.Millisecond
	for IsRetryable(err) {
		pause := pace.NextBackOff()
		left := until.Sub(clock.Now()) - pause
		if left <= 0 || clock.Sleep(ctx, pause) != nil {
			break
		}
		err = bounded(ctx, min(left, each), call)
	}
	return err
}

func bounded(ctx context.Context, within time.Duration, call func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Scale(within))
	defer cancel()
	return call(ctx)
}
