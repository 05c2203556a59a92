package integration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgorm"
	"github.com/payonce/payonce/clients/go/guardtest"
)

// expectJob runs a job with the fixture's key. want is either the expected error, or the expected value and replay flag
// as text, such as "5 false".
func expectJob[T any](f *fixture, want any, work func(context.Context, *guard.Claim) (T, error), options ...guard.Option) {
	f.t.Helper()
	f.guard.SetClaimTimeout(time.Minute)
	value, replayed, err := guard.Run(f.t.Context(), f.guard, "jobs", f.key, nil, work, options...)
	wantErr, _ := want.(error)
	if got := fmt.Sprint(value, " ", replayed); !errors.Is(err, wantErr) || err == nil && got != want {
		f.t.Errorf("got %s and %v, want %v", got, err, want)
	}
}

func give[T any](value T) func(context.Context, *guard.Claim) (T, error) {
	return func(context.Context, *guard.Claim) (T, error) { return value, nil }
}

type panicky struct{}

func (panicky) MarshalJSON() ([]byte, error) { panic("cannot encode") }

func TestJobResults(t *testing.T) {
	type receipt struct {
		ID     int64
		secret string
	}
	run(t, "decoded for the first caller too", func(f *fixture) {
		expectJob(f, "{9007199254740993 } false", give(receipt{9007199254740993, "s"}))
		expectJob(f, "{9007199254740993 } true", give(receipt{}))
		expectJob(f, guard.ErrResultNotStored, give("another type"))
		f.await(1095, selectLifetime, f.key)
	})
	run(t, "not decodable", func(f *fixture) {
		expectJob(f, "&{ 0 -1} false", give[io.Reader](strings.NewReader("")))
		expectJob(f, guard.ErrResultNotStored, give[any](nil))
	})
	run(t, "panic in the encoder", func(f *fixture) {
		expectJob(f, "{} false", give(panicky{}))
		expectJob(f, guard.ErrResultNotStored, give(panicky{}))
	})
	run(t, "resolved as a failure", func(f *fixture) {
		f.administer(`SELECT guard.complete('jobs', $1, fence, 402, NULL, '1') FROM guard.claim('jobs', $1, 'RUN', sha256('null'))`, f.key)
		expectJob(f, guard.ErrResultNotStored, give(1))
		_, _, err := guard.Run(f.t.Context(), f.guard, "jobs", f.key, nil, give(1))
		f.expectError(err, "status 402")
	})
	run(t, "long number", func(f *fixture) { expectJob(f, "9007199254740993 false", give[any](int64(9007199254740993))) })
	run(t, "at the limit", func(f *fixture) { expectJob(f, "<> false", give("<>"), guard.Limit(4)) })
	run(t, "released", func(f *fixture) {
		expectJob(f, "1 false", func(_ context.Context, claim *guard.Claim) (int, error) { claim.Release(); return 1, nil })
		expectJob(f, "2 false", give(2))
	})
}

func TestJobThatPanicsIsInDoubt(t *testing.T) {
	f := newFixture(t)
	defer func() {
		f.expectError(fmt.Errorf("%v", recover()), "in the job")
		expectJob(f, guard.ErrInDoubt, give(1))
		expectJob(f, "true false", func(_ context.Context, claim *guard.Claim) (bool, error) { return claim.Recovered, nil }, guard.Recovers())
	}()
	expectJob(f, nil, func(context.Context, *guard.Claim) (int, error) { panic("in the job") })
}

func TestCancelledJob(t *testing.T) {
	cancelInside := func(f *fixture, result error) error {
		ctx, cancel := context.WithCancel(f.t.Context())
		defer cancel()
		f.guard.SetClaimTimeout(time.Minute)
		_, _, err := guard.Run(ctx, f.guard, "jobs", f.key, nil, func(ctx context.Context, _ *guard.Claim) (int, error) {
			cancel()
			<-ctx.Done()
			return 1, result
		}, guard.Recovers(), guard.Lease(time.Hour))
		return err
	}
	run(t, "a failure keeps its lease", func(f *fixture) {
		f.expectError(cancelInside(f, context.Canceled), "canceled")
		expectJob(f, guard.ErrInProgress, give(2), guard.Recovers())
	})
	run(t, "a success is stored", func(f *fixture) {
		f.check(cancelInside(f, nil))
		expectJob(f, "1 true", give(2))
	})
	run(t, "during the claim", func(f *fixture) {
		pool := f.openPool("1")
		conn := must(pool.Acquire(f.t.Context()))
		ctx, cancel := context.WithTimeout(f.t.Context(), 100*time.Millisecond)
		defer cancel()
		context.AfterFunc(ctx, conn.Release)
		f.guard.SetClaimTimeout(time.Minute)
		_, _, err := guard.Run(ctx, f.guard, "jobs", f.key, nil, give(1), guard.JoinPool(pool))
		f.expectError(err, "deadline exceeded")
		expectJob(f, "2 false", give(2))
	})
	run(t, "just before a connection is freed", func(f *fixture) {
		config, tracer := f.openPool("1").Config(), &lateReleaser{}
		config.ConnConfig.Tracer = tracer
		pool := must(pgxpool.NewWithConfig(f.t.Context(), config))
		defer pool.Close()
		tracer.held = must(pool.Acquire(f.t.Context()))
		defer tracer.held.Release()
		ctx, cancel := context.WithTimeout(f.t.Context(), 100*time.Millisecond)
		defer cancel()
		f.guard.SetClaimTimeout(time.Minute)
		_, _, err := guard.Run(ctx, f.guard, "jobs", f.key, nil, give(1), guard.JoinPool(pool))
		f.expectError(err, "deadline exceeded")
		expectJob(f, "2 false", give(2))
	})
}

