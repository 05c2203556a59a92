package metrics

import "time"

// Figures are what one server counted since it started. They are not in the
// database: a replay, a conflict and a mismatch write nothing.
type Figures struct {
	Since time.Time
	// Requests reached the guard: orders, charges and refunds.
	Requests int64
	// Replays, Conflicts and Mismatches are those of them that the guard
	// answered so.
	Replays, Conflicts, Mismatches int64
	// Prevented are requests for a charge that would have charged again had
	// they been sent on to the provider: a replay of a charge that went
	// through, a request while another one was at work on the order, one for an
	// order that was paid, and a takeover that asked and found the money moved.
	Prevented int64
}
