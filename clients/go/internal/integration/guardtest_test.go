package integration

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgorm"
	"github.com/payonce/payonce/clients/go/guardtest"
)

func TestStandInKeepsTheTransaction(t *testing.T) {
	forEachJoin(t, func(f *fixture, join guard.Option) {
		guardtest.StandIn(f.t)
		f.useSchema("not_installed")
		f.expect(f.order(http.StatusPaymentRequired, join), 0, "402", "402")
		f.expect(f.order(http.StatusCreated, join, guard.Recovers()), 2, "201", "201")
		if got := f.send(f.order(http.StatusCreated, join), ""); got != "201" {
			f.t.Errorf("got %q without a key", got)
		}
		f.key = newName()
		f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
			for _, commit := range []bool{false, true, false} {
				f.check(f.nest(r.Context(), "SELECT 1", commit))
			}
			w.WriteHeader(http.StatusCreated)
		}, join), 1, "201")
		f.expect(f.wrap(func(w http.ResponseWriter, r *http.Request) {
			f.insert(r.Context())
			_ = endings["failed statement"](r.Context(), guard.Of(r))
			w.WriteHeader(http.StatusCreated)
		}, join), 1, "500 internal_error")
	})
}

func TestStandInNeedsNoDatabase(t *testing.T) {
	var handler http.Handler
	run(t, "during the test", func(f *fixture) {
		guardtest.StandIn(f.t)
		f.guard = must(guard.New(f.t.Context(), ""))
		defer f.guard.Close()
		f.check(f.guard.Check(f.t.Context()))
		for _, join := range []guard.Option{guard.JoinPool(nil), guard.Join(nil), guardgorm.Join(nil), guard.Transaction()} {
			downstreamKeys := map[string]int{}
			handler = f.guard.Middleware(func(*http.Request) string { return "" }, join)(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				f.check(guard.Of(r).HoldSQL(r.Context(), nil))
				downstreamKeys[guard.Of(r).Key+guard.Of(r).DownstreamKey]++
				w.WriteHeader(http.StatusCreated)
			}))
			if f.expect(handler, 0, "201", "201"); len(downstreamKeys) != 1 {
				f.t.Errorf("one key had the downstream keys %v", downstreamKeys)
			}
		}
		for range 2 {
			if !must(f.guard.Once(f.t.Context(), "jobs", f.key, time.Hour, func(pgx.Tx) error { return nil })) ||
				!must(f.guard.OnceInSQL(f.t.Context(), nil, "jobs", f.key, time.Hour)) {
				f.t.Error("the stand-in de-duplicated a job")
			}
		}
	})
	f := newFixture(t)
	f.expect(handler, 0, "400 scope_missing")
	_, err := guard.New(t.Context(), "")
	f.expectError(err, "needs a database URL")
}

func TestDirectCall(t *testing.T) {
	f, request := newFixture(t), httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/", nil)
	func() {
		defer func() { f.expectError(fmt.Errorf("%v", recover()), "guardtest.StandIn") }()
		guard.Of(request)
	}()
	claim := guard.Of(request.WithContext(guardtest.WithClaim(t.Context(), &guard.Claim{Key: "1", Recovered: true})))
	f.check(claim.HoldSQL(t.Context(), nil))
	code := guardtest.StandInAll(func() int { return len(guard.Of(request).DownstreamKey) })
	if !claim.Recovered || code != 36 {
		t.Errorf("got the claim %v and a downstream key of length %d", claim, code)
	}
}

func TestReset(t *testing.T) {
	outer, schema := newFixture(t), newName()
	outer.install(schema)
	outer.useSchema(schema)
	for _, name := range []string{"first test", "second test"} {
		run(t, name, func(f *fixture) {
			guardtest.ResetSchema(f.t, adminURL, schema)
			f.guard, f.key = outer.guard, "constant"
			f.expect(f.wrap(func(http.ResponseWriter, *http.Request) {}), 0, "200", "200 replay")
		})
		outer.awaitNoConnections(schema)
	}
}