// lateReleaser frees a connection at the moment when a wait for one has failed.
type lateReleaser struct {
	pgx.QueryTracer // The test sends no query on its pool.
	held            *pgxpool.Conn
}

func (*lateReleaser) TraceAcquireStart(ctx context.Context, _ *pgxpool.Pool, _ pgxpool.TraceAcquireStartData) context.Context {
	return ctx
}

func (r *lateReleaser) TraceAcquireEnd(_ context.Context, _ *pgxpool.Pool, data pgxpool.TraceAcquireEndData) {
	if data.Err != nil {
		r.held.Release()
	}
}

func TestJobJoinsEachLayer(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		db := open(1)
		write := func(result error, then string) func(context.Context, *guard.Claim) (int, error) {
			return func(ctx context.Context, _ *guard.Claim) (int, error) {
				f.check(db.run(ctx)(f.writeOrder()))
				_ = db.run(ctx)(then)
				return 1, result
			}
		}
		expectJob(f, errDeclined, write(errDeclined, "SELECT 1"), db.join)
		expectJob(f, guard.ErrCommitFailed, write(nil, "SELECT 1 / 0"), db.join)
		expectJob(f, guard.ErrCommitFailed, write(nil, "ROLLBACK"), db.join)
		f.expect(nil, 0)
		expectJob(f, "1 false", write(nil, "SELECT 1"), db.join)
		expectJob(f, "1 true", write(nil, "SELECT 1"), db.join)
		f.expect(nil, 1)
	})
}

// A handler runs a job and then rolls back. The job's result has already been committed, so the rows that the job wrote
// must survive too.
func TestJobStaysOutOfTheRoutesTransaction(t *testing.T) {
	for _, name := range []string{"WrapPool", "JoinAll", "JoinAll with a transaction"} {
		run(t, name, func(f *fixture) {
			pool, db := f.openPool("2"), must(gorm.Open(postgres.New(postgres.Config{Conn: f.db})))
			join, options := guardgorm.JoinAll(db), []guard.Option(nil)
			write := func(ctx context.Context) error { return db.WithContext(ctx).Exec(f.writeOrder()).Error }
			switch name {
			case "WrapPool":
				join = guard.JoinPool(pool)
				write = func(ctx context.Context) error { _, err := guard.WrapPool(pool).Exec(ctx, f.writeOrder()); return err }
			case "JoinAll with a transaction":
				options = append(options, join)
			}
			f.guard.SetClaimTimeout(time.Minute)
			f.expect(f.serve(func(outer context.Context) error {
				_, _, err := guard.Run(outer, f.guard, "jobs", f.key, nil, func(ctx context.Context, _ *guard.Claim) (any, error) {
					f.expectError(write(outer), "a transaction that began before it")
					return nil, errors.Join(write(ctx), write(context.Background()))
				}, options...)
				f.check(errors.Join(err, write(outer)))
				return errDeclined
			}, join), 2, "402")
		})
	}
}

func TestJobWithoutTheSQLNamesTheCause(t *testing.T) {
	f := newFixture(t)
	f.useSchema("not_installed")
	f.guard.SetClaimTimeout(time.Minute)
	_, _, err := guard.Run(t.Context(), f.guard, "jobs", f.key, nil, give(1))
	f.expectError(err, "does not have the guard's SQL")
	expectJob(f, guard.ErrSetup, give(1))
}

func TestInvalidJobsDoNotRun(t *testing.T) {
	for _, name := range []string{"real", "stand-in"} {
		run(t, name, func(f *fixture) {
			if name == "stand-in" {
				guardtest.StandIn(f.t)
			} else {
				expectJob(f, guard.ErrInvalidArgument, give(1), guard.JoinPool(nil))
			}
			for _, option := range []guard.Option{nil, guard.Lease(-1), guard.TTL(time.Second), guard.Wait(-1), guard.Limit(-1), guard.Optional(), guard.FingerprintJSON()} {
				expectJob(f, guard.ErrInvalidArgument, give(1), option)
			}
			expectJob[int](f, guard.ErrInvalidArgument, nil)
			expectJob(f, "1 false", give(1))
			longest := f.key + strings.Repeat("茶", 255-len(f.key))
			for _, f.key = range []string{"", "a\x00", "\xff", longest + "a"} {
				expectJob(f, guard.ErrInvalidArgument, give(1))
				_, _, err := guard.Run(f.t.Context(), f.guard, f.key, "key", nil, give(1))
				f.expectError(err, "invalid argument")
			}
			f.key = longest
			expectJob(f, "1 false", give(1))
		})
	}
}

func TestStandInRunsEveryJob(t *testing.T) {
	f := newFixture(t)
	guardtest.StandIn(t)
	f.guard = must(guard.New(t.Context(), ""))
	expectJob(f, "1 false", give(1), guard.Transaction())
	expectJob(f, "map[A:2] false", give[any](struct{ A int }{2}))
	expectJob(f, "{} false", give(panicky{}))
	recovered, _, err := guard.Run(guardtest.WithClaim(t.Context(), &guard.Claim{Recovered: true}), f.guard, "jobs", f.key, nil,
		func(_ context.Context, claim *guard.Claim) (bool, error) { return claim.Recovered, nil })
	if !recovered {
		t.Errorf("the job did not get the test's claim: %v", err)
	}
}

func TestResetFreesAJob(t *testing.T) {
	f, schema := newFixture(t), newName()
	f.install(schema)
	f.useSchema(schema)
	for range 2 {
		expectJob(f, "1 false", give(1))
		guardtest.ResetSchema(t, adminURL, schema)
	}
}
