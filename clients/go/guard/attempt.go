package guard

import (
	"context"
	"errors"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
)

// ErrLeaseLost means that another attempt has taken the key over. Roll back.
var ErrLeaseLost = errors.New("another attempt has taken over this idempotency key")

// Claim is a handler's view of its idempotency key.
type Claim struct {
	Key string
	// DownstreamKey is a UUID for a provider's idempotency key: the same for every attempt at this request.
	DownstreamKey string
	// Recovered means that an earlier attempt may have done the work: check before repeating it.
	Recovered bool
	// Tx is the transaction of a route with the Transaction option. Never call its Commit or Rollback.
	Tx pgx.Tx

	guard          *Guard
	scope, fence   string
	released, lost bool
}

type contextKey struct{}

// Of returns the claim of a guarded request. It panics for any other request.
func Of(r *http.Request) *Claim {
	claim, ok := r.Context().Value(contextKey{}).(*Claim)
	if !ok {
		panic("payonce: this request is not guarded")
	}
	return claim
}

// Release declares that this attempt had no effect, so a retry runs the handler again.
func (c *Claim) Release() { c.released = true }

// Hold fences a transaction of your own: it returns ErrLeaseLost, or blocks takeovers until tx ends.
func (c *Claim) Hold(ctx context.Context, tx pgx.Tx) error {
	var held bool
	if err := c.guard.query(ctx, tx, "hold", c.scope, c.Key, c.fence).Scan(&held); err != nil || held {
		return err
	}
	c.lost = true
	return ErrLeaseLost
}

// attempt takes one request from its claim to its stored response. PostgreSQL makes the decisions.
type attempt struct {
	*route
	request
	claim    Claim
	tookOver bool
	tx       *transaction

	extending sync.Mutex
	timer     *time.Timer // nil unless the lease is being extended
}

// begin claims the key, or returns what to send instead of running the handler.
func (a *attempt) begin(ctx context.Context, w http.ResponseWriter) *outcome {
	// guard.unclaim recognizes a claim by its unique TTL.
	ttl := a.ttl.Seconds() - rand.Float64()*min(a.ttl, time.Hour).Minutes() //nolint:gosec // not a secret
	var got outcome
	unanswered, err := a.guard.call(ctx, claimTimeout, "begin",
		[]any{a.claim.scope, a.key, a.target, a.hash[:], a.rawHash[:], a.recovers || a.transaction, a.lease.Seconds(), ttl, a.recovers, ttl},
		got.targets(&a.claim.fence, &a.tookOver, &a.claim.DownstreamKey, &a.claim.Recovered)...)
	if err != nil {
		got = *reportFailure(ctx, err)
	}
	if got.name != "unavailable" {
		unanswered--
	}
	if got.name != "claimed" {
		if unanswered > 0 { // twice, because the claim may still be running
			unclaim := func() { a.guard.tryCall(ctx, time.Minute, "unclaim", a.claim.scope, a.key, ttl) }
			time.AfterFunc(500*time.Millisecond, unclaim)
			time.AfterFunc(5*time.Second, unclaim)
		}
		return &got
	}
	if !a.transaction {
		a.keepLease(ctx)
		return nil
	}
	// No extensions here: above READ COMMITTED they would make the commit fail.
	if a.tx, err = a.guard.begin(ctx, claimTimeout); err != nil {
		a.claim.Release()
		a.finish(ctx, &recorder{w: w, status: http.StatusServiceUnavailable})
		return reportFailure(ctx, err)
	}
	a.claim.Tx = a.tx
	return nil
}

func reportFailure(ctx context.Context, err error) *outcome {
	switch {
	case isKeyLocked(err):
		return &outcome{name: "conflict"}
	case isTransient(err):
		slog.ErrorContext(ctx, "payonce: the database is unavailable, so the handler did not run", "error", err)
		return &outcome{name: "unavailable"}
	}
	slog.ErrorContext(ctx, "payonce: the handler did not run; check the guard's options and that `payonce-guard install` has run", "error", err)
	return &outcome{name: "failed"}
}

// keepLease extends the lease for ten times its length, so a hung handler cannot keep its key forever.
func (a *attempt) keepLease(ctx context.Context) {
	a.extending.Lock()
	defer a.extending.Unlock()
	until := time.Now().Add(10 * a.lease)
	a.timer = time.AfterFunc(a.lease/3, func() {
		a.extending.Lock()
		defer a.extending.Unlock()
		if a.timer != nil && time.Now().Before(until) {
			a.guard.tryCall(ctx, claimTimeout, "extend", a.claim.scope, a.key, a.claim.fence, a.lease.Seconds())
			a.timer.Reset(a.lease / 3)
		}
	})
}

// finish records the handler's response, and returns what to send instead, if anything.
func (a *attempt) finish(ctx context.Context, response *recorder) *outcome {
	a.extending.Lock()
	if a.timer != nil {
		a.timer.Stop()
		a.timer = nil
	}
	a.extending.Unlock()
	if a.tx != nil && a.commit(ctx, response) {
		return nil
	}
	state := "none"
	if a.tx != nil || a.claim.lost {
		state = "ended"
	}
	var got outcome
	if _, err := a.guard.call(ctx, finishTimeout, "finish", a.describe(response, state), got.targets()...); err != nil {
		slog.ErrorContext(ctx, "payonce: could not record a response; its idempotency key may be in doubt", "error", err)
		return &outcome{name: "unconfirmed"}
	}
	if got.name == "completed" || got.name == "released" || got.name == "abandoned" {
		return nil
	}
	return &got
}

// commit ends the handler's transaction and reports whether it certainly committed.
func (a *attempt) commit(ctx context.Context, response *recorder) bool {
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	defer a.tx.close(ctx)
	if response.status >= http.StatusBadRequest {
		return false
	}
	var got outcome
	err := a.tx.unseal(ctx)
	if err == nil {
		err = a.guard.query(ctx, a.tx, "finish", a.describe(response, "open")...).Scan(got.targets()...)
	}
	if err == nil && got.name == "completed" {
		err = a.tx.confirm(ctx)
	}
	if err != nil {
		slog.ErrorContext(ctx, "payonce: could not commit the handler's transaction", "error", err)
	}
	return err == nil && got.name == "completed"
}

func (a *attempt) describe(response *recorder, transaction string) []any {
	body := response.body
	if int64(len(body)) > a.limit {
		body = nil
	}
	return []any{
		a.claim.scope, a.key, a.claim.fence, a.tookOver, a.target, a.hash[:],
		response.status, response.encodeHeaders(a.store), body,
		a.claim.released, transaction, a.recovers, a.legacy, a.ttl.Seconds(),
	}
}
