package guard

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"
)

// open claims the key, or returns what to send instead of running the handler.
func (a *Attempt) open(ctx context.Context) *outcome {
	s, claim, token := a.route, &a.claim, make([]byte, 16)
	_, _ = rand.Read(token) // never fails
	if claim.Key == "" {
		token[6], token[8] = token[6]&0x0f|0x40, token[8]&0x3f|0x80 // UUID version 4
		claim.DownstreamKey = fmt.Sprintf("%x-%x-%x-%x-%x", token[:4], token[4:6], token[6:8], token[8:10], token[10:])
		return nil
	}
	var got outcome
	unanswered, err := s.guard.call(ctx, claimTimeout, "open",
		[]any{
			claim.scope, claim.Key, a.request.target, a.request.hash[:], a.request.rawHash[:], token,
			s.recovers, s.begin != nil, s.lease.Seconds(), s.ttl.Seconds(),
		},
		got.targets(&claim.fence, &a.tookOver, &claim.DownstreamKey, &claim.Recovered)...)
	if err != nil {
		got = *reportFailure(ctx, err)
	}
	if got.name != "unavailable" && got.name != "busy" {
		unanswered--
	}
	if got.name != "claimed" {
		if unanswered > 0 { // twice, because the claim may still be running
			cancel := func() { s.guard.tryCall(ctx, time.Minute, "cancel", claim.scope, a.request.key, token) }
			time.AfterFunc(500*time.Millisecond, cancel)
			time.AfterFunc(5*time.Second, cancel)
		}
		return &got
	}
	if s.begin == nil { // above READ COMMITTED, an extension would make the handler's commit fail
		a.keepLease(ctx)
	}
	return nil
}

// join begins the handler's transaction. The wait for a connection uses up the lease, so it is bounded by that.
func (a *Attempt) join(ctx context.Context) *outcome {
	err := retry(ctx, min(max(a.route.lease/2, claimTimeout), finishTimeout), func(ctx context.Context) (err error) {
		a.tx, err = a.route.begin(ctx)
		return err
	})
	if err != nil {
		a.close(ctx, Response{Status: http.StatusServiceUnavailable}, NoEffect)
		return reportFailure(ctx, err)
	}
	a.tx.attach(&a.claim)
	return nil
}

func reportFailure(ctx context.Context, err error) *outcome {
	switch {
	case isKeyLocked(err):
		return &outcome{name: "conflict"}
	case errors.Is(err, errPoolFull):
		slog.ErrorContext(ctx, "payonce: the connection pool is full, so the handler did not run", "error", err)
		return &outcome{name: "busy"}
	case isTransient(err):
		slog.ErrorContext(ctx, "payonce: the database is unavailable, so the handler did not run", "error", err)
		return &outcome{name: "unavailable"}
	}
	slog.ErrorContext(ctx, "payonce: the handler did not run; check the guard's options and that `payonce-guard install` has run", "error", err)
	return &outcome{name: "failed"}
}

// keepLease extends the lease for ten times its length, so a hung handler cannot keep its key forever.
func (a *Attempt) keepLease(ctx context.Context) {
	a.extending.Lock()
	defer a.extending.Unlock()
	lease := a.route.lease
	until := time.Now().Add(10 * lease)
	a.timer = time.AfterFunc(lease/3, func() {
		a.extending.Lock()
		defer a.extending.Unlock()
		if a.timer != nil && time.Now().Before(until) {
			a.route.guard.tryCall(ctx, claimTimeout, "extend_request", a.claim.scope, a.request.key, a.claim.fence, lease.Seconds())
			a.timer.Reset(lease / 3)
		}
	})
}

func (a *Attempt) stopExtending() {
	a.extending.Lock()
	defer a.extending.Unlock()
	if a.timer != nil {
		a.timer.Stop()
		a.timer = nil
	}
}

// close ends the transaction and records the response. It returns what to send instead, if anything.
func (a *Attempt) close(ctx context.Context, response Response, result Result) *outcome {
	a.stopExtending()
	state := "none"
	if a.tx != nil {
		used := a.tx.detach()
		if a.commit(ctx, response, result) {
			return nil
		}
		if used {
			state = "ended"
		} else if result == ByStatus && response.Status >= http.StatusInternalServerError && a.request.key != "" {
			slog.WarnContext(ctx, "payonce: a handler failed without using the route's transaction; it may have written elsewhere, so its key is in doubt")
		}
	}
	if a.request.key == "" {
		if state == "ended" && isSuccess(result, response.Status) {
			return &outcome{name: "failed"}
		}
		return nil
	}
	if atomic.LoadUint32(&a.claim.lost) != 0 {
		state = "ended"
	}
	var got outcome
	if _, err := a.route.guard.call(ctx, finishTimeout, "close", a.describe(response, result, state), got.targets()...); err != nil {
		slog.ErrorContext(ctx, "payonce: could not record a response; its idempotency key may be in doubt", "error", err)
		return &outcome{name: "unconfirmed"}
	}
	if got.name == "completed" || got.name == "released" || got.name == "abandoned" {
		return nil
	}
	return &got
}

// commit ends the handler's transaction and reports whether it certainly committed. The
// application's pool does not show the warning of a cancelled wait for a synchronous standby,
// so with a standby the answer is no, and the caller confirms on the guard's own connection.
func (a *Attempt) commit(ctx context.Context, response Response, result Result) bool {
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	defer a.tx.release(ctx)
	if !isSuccess(result, response.Status) {
		return false
	}
	got, hasStandby := outcome{name: "completed"}, false
	err := unseal(ctx, a.tx)
	if err == nil && a.request.key != "" {
		err = a.tx.query(ctx, a.route.guard.closeInTransaction, a.describe(response, result, "open")...).Scan(got.targets(&hasStandby)...)
	}
	if err == nil && got.name == "completed" {
		err = a.tx.commit(ctx)
	}
	if err != nil {
		slog.ErrorContext(ctx, "payonce: could not commit the handler's transaction", "error", err)
	}
	return err == nil && got.name == "completed" && !hasStandby
}

func (a *Attempt) describe(response Response, result Result, transaction string) []any {
	var body any // NULL means too large
	if response.Body == nil {
		body = []byte{}
	} else if int64(len(response.Body)) <= a.route.limit {
		body = response.Body
	}
	return []any{
		a.claim.scope, a.request.key, a.claim.fence, a.tookOver, a.request.target, a.request.hash[:],
		response.Status, a.encodeHeaders(a.route.store), body,
		string(result), transaction, a.route.recovers, a.route.legacy, a.route.ttl.Seconds(),
	}
}
