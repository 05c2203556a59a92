// Package testmode holds the switches that package guardtest sets, such as the stand-in, which replaces the guard with
// a fake. The package is internal, so an application can set them only through guardtest.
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

	standIns  atomic.Int64
	mu        sync.Mutex
	reporters = map[*func(string)]bool{}
)

// StandIn replaces the guard with a fake until the returned function is called. Until then, every message passed to
// Report is forwarded to the given callback.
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

// Report fails each test that uses the fake guard. It passes the message to every callback registered with StandIn.
func Report(message string) {
	mu.Lock()
	defer mu.Unlock()
	for report := range reporters {
		(*report)(message)
	}
}
