//go:build simulation

package clock

import (
	"sync/atomic"
	"time"
)

var offset atomic.Int64

// Now returns the simulated time.
func Now() time.Time { return time.Now().Add(time.Duration(offset.Load())) }

// Advance moves the simulated time of the whole process.
func Advance(d time.Duration) { offset.Add(int64(d)) }
