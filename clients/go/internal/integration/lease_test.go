package integration

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/payonce/payonce/clients/go/guard"
)

const shortLease = 1500 * time.Millisecond

// serveAndLeave runs a request whose client disconnects as soon as the handler starts.
func (f *fixture) serveAndLeave(handler func(context.Context) error, options ...guard.Option) {
	client, leave := context.WithCancel(f.t.Context())
	defer leave()
	request := httptest.NewRequestWithContext(client, http.MethodPost, "/", strings.NewReader("request_no="+f.key))
	request.Header.Set("Idempotency-Key", f.key)
	f.serve(func(ctx context.Context) error {
		leave()
		return handler(ctx)
	}, options...).ServeHTTP(httptest.NewRecorder(), request)
}

// awaitRenewals returns once the key's first lease is over, and a fresh renewal holds the key.
func (f *fixture) awaitRenewals() {
	f.t.Helper()
	f.await(1, `SELECT count(*) FROM guard.idempotency_keys AS k LEFT JOIN guard.renewals AS r USING (scope, key, fence)
		WHERE key = $1 AND k.created_at + $2::interval < now()
		  AND greatest(k.lease_until, r.lease_until) > now() + 0.7 * $2::interval`, f.key, shortLease)
}

// The handler has its pool's only connection, so each renewal needs a connection of its own.
func TestSlowHandlerKeepsItsKey(t *testing.T) {
	levels := []string{"serializable", "repeatable read", "read committed"}
	forEachLayer(t, func(f *fixture, open func(int, ...string) layer) {
		levels = append(levels[1:], levels[0])
		db, other := open(1, "application_name", f.key, "default_transaction_isolation", levels[0]), open(1)
		f.t.Parallel()
		f.expect(f.serve(func(ctx context.Context) error {
			f.check(db.run(ctx)(f.writeOrder()))
			f.awaitRenewals()
			f.expect(f.serve(f.refuse, other.join), 0, inProgress)
			return nil
		}, db.join, guard.Lease(shortLease)), 1, "201", "201 replay")
		f.await(1, "SELECT count(*) FROM pg_stat_activity WHERE application_name = $1", f.key)
	})
}

func TestRenewalUsesTheClaimsDatabaseAndLeavesNoConnection(t *testing.T) {
	for kind, size := range map[string]int{"pgx": 2, "wrapped driver": 2, "sql": 1} {
		if kind == "sql" && listPools()[0] == "pq" {
			size = 2 // Only pgx reveals the settings of a full pool.
		}
		run(t, kind, func(f *fixture) {
			f.t.Parallel()
			f.useGuard(must(guard.New(f.t.Context(), addSettings("dbname", "absent"))))
			db := f.openLayer(kind, addSettings("application_name", f.key), size)
			finish := f.holdKey(db.join, guard.Lease(shortLease))
			f.awaitRenewals()
			finish()
			f.await(1, "SELECT count(*) FROM pg_stat_activity WHERE application_name = $1", f.key)
		})
	}
}

func TestHungHandlerLosesItsKey(t *testing.T) {
	f := newFixture(t)
	f.expect(f.serve(func(ctx context.Context) error {
		f.insert(ctx)
		if got := f.sendWhile(f.order(http.StatusCreated, guard.JoinDB(f.db)), f.key, inProgress); got != "201" {
			t.Errorf("the retry got %q", got)
		}
		return nil
	}, guard.JoinDB(f.db), guard.Lease(100*time.Millisecond)), 1, "201 replay")
}

func TestHandlerOutlivesItsClient(t *testing.T) {
	f := newFixture(t)
	f.serveAndLeave(func(ctx context.Context) error {
		f.awaitRenewals()
		time.Sleep(shortLease / 2)
		f.insert(ctx)
		return ctx.Err()
	}, guard.JoinDB(f.db), guard.Lease(shortLease))
	f.expect(f.serve(f.refuse, guard.JoinDB(f.db)), 1, "201 replay")
}

func TestHungHandlerWithoutAClientIsCancelled(t *testing.T) {
	f := newFixture(t)
	f.serveAndLeave(func(ctx context.Context) error {
		f.insert(ctx)
		<-ctx.Done()
		f.expectError(context.Cause(ctx), "ten leases")
		return ctx.Err()
	}, guard.JoinDB(f.db), guard.Lease(20*time.Millisecond))
	f.expect(f.serve(f.refuse, guard.JoinDB(f.db)), 0, "409 outcome_unknown")
}

func TestHandlerThatWaitsForItselfEnds(t *testing.T) {
	for reason, size := range map[string]string{"its pool is exhausted": "1", "it blocks another session": "3"} {
		run(t, reason, func(f *fixture) {
			f.t.Parallel()
			pool, ledger := f.openPool(size), f.addLedger("public", "1")
			f.serveAndLeave(func(ctx context.Context) error {
				must(guard.FromContext(ctx).Tx.Exec(ctx, "LOCK "+ledger))
				_, err := pool.Exec(ctx, "SELECT FROM "+ledger)
				f.expectError(context.Cause(ctx), reason)
				return err
			}, guard.JoinPool(pool), guard.Lease(shortLease))
			f.expect(f.serve(f.refuse, guard.JoinPool(pool)), 0, "409 outcome_unknown")
		})
	}
}
