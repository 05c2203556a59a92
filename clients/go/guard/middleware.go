package guard

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"runtime/debug"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

type route struct {
	guard                         *Guard
	scope                         func(*http.Request) string
	recovers, transaction, legacy bool
	lease, ttl                    time.Duration
	limit                         int64
	store                         []string
	warned                        sync.Once
}

// Option configures a middleware.
type Option func(*route)

// Transaction commits the writes on Claim.Tx together with the response. After a failure
// the handler runs again, so calls to other services need Claim.DownstreamKey.
func Transaction() Option { return func(r *route) { r.transaction = true } }

// Recovers declares that the handler checks Claim.Recovered, so it may run again for a key in doubt.
func Recovers() Option { return func(r *route) { r.recovers = true } }

// Lease sets how long a claim outlives its process. The default is a minute.
func Lease(length time.Duration) Option { return func(r *route) { r.lease = length } }

// TTL sets how long a response is replayed. The default is a day.
func TTL(length time.Duration) Option { return func(r *route) { r.ttl = length } }

// Limit sets the bytes of the largest request body and stored response. The default is 1 MiB.
func Limit(size int64) Option { return func(r *route) { r.limit = size } }

// Store names more response headers to replay.
func Store(headers ...string) Option { return func(r *route) { r.store = append(r.store, headers...) } }

// Middleware runs a handler once per Idempotency-Key. Put it after authentication: scope
// identifies the caller, and a request with the scope "" is rejected. The handler's context
// keeps its deadline, but a disconnect does not cancel it. Invalid options panic.
func (g *Guard) Middleware(scope func(*http.Request) string, options ...Option) func(http.Handler) http.Handler {
	settings := &route{guard: g, scope: scope}
	for _, apply := range options {
		apply(settings)
	}
	return settings.validate().wrap
}

// Legacy is the middleware that package examples/middleware/nethttp exports as Guard. Unlike
// Guard.Middleware, it leaves requests with the scope "" unguarded and stores a 408.
// Its fields match the Options.
type Legacy struct {
	Pool     *pgxpool.Pool
	Scope    func(*http.Request) string
	Recovers bool
	Lease    time.Duration
	TTL      time.Duration
	Limit    int64
	Store    []string
	Schema   string
}

// Wrap guards a handler.
func (l Legacy) Wrap(next http.Handler) http.Handler {
	g, err := newGuard(cmp.Or(l.Schema, "guard"))
	if err != nil {
		panic(err)
	}
	g.claims = l.Pool
	settings := &route{guard: g, scope: l.Scope, legacy: true, recovers: l.Recovers, lease: l.Lease, ttl: l.TTL, limit: l.Limit, store: l.Store}
	return settings.validate().wrap(next)
}

func (s *route) validate() *route {
	const day = 24 * time.Hour
	s.lease, s.ttl, s.limit = cmp.Or(s.lease, time.Minute), cmp.Or(s.ttl, day), cmp.Or(s.limit, 1<<20)
	if s.scope == nil {
		panic("payonce: scope is required: it keeps one caller's responses from another")
	}
	if s.lease < time.Millisecond || s.lease > day || s.ttl < s.lease || s.ttl > 3650*day {
		panic("payonce: the lease must be a millisecond to a day; the TTL at least the lease and at most 3650 days")
	}
	return s
}

func (s *route) wrap(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.Method {
		case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
			next.ServeHTTP(w, r)
			return
		}
		switch scope := s.scope(r); {
		case scope != "":
			s.serve(w, r, scope, next)
		case s.legacy:
			s.warned.Do(func() {
				slog.Warn("payonce: a request without a scope is not guarded; Guard.Middleware rejects such requests")
			})
			next.ServeHTTP(w, r)
		default:
			slog.ErrorContext(r.Context(), "payonce: the scope is empty; does the guard run after authentication?")
			contract.Problems["scope_missing"].send(w)
		}
	})
}

func (s *route) serve(w http.ResponseWriter, r *http.Request, scope string, next http.Handler) {
	ctx := context.WithoutCancel(r.Context())
	read, instead := readRequest(w, r, s.limit, s.legacy)
	if outer, ok := ctx.Value(contextKey{}).(*Claim); ok && outer.scope == scope && outer.Key == read.key {
		outer.Release()
		panic("payonce: this request is guarded twice")
	}
	a := &attempt{route: s, request: read, claim: Claim{Key: read.key, guard: s.guard, scope: scope}}
	if instead == nil {
		instead = a.begin(ctx, w)
	}
	if instead != nil {
		instead.send(w, r)
		return
	}
	response := &recorder{w: w, header: w.Header().Clone(), body: []byte{}}
	a.run(ctx, response, r, next)
	if instead = a.finish(ctx, response); instead != nil {
		instead.send(w, r)
		return
	}
	response.send()
}

// run calls the handler. A panic before the response is complete ends the attempt and continues.
func (a *attempt) run(ctx context.Context, response *recorder, r *http.Request, next http.Handler) {
	work := context.WithValue(ctx, contextKey{}, &a.claim)
	if deadline, ok := r.Context().Deadline(); ok {
		var cancel context.CancelFunc
		work, cancel = context.WithDeadline(work, deadline)
		defer cancel()
	}
	returned := false
	defer func() {
		switch {
		case returned:
		case response.isComplete() && a.tx == nil:
			slog.ErrorContext(ctx, "payonce: a handler panicked after its response", "panic", recover(), "stack", string(debug.Stack()))
		default:
			a.finish(ctx, &recorder{w: response.w, status: http.StatusInternalServerError})
		}
	}()
	r = r.WithContext(work)
	r.Body = io.NopCloser(bytes.NewReader(a.body))
	next.ServeHTTP(response, r)
	returned = true
	if errors.Is(work.Err(), context.DeadlineExceeded) { // silence after a timeout is not a success
		response.WriteHeader(http.StatusGatewayTimeout)
	}
	response.WriteHeader(http.StatusOK)
}
