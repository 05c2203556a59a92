package guard

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
)

// start claims the key and begins the route's transaction, or returns what to send instead of running the handler.
func (a *Attempt) start(ctx context.Context) *outcome {
	s := a.route
	if s.unusable != nil {
		return a.reportFailure(ctx, s.unusable)
	}
	if s.connect != nil && !s.recovers && !s.durable && a.request.key != "" {
		return a.enter(ctx)
	}
	if instead := a.open(ctx); instead != nil || s.connect == nil {
		return instead
	}
	return a.join(ctx)
}

func (a *Attempt) reportFailure(ctx context.Context, err error) *outcome {
	err = a.route.guard.explainMissingSQL(err, func(query statement) error { return a.route.read(ctx, query) })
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
	slog.ErrorContext(ctx, "payonce: the guard's setup is wrong, so the handler did not run", "error", err)
	return &outcome{name: "failed"}
}

// close ends the transaction and records the response. It returns what to send instead, if anything.
func (a *Attempt) close(ctx context.Context, response Response, result Result) *outcome {
	a.stopExtending()
	a.closed.Store(true)
	state := "none"
	if a.tx != nil && a.tx.detach() || atomic.LoadUint32(&a.claim.lost) != 0 {
		state = "ended"
	} else if a.tx != nil && result == ByStatus && response.Status >= http.StatusInternalServerError && a.request.key != "" {
		slog.WarnContext(ctx, "payonce: a handler failed without using the route's transaction; it may have written elsewhere, so its key is in doubt")
	}
	var got *outcome
	if a.ticket != "" {
		got = a.store(ctx, response, result, state)
	} else if a.tx != nil {
		got = a.commit(ctx, response, result)
	}
	if a.request.key == "" {
		if got == nil && state == "ended" && isSuccess(result, response.Status) {
			return &outcome{name: "failed"}
		}
		return nil
	}
	if got == nil { // This call also finds and confirms a commit that seemed lost.
		got = &outcome{}
		if _, err := a.route.call(ctx, finishTimeout, a.describe(response, result, state, got)); err != nil {
			slog.ErrorContext(ctx, "payonce: could not record a response; its idempotency key may be in doubt", "error", err)
			return &outcome{name: "unconfirmed"}
		}
	}
	if got.name == "completed" || got.name == "released" || got.name == "abandoned" {
		return nil
	}
	return got
}

func (a *Attempt) reportFailedCommit(ctx context.Context, err error) {
	if err == nil || a.tx.committed {
		return
	}
	slog.ErrorContext(ctx, "payonce: could not commit the handler's transaction", "error", err)
	if a.held.Load() {
		slog.ErrorContext(ctx, "payonce: Hold in a second transaction needs READ COMMITTED there, "+
			"and guard.DurableClaim if the route's transaction has a higher isolation level")
	}
}

// describe returns the statement that records a response.
func (a *Attempt) describe(response Response, result Result, state string, got *outcome) statement {
	s, r := a.route, &a.request
	var body any // NULL means too large
	if response.Body == nil {
		body = []byte{}
	} else if int64(len(response.Body)) <= s.limit {
		body = response.Body
	}
	if a.ticket != "" {
		return statement{text: s.guard.statements["store"], into: got.targets(), args: []any{
			a.claim.scope, r.key, a.ticket, r.target, r.hash[:], response.Status, a.encodeHeaders(s.store), body,
			string(result), state, s.legacy, r.rawHash[:], s.lease.Seconds(), s.ttl.Seconds(),
		}}
	}
	return statement{text: s.guard.statements["close_request"], into: got.targets(), args: []any{
		a.claim.scope, r.key, a.fence, a.tookOver, r.target, r.hash[:], response.Status, a.encodeHeaders(s.store), body,
		string(result), state, s.recovers, s.legacy, s.ttl.Seconds(), a.schema,
	}}
}

// hold reports whether the attempt still has its key, and blocks takeovers until the transaction of query ends.
func (a *Attempt) hold(ctx context.Context, query queryFunc) (held bool, err error) {
	s, r := a.route, &a.request
	if a.ticket == "" {
		err = query(ctx, s.guard.statements["hold_request"], a.claim.scope, r.key, a.fence).Scan(&held)
	} else if !a.closed.Load() { // After the request, the ticket would claim a released key again.
		a.held.Store(true)
		err = query(ctx, s.guard.statements["record_claim"],
			a.claim.scope, r.key, a.ticket, r.target, r.hash[:], false, r.rawHash[:], s.lease.Seconds(), s.ttl.Seconds()).Scan(&held)
	}
	return held, err
}
