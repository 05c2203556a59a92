package proxy

import (
	"context"
	"net/http"
	"time"

	"github.com/payonce/payonce/internal/guard"
)

const (
	// maxWaiters bounds how many duplicate requests may wait for their first request, in one process.
	maxWaiters = 256
	// A waiting request pauses between its tries to claim the key. The pause starts at firstPause and grows by half
	// each time, up to longestPause.
	firstPause   = 20 * time.Millisecond
	longestPause = 500 * time.Millisecond
)

// countWaiters returns how many duplicates may wait at once: at most half of maxRequests,
// so that other requests are still admitted.
func countWaiters(maxRequests int) int {
	if maxRequests == 0 {
		return maxWaiters
	}
	return min(maxWaiters, maxRequests/2)
}

// claimOrWait claims the key. If another request holds the key, it keeps trying for up to the given time. It holds no
// database connection between two tries. If too many requests are already waiting, it returns the conflict without
// waiting.
func (p *Proxy) claimOrWait(r *http.Request, wait time.Duration, claim func() (guard.Result, error)) (guard.Result, error) {
	result, err := claim()
	if wait == 0 || result.Outcome != guard.Conflict {
		return result, err
	}
	select {
	case p.waiters <- struct{}{}:
		defer func() { <-p.waiters }()
	default:
		return result, err
	}
	waiting, cancel := context.WithTimeout(r.Context(), wait)
	defer cancel()
	for pause := firstPause; result.Outcome == guard.Conflict; pause = min(pause*3/2, longestPause) {
		select {
		case <-waiting.Done():
			return result, err
		case <-p.halted.Done():
			return result, err
		case <-time.After(pause):
		}
		result, err = claim()
	}
	return result, err
}
