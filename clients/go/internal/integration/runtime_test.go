package integration

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/internal/goroutine"
)

// The pool fills just after the first handler's lease has ended. A request waits for half a lease.
func TestStuckHandlerIsCancelledBeforeOthersTimeOut(t *testing.T) {
	const lease = 12 * time.Second
	f := newFixture(t)
	t.Parallel()
	f.guard.SetClaimTimeout(lease / 2)
	options := []guard.Option{guard.JoinPool(f.openPool("2")), guard.Lease(lease)}
	ended := make(chan struct{})
	var running sync.WaitGroup
	defer running.Wait()
	defer close(ended)
	for _, pause := range []time.Duration{lease + lease/60, 0} {
		stuck, started := *f, make(chan struct{})
		stuck.key = newName()
		running.Go(func() {
			stuck.serveAndLeave(func(ctx context.Context) error {
				close(started)
				select {
				case <-ctx.Done():
				case <-ended:
				}
				return errTimeout
			}, options...)
		})
		<-started
		time.Sleep(pause)
	}
	f.expect(f.order(http.StatusCreated, options...), 1, "201")
}

// The handler ends between the first probe of its pool and the second. Nobody else wants its connection.
func TestSlowHandlerKeepsAPoolThatNobodyWaitsFor(t *testing.T) {
	const lease = 12 * time.Second
	f := newFixture(t)
	t.Parallel()
	f.guard.SetClaimTimeout(lease / 2)
	f.serveAndLeave(func(ctx context.Context) error {
		select {
		case <-ctx.Done():
			t.Error(context.Cause(ctx))
		case <-time.After(lease + lease/3):
		}
		return nil
	}, guard.JoinPool(f.openPool("1")), guard.Lease(lease))
}

func TestWaitForAConnectionEndsWithTheWork(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		db := open(1)
		holder := *f
		holder.key = newName()
		defer holder.holdKey(db.join)()
		late := func() context.Context {
			ctx, cancel := context.WithTimeout(f.t.Context(), 50*time.Millisecond)
			f.t.Cleanup(cancel)
			return ctx
		}
		log := f.captureLog()
		request := httptest.NewRequestWithContext(late(), http.MethodPost, "/", nil)
		request.Header.Set("Idempotency-Key", f.key)
		f.serve(f.refuse, db.join).ServeHTTP(httptest.NewRecorder(), request)
		_, _, err := guard.Run(late(), f.guard, "jobs", f.key, nil, give(1), db.join)
		if !errors.Is(err, guard.ErrUnavailable) || !errors.Is(err, context.DeadlineExceeded) {
			f.t.Errorf("the job returned %v", err)
		}
		f.expectLog(log, 2, "is in use (1): context canceled") // and not the guard's own deadline
		f.await(0, countKeys, f.key)
	})
}

func TestWaitForAConnectionOutlivesTheClient(t *testing.T) {
	f := newFixture(t)
	join, holder := guard.JoinPool(f.openPool("1")), *f
	holder.key = newName()
	time.AfterFunc(200*time.Millisecond, holder.holdKey(join))
	client, leave := context.WithCancel(t.Context())
	leave()
	request := httptest.NewRequestWithContext(client, http.MethodPost, "/", strings.NewReader("request_no="+f.key))
	request.Header.Set("Idempotency-Key", f.key)
	f.order(http.StatusCreated, join).ServeHTTP(httptest.NewRecorder(), request)
	f.expect(f.serve(f.refuse, join), 1, "201 replay")
}

func TestPanicDuringARenewalIsLogged(t *testing.T) {
	for _, hasTransaction := range []bool{true, false} {
		f := newFixture(t)
		var panics atomic.Int32
		config := must(pgxpool.ParseConfig(appURL))
		config.ConnConfig.Tracer = panickingTracer{&panics}
		f.useGuard(must(guard.NewWithConfig(t.Context(), config, "guard")))
		options := []guard.Option{guard.Lease(shortLease)}
		if hasTransaction {
			options = append(options, guard.Transaction())
		}
		f.expect(f.serve(func(context.Context) error {
			panics.Store(1)
			f.awaitRenewals()
			return nil
		}, options...), 0, "201", "201 replay")
		if panics.Load() > 0 {
			t.Error("the tracer did not panic")
		}
	}
}

// panickingTracer panics as often as its counter says, when a connection is taken from the pool.
type panickingTracer struct{ left *atomic.Int32 }

func (p panickingTracer) TraceAcquireStart(
	ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData,
) context.Context {
	if p.left.Add(-1) >= 0 {
		panic("the tracer is broken")
	}
	return ctx
}

func (panickingTracer) TraceAcquireEnd(context.Context, *pgxpool.Pool, pgxpool.TraceAcquireEndData) {}

func (panickingTracer) TraceQueryStart(ctx context.Context, _ *pgx.Conn, _ pgx.TraceQueryStartData) context.Context {
	return ctx
}

func (panickingTracer) TraceQueryEnd(context.Context, *pgx.Conn, pgx.TraceQueryEndData) {}

func TestStackTraceWithoutAnIDStopsTheStartup(t *testing.T) {
	f := newFixture(t)
	defer func(original error) { goroutine.Unsupported = original }(goroutine.Unsupported)
	goroutine.Unsupported = goroutine.CheckTrace([]byte("goroutine [running]:\n"))
	f.expect(f.serve(func(context.Context) error { return nil }), 0, "201")
	_, _, err := guard.Run(t.Context(), f.guard, "jobs", f.key, nil, give(1), guard.JoinDB(f.db))
	f.expectError(err, runtime.Version())
	defer func() {
		if message, _ := recover().(string); !strings.Contains(message, runtime.Version()) {
			t.Errorf("the route's panic was %q", message)
		}
	}()
	f.serve(f.refuse, guard.JoinDB(f.db))
}
