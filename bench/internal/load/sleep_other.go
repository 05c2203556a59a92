//go:build !linux

package load

import "time"

// Sleep waits until the given time.
func Sleep(until time.Time) { time.Sleep(time.Until(until)) }
