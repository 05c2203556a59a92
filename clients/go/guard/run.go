package guard

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"unicode/utf8"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

const (
	// defaultJobTTL outlasts the redeliveries of every provider. Once uses it too.
	defaultJobTTL = 1095 * day
	resultHeaders = `{"Content-Type":"application/json"}`
	maxKeyLength  = 255
)

// Run calls work once for a scope and a key, stores its result as JSON, and returns that result to later calls. It
// protects any function, such as a payout job, in the same way that Middleware protects a handler.
//
// The key is a business ID of 1 to 255 characters. A later call with the same key must pass equal arguments. The
// options are JobNote, Recovers, Lease, TTL (1,095 days by default), Limit, Wait and those that join a transaction.
//
// Even the first call returns the value decoded from the stored JSON, so that all callers get the same value.
// Unexported fields are therefore zero, and a number in an interface is a json.Number. If work calls Claim.Release and
// returns a value, Run returns that value, stores nothing and rolls the job's transaction back. If the value cannot
// be stored, the call that ran work returns it as it is, and later calls return ErrResultNotStored.
//
// If you call Run from a route or a job that has a transaction, work cannot use that transaction, and needs a second
// connection for its writes. Take that connection from a separate pool. Otherwise a burst of requests can exhaust the
// pool while each waits for its second connection.
//
// If work returns an error or panics, Run passes the error or panic on unchanged. The guard treats that like a
// handler's 500 response, which normally leaves the key in doubt. A retry may run work again if work called
// Claim.Release, or if it used the job's transaction, which has then rolled back.
//
// If work fails after ctx has ended, something that it started may still be running. The guard treats that like a 504
// response: even with Recovers, a retry must wait until the lease expires.
//
// Run's own errors are a *RunError, an error that wraps ErrInvalidArgument, or ctx.Err() if ctx ended before work
// began.
func Run[T any](
	ctx context.Context, g *Guard, scope, key string, arguments any, work func(context.Context, *Claim) (T, error), options ...Option,
) (value T, replayed bool, err error) {
	a, err := g.newJob(scope, key, arguments, options)
	switch {
	case err != nil:
		return value, false, fmt.Errorf("%w: %w", ErrInvalidArgument, err)
	case work == nil || ctx == nil:
		return value, false, fmt.Errorf("%w: the function or the context is nil", ErrInvalidArgument)
	case ctx.Err() != nil:
		return value, false, ctx.Err()
	}
	began := goroutine.Now()
	got := a.open(ctx, ctx)
	if got == nil {
		if goroutine.MarkJob(began, func() { value, got, err = performJob(ctx, a, work) }); got == nil {
			return value, false, err
		}
	} else if got.name == "failed" {
		return value, false, &RunError{Kind: ErrSetup, cause: got.cause}
	}
	var zero T
	if got.name != "replay" {
		return zero, false, got.describeError(ctx, a)
	}
	if got.status >= http.StatusMultipleChoices {
		err = fmt.Errorf("the key was completed with status %d", got.status)
		if bytes.Contains(got.body, []byte(`"answer_not_stored"`)) {
			err = errors.New("it was too large, or JSON could not hold it")
		}
	} else if value, err = decodeResult[T](got.body); err == nil {
		return value, true, nil
	}
	return zero, true, &RunError{Kind: ErrResultNotStored, cause: err}
}

// newJob validates the input of Run, and creates the job's attempt.
func (g *Guard) newJob(scope, key string, arguments any, options []Option) (*attempt, error) {
	if g == nil {
		return nil, errors.New("the guard is nil")
	}
	s, err := g.newRoute(defaultJobTTL, &g.jobs, options)
	switch {
	case err != nil:
		return nil, err
	case s.findKey != nil || s.describeBody != nil || s.findSchema != nil || s.classify != nil || s.store != nil || s.optional || s.allowEmpty:
		return nil, errors.New("the options Key, Fingerprint, TenantSchema, Classify, Store, Optional and AllowEmpty need an HTTP request")
	case s.findNote != nil:
		return nil, errors.New("the option Note needs an HTTP request; use JobNote")
	case s.limit < 0:
		return nil, errors.New("the limit must not be negative")
	case !isStorable(scope) || !isStorable(key):
		return nil, errNotStorable
	}
	form, err := encodeArguments(arguments)
	if err != nil {
		return nil, fmt.Errorf("JSON cannot hold the arguments: %w", err)
	}
	hash := sha256.Sum256(form)
	a := &attempt{route: s, request: request{key: key, target: contract.RunTarget, hash: hash, rawHash: hash}, label: slog.String("scope", scope)}
	a.claim = Claim{Key: key, attempt: a, Scope: scope}
	if s.jobNote != nil {
		a.note, err = encodeNote(*s.jobNote)
	}
	return a, err
}

