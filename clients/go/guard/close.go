package guard

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync/atomic"
)

// record is a response, or a job's result, in the form that the database stores. Its body is nil if the body cannot be
// stored.
type record struct {
	status  int
	headers string
	body    []byte
}

// bindBody returns an untyped nil for a missing body, which every driver sends as null.
func (r record) bindBody() any {
	if r.body == nil {
		return nil
	}
	return r.body
}

// close ends the transaction and records the response. It returns nil if the handler's response may be sent. Otherwise
// it returns the replay or the error response to send instead.
func (a *attempt) close(ctx context.Context, response record, result Result) *outcome {
	var got outcome
	var isClosed bool
	if a.onClose != nil {
		defer a.onClose()
	}
	if a.tx != nil {
		defer func() {
			isStored := got.name == "completed" || a.request.key == "" && isClosed
			a.tx.gate.Open(isStored && isSuccess(result, response.status))
		}()
	}
	a.stopExtending()
	state, doubt := "none", "payonce: an attempt did not finish, so its key is in doubt"
	if a.tx != nil && a.tx.detach(ctx) || atomic.LoadUint32(&a.claim.lost) != 0 {
		state = "ended"
	} else if a.tx != nil && result == ByStatus && response.status >= http.StatusInternalServerError && a.request.key != "" {
		doubt = "payonce: a handler failed without using the route's transaction; " +
			"it may have written elsewhere, so its key is in doubt"
	} else if a.tx != nil && isSuccess(result, response.status) {
		a.route.warnedUnused.Do(func() {
			slog.WarnContext(ctx, "payonce: a handler succeeded without using the route's transaction; if it writes elsewhere, "+
				"a retry after a crash repeats that; a store that holds a pgx pool needs guard.WrapPool", a.label)
		})
	}
	isClosed = a.tx != nil && a.closeTransaction(ctx, response, result, state, &got)
	if a.request.key == "" {
		if !isClosed && state == "ended" && isSuccess(result, response.status) {
			return &outcome{name: "failed", cause: got.cause}
		}
		return nil
	}
	if !isClosed { // If the reply to COMMIT was lost, this call also finds out whether the commit succeeded.
		if err := a.closeAlone(ctx, response, result, state, &got); err != nil {
			a.logDoubt(ctx, slog.LevelError, "payonce: could not record a response; its idempotency key may be in doubt",
				"error", err)
			return &outcome{name: "unconfirmed", cause: err}
		}
	}
	if got.name == "abandoned" || got.name == "failed" && (a.route.recovers || a.note != nil) {
		a.logDoubt(ctx, slog.LevelWarn, doubt)
	}
	if got.name == "abandoned" && result == ByStatus && isRejection(response.status) {
		a.route.guard.warnedRejection.Do(func() {
			slog.WarnContext(ctx, "payonce: "+contract.Messages["not_released"], a.label)
		})
	}
	isLost := atomic.LoadUint32(&a.claim.lost) != 0
	if got.name == "replay" && a.tx != nil && (isLost || state == "ended" && isSuccess(result, response.status)) {
		a.logDoubt(ctx, slog.LevelWarn, "payonce: "+contract.Messages["discarded"])
	}
	if got.name == "completed" || got.name == "released" || got.name == "abandoned" {
		return nil
	}
	return &got
}

// closeAlone records the response on the guard's own pool.
func (a *attempt) closeAlone(ctx context.Context, response record, result Result, state string, got *outcome) error {
	if a.route.connect == nil && state == "none" && isSuccess(result, response.status) {
		if err := a.call(ctx, finishTimeout, a.describeSuccess(response, false, got)); err != nil || got.name == "completed" {
			return err
		}
	}
	return a.call(ctx, finishTimeout, a.describe(response, result, state, got))
}

// closeTransaction records the response in the database, and releases the connection. The handler's writes commit if
// the response is a success, and roll back otherwise.
// It returns true if the response is certainly recorded, and the synchronous standby, if there is one, has confirmed
// that. After false, the caller must record the response in a separate call. A request without a key has nothing to
// record, so for it the result says whether the writes committed.
func (a *attempt) closeTransaction(ctx context.Context, response record, result Result, state string, got *outcome) bool {
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	defer a.tx.release(ctx)
	hasKey := a.request.key != ""
	if isSuccess(result, response.status) {
		var last []statement
		if hasKey {
			last = append(last, a.describeSuccess(response, true, got))
		}
		err := a.tx.commit(ctx, last...)
		// errUnconfirmed means that the transaction committed, but the synchronous standby did not confirm it. This
		// counts as success if the request has no key and uses the application's pool. Without the guard, the
		// application would see the same commit succeed.
		if err == nil || errors.Is(err, errUnconfirmed) && !hasKey && !a.route.ownsPool {
			return !a.usesGuardPool || a.server != nil
		}
		if !errors.Is(err, errUnconfirmed) && !hasState(err, claimLost) {
			got.cause = err
			slog.ErrorContext(ctx, "payonce: could not commit the handler's transaction", "error", err)
		}
	}
	return hasKey && !a.usesGuardPool && a.tx.send(ctx, false, a.tx.listCall(a.describe(response, result, state, got))...) == nil
}

// describeSuccess builds the short SQL call that stores a success, unless the attempt has lost its claim.
func (a *attempt) describeSuccess(response record, isCommitting bool, got *outcome) statement {
	return statement{text: a.route.guard.statements["complete"], into: []any{&got.name}, args: []any{
		a.claim.Scope, a.request.key, a.fence, response.status, response.headers, response.bindBody(), isCommitting,
	}}
}

// describe builds the SQL call that records a response.
func (a *attempt) describe(response record, result Result, state string, got *outcome) statement {
	s, r := a.route, &a.request
	name := "close_request"
	if s.connect != nil {
		name = "close_here"
	}
	return statement{text: s.guard.statements[name], into: got.targets(), args: []any{
		a.claim.Scope, r.key, a.fence, a.tookOver, r.target, r.hash[:], response.status, response.headers, response.bindBody(),
		string(result), state, s.recovers, false /* p_store_408 */, s.ttl.Seconds(), a.schema,
	}}
}
