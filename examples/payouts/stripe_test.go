//go:build slow

package payouts_test

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"
)

// fault is the failure that a test injects for one withdrawal.
type fault string

const (
	none         fault = "none"
	duplicated   fault = "delivered twice at once"
	rateLimited  fault = "rate limited"
	requestLost  fault = "request lost"
	responseLost fault = "response lost"
	listLags     fault = "response lost, list lags"
	finishedLate fault = "stored 500, finished later"
	killedBefore fault = "killed before the transfer"
	killedAfter  fault = "killed after the transfer"
	refused      fault = "refused"
	refusalLost  fault = "refused, response lost"
	invalid      fault = "fails validation"
	// These faults last until Stripe has forgotten its idempotency keys.
	forgottenListed   fault = "key forgotten, transfer listed"
	forgottenUnlisted fault = "key forgotten, list lags"
	paidThenInvalid   fault = "response lost, list lags, then fails validation"
	neverFinished     fault = "stored 500, never finished"
)

func (f fault) lastsADay() bool {
	return slices.Contains([]fault{forgottenListed, forgottenUnlisted, paidThenInvalid, neverFinished}, f)
}

// sdkRequests is how many requests must be lost before the job sees an error. It is 2 because Stripe's SDK resends a
// request once if its connection was closed.
const sdkRequests = 2

// history is what Stripe has seen of one transfer group.
type history struct {
	fault          fault
	posts, lookups int
	// emptyLookups counts the list responses that were empty although a transfer existed.
	emptyLookups int
	replays      int
	// struck is set once the fault has been injected into a request.
	struck    bool
	transfers []string
	forms     []string
	lastKey   string
}

// response is a response of the fake Stripe. Status 0 means that the connection is closed instead.
type response struct {
	status   int
	body     any
	replayed bool
}

type storedKey struct {
	form string
	// response is nil while the first request runs.
	response *response
}

// fakeStripe simulates the transfers and the idempotency keys of Stripe's API v1. Once a request has run, its response
// is stored under its key, even if it is an error. Rate limits and validation errors are not stored. A client that
// disconnects does not cancel its request.
type fakeStripe struct {
	// kill kills the worker process that uses apiKey. Each worker has its own key.
	kill func(apiKey string)

	mu        sync.Mutex
	random    *rand.Rand
	groups    map[string]*history
	keys      map[string]*storedKey
	forgotten int
	passed    time.Duration
}

func (s *fakeStripe) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path != "/v1/transfers" || r.ParseForm() != nil {
		http.NotFound(w, r)
		return
	}
	var result response
	if r.Method == http.MethodGet {
		result = s.list(r.Form.Get("transfer_group"))
	} else {
		result = s.create(r)
	}
	if result.status == 0 {
		panic(http.ErrAbortHandler)
	}
	if result.replayed {
		w.Header().Set("Idempotent-Replayed", "true")
	}
	w.WriteHeader(result.status)
	_ = json.NewEncoder(w).Encode(result.body) // the worker may be dead
}

func (s *fakeStripe) list(group string) response {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.groups[group]
	h.lookups++
	if h.fault == finishedLate && h.replays > 0 && len(h.transfers) == 0 {
		h.transfers = append(h.transfers, "tr_late_"+group)
	}
	lags := slices.Contains([]fault{listLags, forgottenUnlisted, paidThenInvalid}, h.fault) || h.fault == forgottenListed && s.forgotten == 0
	data := []any{}
	if lags && s.passed <= day && len(h.transfers) > 0 {
		h.emptyLookups++
	} else if len(h.transfers) > 0 {
		data = append(data, map[string]string{"id": h.transfers[0], "object": "transfer"})
	}
	return response{status: http.StatusOK, body: map[string]any{"object": "list", "data": data, "has_more": false}}
}

func (s *fakeStripe) create(r *http.Request) response {
	s.mu.Lock()
	defer s.mu.Unlock()
	group := r.Form.Get("transfer_group")
	h := s.groups[group]
	h.posts++
	h.lastKey = r.Header.Get("Idempotency-Key")
	post := h.posts
	strikes := func(f fault, when bool) bool {
		h.struck = h.struck || h.fault == f && when
		return h.fault == f && when
	}
	killSender := func() { s.kill(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer ")) }
	switch {
	case strikes(requestLost, post <= sdkRequests):
		return response{}
	case strikes(killedBefore, post == 1):
		killSender()
		return response{}
	case strikes(rateLimited, post == 1):
		return describeError(http.StatusTooManyRequests, "invalid_request_error", "rate_limit")
	case strikes(invalid, true), strikes(paidThenInvalid, post > sdkRequests):
		return describeError(http.StatusBadRequest, "invalid_request_error", "parameter_invalid_integer")
	}

	result := s.executeOnce(r.Header.Get("Idempotency-Key"), r.Form.Encode(), h, func() response {
		switch {
		case strikes(refused, true), h.fault == refusalLost:
			return describeError(http.StatusBadRequest, "invalid_request_error", "balance_insufficient")
		case strikes(finishedLate, true), strikes(neverFinished, true):
			return describeError(http.StatusInternalServerError, "api_error", "")
		}
		id := fmt.Sprintf("tr_%d_%s", len(h.transfers), group)
		h.transfers, h.forms = append(h.transfers, id), append(h.forms, r.Form.Encode())
		return response{status: http.StatusOK, body: map[string]string{"id": id, "object": "transfer"}}
	})

	switch {
	case strikes(killedAfter, post == 1):
		killSender()
		return response{}
	case strikes(responseLost, post <= sdkRequests), strikes(listLags, post <= sdkRequests), strikes(refusalLost, post <= sdkRequests),
		strikes(forgottenListed, s.forgotten == 0), strikes(forgottenUnlisted, s.forgotten == 0), h.fault == paidThenInvalid:
		return response{}
	}
	return result
}

// executeOnce calls execute for a new idempotency key, and replays the stored response for a known one. The caller
// must hold mu. executeOnce unlocks mu while it simulates latency, so that a duplicate request can arrive meanwhile.
func (s *fakeStripe) executeOnce(key, form string, h *history, execute func() response) response {
	switch stored := s.keys[key]; {
	case stored == nil:
	case stored.form != form:
		return describeError(http.StatusBadRequest, "idempotency_error", "")
	case stored.response == nil:
		return describeError(http.StatusConflict, "invalid_request_error", "idempotency_key_in_use")
	default:
		h.replays++
		return response{status: stored.response.status, body: stored.response.body, replayed: true}
	}
	stored := &storedKey{form: form}
	s.keys[key] = stored
	latency := time.Duration(20+s.random.IntN(80)) * time.Millisecond
	s.mu.Unlock()
	time.Sleep(latency)
	s.mu.Lock()
	stored.response = new(execute())
	return *stored.response
}

func describeError(status int, kind, code string) response {
	return response{status: status, body: map[string]any{"error": map[string]string{"type": kind, "code": code, "message": code}}}
}

func (s *fakeStripe) plan(group string, f fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.groups[group] = &history{fault: f}
}

func (s *fakeStripe) passTime(outage time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.forgotten += len(s.keys)
	clear(s.keys)
	s.passed += outage
}

func (s *fakeStripe) read(group string) history {
	s.mu.Lock()
	defer s.mu.Unlock()
	return *s.groups[group]
}
