//go:build !simulation

// Package clock is the source of business time: expiry, payment times and time
// windows. Deadlines, latencies and signature timestamps use package time.
//
// Only a build with the tag "simulation" can change this clock.
package clock

import "time"

// Simulated reports whether this build can change the clock.
const Simulated = false

// Now returns the current time.
func Now() time.Time { return time.Now() }
