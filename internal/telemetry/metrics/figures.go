package metrics

import "time"

// Figures are one server's counters since it started. The database does not have them, because replays,
// conflicts and mismatches write nothing.
type Figures struct {
	Since time.Time
	// Requests counts the orders, charges and refunds that reached the guard.
	Requests int64
	// Replays, Conflicts and Mismatches count the requests with those outcomes.
	Replays, Conflicts, Mismatches int64
	// Prevented counts the requests that would have charged twice if they had reached the provider: a replay
	// of a successful charge, a concurrent request for the same order, a request for a paid order, and a
	// takeover whose status query found the payment.
	Prevented int64
}
