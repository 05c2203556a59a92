package integration

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/clients/go/guard"
)

const countKeys = "SELECT count(*) FROM guard.idempotency_keys WHERE key = $1"

func (f *fixture) refuse(context.Context) error {
	f.t.Error("the handler ran")
	return nil
}

func TestClaimIsCommittedOnTheApplicationsPool(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		db := open(1)
		f.guard.Close()
		f.expect(f.serve(func(ctx context.Context) error {
			if f.read(countKeys, f.key) != 1 {
				f.t.Error("another connection does not see the claim")
			}
			return db.run(ctx)(f.writeOrder())
		}, db.join), 1, "201", "201 replay")
	})
}

func TestDuplicateWithAnotherLeaseIsRefused(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		db := open(2)
		f.expect(f.serve(func(ctx context.Context) error {
			if got := f.send(f.serve(f.refuse, db.join, guard.Lease(2*time.Minute)), f.key); got != inProgress {
				f.t.Errorf("the duplicate got %q", got)
			}
			return db.run(ctx)(f.writeOrder())
		}, db.join, guard.Lease(time.Minute)), 1, "201")
	})
}

func TestSlowProviderAndSmallPoolChargeOnlyWhatIsStored(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		f.t.Parallel()
		db, other := open(1), newName()
		f.expect(f.serve(func(ctx context.Context) error {
			f.guard.SetClaimTimeout(time.Millisecond)
			if got := f.send(f.serve(f.refuse, db.join, guard.Lease(time.Second)), other); got != "503 server_busy" || f.read(countKeys, other) != 0 {
				f.t.Errorf("a request without a connection got %q, or left its key", got)
			}
			return db.run(ctx)(f.writeOrder())
		}, db.join), 1, "201")
	})
}

// The pool logs in with a role that has no privileges, and the handler switches to a role that may call the guard.
func TestRoleThatTheHandlerSets(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		login := newName()
		f.administer("CREATE ROLE " + login + " LOGIN NOINHERIT PASSWORD '" + login + "' IN ROLE " + appRole)
		db := open(1, "user", login)
		for result, summaries := range map[error][]string{nil: {"201", "201 replay"}, errDeclined: {"402", "402 replay"}} {
			var calls atomic.Int64
			f.key = newName()
			f.expect(f.serve(func(ctx context.Context) error {
				calls.Add(1)
				return errors.Join(db.run(ctx)("SET LOCAL ROLE "+appRole), db.run(ctx)(f.writeOrder()), result)
			}, db.join), map[error]int{nil: 1}[result], summaries...)
			locks := f.read("SELECT count(*) FROM pg_locks JOIN pg_stat_activity USING (pid) WHERE locktype = 'advisory' AND usename = $1", login)
			if calls.Load() != 1 || locks != 0 {
				f.t.Errorf("the handler ran %d times and left %d locks", calls.Load(), locks)
			}
		}
		// If the login role cannot switch to a role that may call the guard, no response could be stored, so the handler must
		// not run.
		f.administer("REVOKE " + appRole + " FROM " + login)
		f.key = newName()
		f.expect(f.serve(f.refuse, db.join), 0, "500 internal_error")
	})
}

func TestRetryAfterACrashIsRecovered(t *testing.T) {
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		name := newName()
		crashing, db := open(1, "application_name", name), open(1)
		request := httptest.NewRequestWithContext(f.t.Context(), http.MethodPost, "/", strings.NewReader("request_no="+f.key))
		request.Header.Set("Idempotency-Key", f.key)
		f.guard.SetClaimTimeout(time.Minute)
		attempt, _ := f.guard.Route(crashing.join).Begin(httptest.NewRecorder(), request, func() string { return "alice" })
		defer attempt.End() // Until this runs, the attempt makes no more calls to the database.
		f.administer("SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE application_name = $1", name)
		if got := f.send(f.serve(f.refuse, db.join), f.key); got != inProgress {
			f.t.Errorf("got %q during the lease", got)
		}
		f.administer("UPDATE guard.idempotency_keys SET lease_until = locked_at WHERE key = $1", f.key)
		f.body = "another"
		f.expect(f.serve(f.refuse, db.join), 0, reused)
		f.body = ""
		f.expect(f.serve(func(ctx context.Context) error {
			if !guard.FromContext(ctx).Recovered {
				f.t.Error("the retry does not know of the crash")
			}
			return db.run(ctx)(f.writeOrder())
		}, db.join), 1, "201", "201 replay")
	})
}

// The synchronous standby does not exist, so commits hang until the test cancels their wait. They are then committed
// on the primary only, and a failover could lose them. Both a new request and a replay must therefore get 503.
func TestStandbyMustConfirmClaimsAndReplays(t *testing.T) {
	newFixture(t).nameAbsentStandby()
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		stored := newName()
		if got := f.send(f.serve(func(context.Context) error { return nil }, open(1).join), stored); got != "201" {
			f.t.Fatal(got)
		}
		f.guard = must(guard.New(f.t.Context(), addSettings("synchronous_commit", "on")))
		defer f.guard.Close()
		handler, results := f.serve(f.refuse, open(1, "synchronous_commit", "on").join), make(chan string, 1)
		for _, key := range []string{stored, f.key} {
			go func() { results <- f.send(handler, key) }()
			for ; len(results) == 0; time.Sleep(10 * time.Millisecond) {
				f.administer("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep' AND datname = current_database()")
			}
			if got := <-results; got != unavailable {
				f.t.Errorf("got %q", got)
			}
		}
	})
}

func TestDiscardedStatementsArePreparedAgain(t *testing.T) {
	f, ctx := newFixture(t), t.Context()
	config := must(pgxpool.ParseConfig(appURL))
	config.MaxConns = 1
	pool := must(pgxpool.NewWithConfig(ctx, config))
	defer pool.Close()
	handler := f.order(http.StatusCreated, guard.JoinPool(pool))
	for _, discard := range []func(*pgx.Conn) error{
		func(conn *pgx.Conn) error { return conn.DeallocateAll(ctx) },
		func(conn *pgx.Conn) error { _, err := conn.Exec(ctx, "DISCARD ALL"); return err },
	} {
		f.key = newName()
		f.expect(handler, 1, "201")
		f.check(pool.AcquireFunc(ctx, func(conn *pgxpool.Conn) error { return discard(conn.Conn()) }))
		f.key = newName()
		f.expect(handler, 1, "201", "201 replay")
	}
}

func TestUnreadRowsOfPgxCommitNothing(t *testing.T) {
	f := newFixture(t)
	f.expect(f.serve(func(ctx context.Context) error {
		f.insert(ctx)
		_, err := guard.FromContext(ctx).Tx.Query(ctx, "SELECT generate_series(1, 3)") //nolint:sqlclosecheck // the mistake under test
		return err
	}, guard.Transaction()), 0, "500 internal_error", "500 internal_error")
}
