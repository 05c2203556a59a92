// Package testmode holds the state that packages guard and guardtest share, such as whether a test has replaced the
// guard with a fake. It is internal, so that an application can change that state only through guardtest.
package testmode

import (
	"sync"
	"sync/atomic"
)

var (
	// Pools maps each open guard to a func() that closes its idle connections.
	Pools sync.Map
	// ResetStatement returns the statement that deletes all keys of a schema. Package guard sets it.
	ResetStatement func(schema string) (string, error)
	// Resets counts the running tests that have called guardtest.Reset. Their routes need no StoreResponses.
	Resets atomic.Int64

	standIns  atomic.Int64
	mu        sync.Mutex
	reporters = map[*func(string)]bool{}
)

// StandIn replaces the guard with a fake, and registers report to receive the messages passed to Report. Call end to
// undo both.
func StandIn(report func(message string)) (end func()) {
	mu.Lock()
	defer mu.Unlock()
	reporters[&report] = true
	standIns.Add(1)
	return func() {
		mu.Lock()
		defer mu.Unlock()
		delete(reporters, &report)
		standIns.Add(-1)
	}
}

// IsStandingIn reports whether a test has replaced the guard with the fake (see StandIn).
func IsStandingIn() bool { return standIns.Load() > 0 }

// Report passes message to every callback that is registered with StandIn. guardtest's callbacks fail their tests.
func Report(message string) {
	mu.Lock()
	defer mu.Unlock()
	for report := range reporters {
		(*report)(message)
	}
}
