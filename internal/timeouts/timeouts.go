// Package timeouts lets tests lengthen the limits after which a server gives up on its database. Those limits suit a
// production machine. On a busy test machine, they would fail tests that are about something else.
package timeouts

import (
	"sync/atomic"
	"time"
)

var factor atomic.Int64

// Scale returns limit, unless a test has called SetFactor.
func Scale(limit time.Duration) time.Duration {
	return limit * time.Duration(max(1, factor.Load()))
}

// SetFactor makes Scale multiply every limit in this process by n, and returns the previous factor.
// Only tests and the benchmark call it.
func SetFactor(n int64) int64 { return factor.Swap(n) }
