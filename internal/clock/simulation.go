//go:build simulation

package clock

import (
	"context"
	"sync/atomic"
	"time"
)

var stopped atomic.Pointer[time.Time]

// Simulated reports whether this build can change the clock.
const Simulated = true

// Now returns the simulated time, or the real time before the first Set.
func Now() time.Time {
	if now := stopped.Load(); now != nil {
		return *now
	}
	return time.Now()
}

// Set stops the clock of the whole process at the given time.
func Set(now time.Time) { stopped.Store(&now) }

// OnSleep is called by Sleep to let the time pass. A simulation replaces it.
var OnSleep = time.Sleep

// Sleep lets d pass, or returns the error of ctx if that has ended.
func Sleep(ctx context.Context, d time.Duration) error {
	if ctx.Err() == nil {
		OnSleep(d)
	}
	return ctx.Err()
}
