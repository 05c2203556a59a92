package guard

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/payonce/payonce/clients/go/internal/goroutine"
	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// Route holds the options of a guarded route. Only framework adapters use it directly.
type Route struct {
	source
	*memory
	guard                 *Guard
	findKey, describeBody func(*http.Request, []byte) string
	findSchema            func(*http.Request) string
	findNote              func(*http.Request, []byte) any
	jobNote               *any
	around                func(*Claim, func())
	classify              func(Response) Result

	recovers, optional, allowEmpty bool
	// strict decides what happens if a handler returns without writing a response. If it is true, the request fails. If it
	// is false, the response is 200, as in plain net/http.
	strict           bool
	lease, ttl, wait time.Duration
	limit            int64
	store            []string
	// invalid is the error of an option that cannot be applied, or nil.
	invalid error
}

// memory is the state that a route keeps between requests. Run creates a new Route for every job, so all jobs of a
// guard share one memory.
type memory struct {
	warned, warnedUnused, warnedScope sync.Once
	// beginsLate remembers whether the last request that claimed a key had to delay BEGIN until its handler's first
	// statement (see mustBeginLate). If so, the next request delays BEGIN too. If not, the next request sends BEGIN
	// together with its claim. Should the claim's result show that a delay was needed, the guard rolls back the empty
	// transaction and begins again later.
	beginsLate atomic.Bool
}

const day = 24 * time.Hour

// Route returns a Route with the given options. Invalid options panic.
func (g *Guard) Route(options ...Option) *Route {
	s, err := g.newRoute(day, new(memory), options)
	if err != nil {
		panic("payonce: " + err.Error())
	}
	if s.jobNote != nil {
		panic("payonce: JobNote is for Run; a route needs Note")
	}
	if !s.ownsPool {
		logSetupError(s.unusable)
	}
	return s
}

func (g *Guard) newRoute(defaultTTL time.Duration, learned *memory, options []Option) (*Route, error) {
	s := &Route{guard: g, memory: learned}
	for _, apply := range options {
		if apply == nil {
			return nil, errors.New("an option is nil")
		}
		apply(s)
	}
	s.lease, s.ttl, s.limit = cmp.Or(s.lease, time.Minute), cmp.Or(s.ttl, defaultTTL), cmp.Or(s.limit, 1<<20)
	switch {
	case s.lease < time.Millisecond || s.lease > day || s.ttl < s.lease || s.ttl > 3650*day:
		return nil, errors.New("the lease must be a millisecond to a day; the TTL at least the lease and at most 3650 days")
	case s.wait < 0:
		return nil, errors.New("the wait must not be negative")
	case s.findSchema != nil && s.connect == nil && s.unusable == nil:
		return nil, errors.New("TenantSchema needs a route with a transaction")
	case s.connect != nil && goroutine.Unsupported != nil:
		return nil, goroutine.Unsupported
	case s.db != nil:
		return s, errors.Join(errNoRowsField, errNoCauseField, s.invalid)
	}
	return s, s.invalid
}

// Surround lets a data layer's adapter run code around the handler, on the handler's goroutine.
func (s *Route) Surround(around func(claim *Claim, handler func())) { s.around = around }