var errNotStorable = errors.New("the scope and the key must each be 1 to 255 characters of UTF-8, without U+0000")

func isStorable(text string) bool {
	return text != "" && utf8.RuneCountInString(text) <= maxKeyLength && utf8.ValidString(text) && !strings.Contains(text, "\x00")
}

// performJob calls work, records how it ended, and returns work's value and error. The result named `instead` is
// normally nil. It is set if Run must report a different outcome, such as a replay or a lost lease.
func performJob[T any](ctx context.Context, a *attempt, work func(context.Context, *Claim) (T, error)) (value T, instead *outcome, err error) {
	closing, hasSucceeded := context.WithoutCancel(ctx), false
	defer func() { // This also runs after a panic.
		if !hasSucceeded {
			failure := record{status: http.StatusInternalServerError, headers: "{}"}
			if ctx.Err() != nil { // After a cancellation, something that work started may still be running.
				failure.status = http.StatusGatewayTimeout
			}
			got := a.close(closing, failure, a.readDeclared())
			if a.note != nil && got != nil && got.name == "replay" { // A verdict came first.
				instead = got
			}
		}
	}()
	if err = ctx.Err(); err != nil { // The context ended while the key was being claimed.
		a.claim.Release()
		return value, nil, err
	}
	var returned T
	if a.perform(ctx, func(ctx context.Context) { returned, err = work(ctx, &a.claim) }); err != nil {
		return value, nil, err
	}
	hasSucceeded = true
	body, notStored := encodeResult(returned, a.route.limit)
	if notStored == nil {
		value, notStored = decodeResult[T](body)
	}
	if notStored != nil {
		body = nil
	}
	result := a.readDeclared()
	switch instead = a.close(closing, record{status: http.StatusOK, headers: resultHeaders, body: body}, result); {
	case instead != nil || result == ByStatus && notStored == nil:
	case result == NoEffect:
		value = returned
	case result == Unknown:
		instead = &outcome{name: "in_doubt"}
	default:
		slog.ErrorContext(ctx, "payonce: a job's result cannot be stored, so only this call returns it",
			a.label, "key", a.claim.Key, "error", notStored)
		value = returned
	}
	return value, instead, nil
}

func encodeResult(value any, limit int64) (body []byte, err error) {
	defer recoverCodec(&err)
	var encoded bytes.Buffer
	encoder := json.NewEncoder(&encoded)
	encoder.SetEscapeHTML(false)
	if err = encoder.Encode(value); err != nil {
		return nil, err
	}
	if body = bytes.TrimSuffix(encoded.Bytes(), []byte("\n")); int64(len(body)) > limit {
		return nil, fmt.Errorf("it has %d bytes, and the limit is %d", len(body), limit)
	}
	return body, nil
}

func decodeResult[T any](body []byte) (value T, err error) {
	defer recoverCodec(&err)
	if !json.Valid(body) {
		return value, errors.New("the stored result is not JSON")
	}
	decoder := json.NewDecoder(bytes.NewReader(body))
	decoder.UseNumber() // A float64 would round a long ID.
	err = decoder.Decode(&value)
	return value, err
}

// recoverCodec turns a panic in MarshalJSON or UnmarshalJSON into an error. Otherwise such a panic could keep Run from
// recording that work has finished.
func recoverCodec(err *error) {
	if reason := recover(); reason != nil {
		*err = fmt.Errorf("a JSON method panicked: %v", reason)
	}
}
