package metrics

import "time"

// Figures are one server's counters since it started. They cannot be read from the database, because a replay, a
// conflict (key in use) or a mismatch (key reused for another request) writes nothing there.
type Figures struct {
	Since time.Time
	// Requests counts the orders, charges and refunds that reached the guard.
	Requests int64
	// Replays, Conflicts and Mismatches count the requests with those outcomes.
	Replays, Conflicts, Mismatches int64
	// Prevented counts the charge requests that could have charged a buyer again without the guard:
	//   - a replay of a successful charge
	//   - a request whose key or order is in use by another request
	//   - a request for a paid order
	//   - a retry that took over a key and found that the charge had already succeeded
	Prevented int64
}