// Begin claims the key of a request. If it returns an attempt, run the handler with Attempt.Run and then call
// Attempt.End. If attempt is nil and proceed is true, run the handler unguarded. If proceed is false, Begin has already
// sent a replay or an error response.
func (s *Route) Begin(w http.ResponseWriter, r *http.Request, findScope func() string) (attempt *Attempt, proceed bool) {
	if isSafeMethod(r) {
		return nil, true
	}
	ctx, scope := context.WithoutCancel(r.Context()), findScope()
	standsIn := testmode.IsStandingIn()
	var read request
	var instead *outcome
	if optional := s.optional || standsIn; scope != "" || optional {
		read, instead = s.readRequest(w, r, optional)
	}
	if scope == "" && !standsIn && (!s.optional || read.key != "") {
		slog.ErrorContext(ctx, "payonce: the scope or a part of it is empty; does the guard run after authentication?")
		instead = &outcome{name: "scope_missing"}
	}
	if scope == "" && standsIn && read.key != "" {
		s.warnedScope.Do(func() {
			slog.WarnContext(ctx, "payonce: the scope or a part of it is empty, so the real guard would reject this request", "path", r.URL.Path)
		})
	}
	if outer := FromContext(ctx); outer != nil && outer.attempt != nil && instead == nil && outer.Scope == scope && outer.Key == read.key {
		outer.Release()
		panic("payonce: this request is guarded twice")
	}
	a := &Attempt{recorder: recorder{w: w, header: w.Header().Clone()}, incoming: r, ctx: ctx}
	a.route, a.request, a.label = s, read, slog.String("path", r.URL.Path)
	a.claim = Claim{Key: read.key, attempt: &a.attempt, Scope: scope}
	if s.connect == nil {
		a.marker, _ = ctx.Value(markerKey{}).(*marker)
	}
	if read.key != "" {
		a.shield = findShield(ctx)
	}
	switch {
	case s.connect == nil && a.marker == nil && !standsIn && testmode.Resets.Load() == 0:
		slog.ErrorContext(ctx, "payonce: the request has not passed through StoreResponses, so the handler did not "+
			"run; serve guard.StoreResponses(router), or first register guardgin.StoreResponses in Gin, or "+
			"guardecho.StoreResponses in Echo", a.label)
		instead = &outcome{name: "failed"}
	case instead != nil:
	case !a.findTenant(ctx) && !standsIn:
		instead = &outcome{name: "scope_missing"}
	case !a.readNote(ctx):
		instead = &outcome{name: "failed"}
	default:
		work, cancel := keepDeadline(r.Context())
		defer cancel()
		instead = a.open(r.Context(), work)
	}
	if instead != nil {
		instead.send(w, r, s.guard)
		return nil, false
	}
	return a, true
}

func isSafeMethod(r *http.Request) bool {
	switch r.Method {
	case http.MethodGet, http.MethodHead, http.MethodOptions, http.MethodTrace:
		return true
	}
	return false
}

// limitPoolWait returns how long a request waits for a connection.
func (s *Route) limitPoolWait() time.Duration {
	return max(min(s.lease/2, finishTimeout), s.guard.limitClaim())
}

// keepDeadline returns a context that ends at the request's deadline, but not when its client leaves.
func keepDeadline(request context.Context) (context.Context, context.CancelFunc) {
	if deadline, ok := request.Deadline(); ok {
		return context.WithDeadline(context.WithoutCancel(request), deadline)
	}
	return context.WithoutCancel(request), func() {}
}

// watchPoolWait returns the context for borrowing a connection. It ends if work ends while the pool is full, so that
// a request which the application has given up claims no key later.
func (s *Route) watchPoolWait(work context.Context) (_ context.Context, stop func()) {
	if work.Done() == nil || s.pool == nil && s.db == nil {
		return context.WithoutCancel(work), func() {}
	}
	waiting, cancel := context.WithCancelCause(context.WithoutCancel(work))
	forget := context.AfterFunc(work, func() {
		if _, isFull := s.inspectPool(); isFull {
			cancel(errPoolFull)
		}
	})
	return waiting, func() {
		forget()
		cancel(nil)
	}
}

// begin begins a transaction without a claim.
func (s *Route) begin(ctx context.Context, tenant string) (*transaction, error) {
	return s.borrow(ctx, func(ctx context.Context, tx *transaction) (bool, error) {
		return true, tx.send(ctx, true, tx.listBegin(tenant)...)
	})
}

// borrow takes a connection, calls use with it, and retries after transient errors. If use returns true and no error,
// borrow returns the connection to its caller. Otherwise the connection goes back to the pool.
func (s *Route) borrow(ctx context.Context, use func(context.Context, *transaction) (keep bool, err error)) (kept *transaction, err error) {
	// A full pool is not a database failure, so the wait for a free connection may last longer than the claim timeout.
	waiting, cancel := context.WithTimeout(ctx, s.limitPoolWait())
	defer cancel()
	err = retry(ctx, s.guard.limitClaim(), func(ctx context.Context) error {
		s.guard.borrowing.Add(1)
		conn, err := s.connect(waiting)
		s.guard.borrowing.Add(-1)
		// If watchPoolWait ended the wait, the pool was full then, even if a connection has been freed since.
		if err != nil && !errors.Is(err, errPoolFull) && errors.Is(context.Cause(waiting), errPoolFull) {
			return errPoolFull
		}
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), s.guard.limitClaim())
		defer cancel()
		tx := newTransaction(conn, s.inTest)
		if keep, err := use(ctx, tx); err != nil || !keep {
			tx.release(ctx)
			return err
		}
		kept = tx
		return nil
	})
	return kept, err
}
