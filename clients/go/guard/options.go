package guard

import (
	"net/http"
	"time"
)

// Option configures a route, or a call of Run.
type Option func(*Route)

// DurableClaim does nothing, because every claim is committed before its handler runs.
func DurableClaim() Option { return func(*Route) {} }

// Recovers lets a retry run the handler again for a key in doubt. The handler must then check Claim.Recovered, and
// find out whether the earlier attempt did the work.
func Recovers() Option { return func(r *Route) { r.recovers = true } }

// Lease sets how long a claim lasts, so that a dead process cannot block a key forever. The default is a minute.
//
// The guard renews the lease while the handler runs, for up to ten times its length.
func Lease(length time.Duration) Option { return func(r *Route) { r.lease = length } }

// TTL sets how long a response is replayed. The default is a day, and 1,095 days for Run.
func TTL(length time.Duration) Option { return func(r *Route) { r.ttl = length } }

// Wait lets a duplicate wait this long for the first attempt's response. By default a duplicate does not wait: a
// request gets 409, and Run returns ErrInProgress.
// A waiting duplicate polls the key, holds no connection between polls, and stops when its context ends. See
// Guard.SetMaxWaiters.
func Wait(length time.Duration) Option { return func(r *Route) { r.wait = length } }

// Limit sets the maximum size, in bytes, of a request body and of a stored response. The default is 1 MiB.
func Limit(size int64) Option { return func(r *Route) { r.limit = size } }

// Store names additional response headers to store and replay.
func Store(headers ...string) Option { return func(r *Route) { r.store = append(r.store, headers...) } }

// Key reads the idempotency key with find, instead of from the Idempotency-Key header. find must return "" if the
// request has no key, and must not modify body.
func Key(find func(r *http.Request, body []byte) string) Option {
	return func(r *Route) { r.findKey = find }
}

// FingerprintJSON compares a retry's body with the first one as JSON (RFC 8785), so white space and the order of an
// object's members may differ. A body is still compared byte by byte if it is not JSON, or if parsers could read it
// differently.
func FingerprintJSON() Option {
	return Fingerprint(func(_ *http.Request, body []byte) string { return string(canonicalize(body)) })
}

// Fingerprint changes how the guard decides whether a retry is the same request as the first. The guard calls describe
// for each request, and compares the returned strings instead of the bodies. If describe returns "", the guard uses
// the body. The method, path and query must always match. describe must not modify body.
func Fingerprint(describe func(r *http.Request, body []byte) string) Option {
	return func(r *Route) { r.describeBody = describe }
}

// Optional accepts requests that have no key, and runs them without protection against duplicates. The handler still
// gets a Claim, and a transaction if the route has one.
func Optional() Option { return func(r *Route) { r.optional = true } }

// AllowEmpty makes the guard respond with 200, and count that as a success, if the handler writes no response.
func AllowEmpty() Option { return func(r *Route) { r.allowEmpty = true } }

// Result tells the guard whether to store a response, and whether to commit the handler's writes.
type Result string

// The results of a Classify function.
const (
	// ByStatus leaves the decision to the HTTP status.
	ByStatus Result = "by_status"
	// Success means that the response is stored and the handler's writes commit.
	Success Result = "success"
	// Failure is a final failure, such as a decline: the response is stored and the handler's writes roll back.
	Failure Result = "failure"
	// NoEffect frees the key, like Claim.Release.
	NoEffect Result = "no_effect"
	// Unknown leaves the key in doubt, like Claim.Abandon.
	Unknown Result = "unknown"
)

// Classify sets a function that decides whether a response is a success, a failure or another Result. Use it for an API
// that sends errors with status 200.
// A panic in the function, or a value that is not a Result, counts as Unknown.
func Classify(classify func(Response) Result) Option { return func(r *Route) { r.classify = classify } }
