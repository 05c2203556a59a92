package guardmodel

import (
	"fmt"
	"slices"
)

// pair names the two SQL functions with which an attempt begins and ends.
type pair string

const (
	rowPair  pair = "open_request and close_request"
	lockPair pair = "enter_request and store_request"
)

// route describes how an application guards an endpoint: which two SQL functions it calls, and with which options.
type route struct {
	pair                    pair
	recovers, transactional bool
}

// attemptState extends a key's state with hasEffects and locked. These two matter only to the SQL functions that
// handle a whole request, such as open_request.
type attemptState struct {
	state

	hasEffects bool
	// locked means that another session holds the key's lock. It has called enter_request with requestOf(0, 1).
	locked bool
}

// ending is the result that a handler reports when it finishes.
type ending struct {
	result      string
	status      int
	transaction string
}

// prediction is what the model expects when an attempt ends:
//   - outcome is the SQL function's result.
//   - key is the idempotency key's state afterwards, as describeKey reports it. If it is "", the state is not checked.
type prediction struct{ outcome, key string }

// predictClaim returns the outcome that the model expects from the function that claims the key.
func (r route) predictClaim(s attemptState, request int) (outcome string, recovered bool) {
	switch isLive := s.exists && !s.expired(); {
	case s.locked && r.transactional && (!s.exists || s.expiresAt <= s.now):
		if request != 1 {
			return "mismatch", false
		}
		return "conflict", false
	case isLive && s.request != request:
		return "mismatch", false
	case isLive && s.response != 0:
		return "replay", false
	case isLive && !s.leaseOver(), s.locked && r.transactional:
		return "conflict", false
	case !s.exists || s.response != 0:
		return "claimed", false
	case r.recovers || r.transactional && !s.hasEffects:
		return "claimed", true
	default:
		return "in_doubt", true
	}
}

func (e ending) classify() string {
	switch {
	case e.result != "by_status":
		return e.result
	case e.status == 307 || e.status == 308:
		return "no_effect"
	case slices.Contains([]int{401, 408, 425, 429}, e.status) || e.status >= 500:
		return "error"
	case e.status >= 400:
		return "failure"
	default:
		return "success"
	}
}

// predictEnding returns what the model expects from the function that ends an attempt. It assumes that nobody has
// taken the key over.
func (r route) predictEnding(e ending, recovered, hasEffects bool) prediction {
	meaning, isOpen := e.classify(), e.transaction == "open" || e.transaction == "committing"
	mayStillRun := r.recovers && meaning == "error" && slices.Contains([]int{408, 503, 504}, e.status)
	switch {
	case e.transaction == "committing" && meaning != "success":
		return prediction{outcome: "refused"}
	case isOpen && meaning != "success":
		return prediction{outcome: "failed"}
	case meaning == "failure", meaning == "success" && e.transaction != "ended":
		return prediction{"completed", fmt.Sprint("completed ", e.status)}
	}

	hasEffects = hasEffects || meaning == "unknown" || meaning == "error" && e.transaction == "none"
	p := prediction{"abandoned", "in_doubt"}
	switch {
	case !hasEffects && (meaning == "no_effect" && !recovered || e.transaction == "ended" && !r.recovers):
		p = prediction{"released", "free"}
	case mayStillRun:
		p.key = "held"
	}
	if hasEffects {
		p.key += " with effects"
	}
	if meaning == "success" { // A success whose rows were rolled back counts as failed.
		p.outcome = "failed"
	}
	return p
}
