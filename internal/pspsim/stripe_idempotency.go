package pspsim

import (
	"net/http"
	"sync"
	"time"
)

// stripeKeys is Stripe's idempotency layer: docs.stripe.com/api/idempotent_requests and
// docs.stripe.com/error-low-level. If a request starts to execute, its response is stored and never changes, even if
// it is an error or a 500. Nothing is stored if the request is rejected before it executes: for a missing API key,
// invalid parameters or a rate limit. An idempotency key expires after a day, and can then be used as a new key.
type stripeKeys struct {
	mu      sync.Mutex
	records map[string]*stripeRecord
}

// stripeRecord is the record of a used idempotency key. Its answer is nil while the
// request is still executing.
type stripeRecord struct {
	request string // endpoint and parameters
	id      string // the ID of the first request
	at      time.Time
	answer  *answer
}

const stripeKeyLife = 24 * time.Hour

// begin claims an idempotency key for a request. It returns nil if the request may
// execute, and otherwise the response to send instead.
func (k *stripeKeys) begin(key, request, id string, now time.Time) *answer {
	k.mu.Lock()
	defer k.mu.Unlock()
	record, used := k.records[key]
	switch {
	case !used || (record.answer != nil && now.Sub(record.at) > stripeKeyLife):
		k.records[key] = &stripeRecord{request: request, id: id, at: now}
		return nil
	case record.request != request:
		a := stripeFailure(http.StatusBadRequest, stripeError{
			Type: "idempotency_error",
			Message: "Keys for idempotent requests can only be used with the same parameters they were first used with. " +
				"Try using a key other than '" + key + "' if you meant to execute a different request.",
		})
		return &a
	case record.answer == nil:
		a := stripeFailure(http.StatusConflict, stripeError{
			Type: "invalid_request_error", Code: "idempotency_key_in_use",
			Message: "There is currently another in-progress request using this Idempotency Key. Please try again later.",
		})
		a.header.Set("Stripe-Should-Retry", "true")
		return &a
	}
	replayed := *record.answer
	replayed.header = replayed.header.Clone()
	replayed.header.Set("Idempotent-Replayed", "true")
	replayed.header.Set("Idempotency-Key", key)
	replayed.header.Set("Original-Request", record.id)
	return &replayed
}

// finish stores the response. A rate-limited request never ran, so its key stays unused.
func (k *stripeKeys) finish(key string, a answer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if a.status == http.StatusTooManyRequests {
		delete(k.records, key)
		return
	}
	k.records[key].answer = &a
}

// finishOpen stores a response unless the key already has one. For example, the fault error_then_apply responds with a
// 500 and applies the request later. Retries must keep getting the 500, not the later result.
func (k *stripeKeys) finishOpen(key string, a answer) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if record := k.records[key]; record != nil && record.answer == nil {
		record.answer = &a
	}
}
