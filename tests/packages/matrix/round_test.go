//go:build matrix && unix

package matrix_test

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/ledgerpsp"
)

// round is one run of a fault. It has a buyer for each cell, and its methods are the steps that faults are made of.
type round struct {
	*shop
	t           *testing.T
	environment environment
	buyers      []*buyer
	// first is the process that gets the first attempts.
	first *instance
}

func startRound(t *testing.T, s *shop, e environment, cells []cell) *round {
	r := &round{shop: s, t: t, environment: e}
	if e.isolation != "" {
		s.configure(t, "default_transaction_isolation", e.isolation)
	}
	r.first = s.findInstance(t, s.deployment.first, e.pool, nil)
	r.warmUp(r.first)
	logged := len(r.first.ReadLog())
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the app's log begins:\n%.4000s", r.first.ReadLog()[logged:])
			for _, i := range s.instances { // Leave nothing of this fault to the next.
				i.kill()
			}
		}
	})
	for _, c := range cells {
		r.buyers = append(r.buyers, r.addBuyer(c))
	}
	return r
}

func (r *round) addBuyer(c cell) *buyer {
	b := r.prepareBuyer(c, r.first)
	r.intercept(b, applyCall)
	return b
}

func (r *round) prepareBuyer(c cell, i *instance) *buyer {
	b := newBuyer(c)
	if isPage(c.app) {
		r.placeOrder(b, i)
	}
	return b
}

func applyCall(call ledgerpsp.Call, _ bool) ledgerpsp.Reply { return call.Apply() }

// findSecond returns another process of the app.
func (r *round) findSecond() *instance {
	second := r.findInstance(r.t, r.deployment.second, pool{}, r.first)
	r.warmUp(second)
	return second
}

// warmUp buys other orders, so that the process has loaded its code and replaced its broken connections. It judges
// nothing: if the process cannot serve requests, the cells show that.
func (r *round) warmUp(i *instance) {
	variants := forms
	if i.pool.isNew { // The other forms would start the guard's own pool, whose idle connections can renew a lease.
		variants = transactions
	}
	for try := 0; !i.isWarm && try < 8; try++ {
		var hasFailed atomic.Bool
		var running sync.WaitGroup
		for _, c := range listPlainCells(r.app, variants) {
			running.Go(func() {
				if r.prepareBuyer(c, i).send(r.t.Context(), i) != done {
					hasFailed.Store(true)
				}
			})
		}
		running.Wait()
		i.isWarm = !hasFailed.Load()
		awaitPoolCheck()
	}
}

// listPlainCells returns the cells without a fault that an app has.
func listPlainCells(app string, variants []variant) (cells []cell) {
	for _, v := range variants {
		if v.existsIn(app) {
			cells = append(cells, cell{app: app, variant: v})
		}
	}
	return cells
}

// awaitPoolCheck waits until pools would test an idle connection before they use it. pgx does so after one second.
func awaitPoolCheck() { time.Sleep(1100 * time.Millisecond) }

// only returns the part of the round whose variants contain the given text.
func (r *round) only(part string) *round {
	selected := *r
	selected.buyers = nil
	for _, b := range r.buyers {
		if b.variant.has(part) {
			selected.buyers = append(selected.buyers, b)
		}
	}
	return &selected
}

func (r *round) listKeys() (keys []string) {
	for _, b := range r.buyers {
		keys = append(keys, b.key)
	}
	return keys
}

// forEach runs a function for all buyers at once, and waits for them.
func (r *round) forEach(run func(*buyer)) {
	var running sync.WaitGroup
	for _, b := range r.buyers {
		running.Go(func() { run(b) })
	}
	running.Wait()
}

// waitUpTo reports whether a condition came true in time.
func waitUpTo(limit time.Duration, isTrue func() bool) bool {
	for deadline := time.Now().Add(limit); !isTrue(); time.Sleep(25 * time.Millisecond) {
		if time.Now().After(deadline) {
			return false
		}
	}
	return true
}

func (r *round) await(what string, isTrue func() bool) {
	r.t.Helper()
	require.True(r.t, waitUpTo(patience, isTrue), "waiting until %s", what)
}

// intercept decides what the provider does with each of a buyer's calls.
func (r *round) intercept(b *buyer, handle func(call ledgerpsp.Call, isFirst bool) ledgerpsp.Reply) {
	r.ledger.Intercept(b.order, func(call ledgerpsp.Call) ledgerpsp.Reply {
		b.note(map[bool]string{false: "CHARGE", true: "LOOK-UP"}[call.IsLookup])
		return handle(call, b.visits.Add(1) == 1)
	})
}

// holdAtProvider starts each buyer's first attempt, and returns when all are charged and wait for the provider's reply.
// The call of a variant with +before-charge never takes effect.
func (r *round) holdAtProvider(ctx context.Context) {
	for _, b := range r.buyers {
		var isHeld atomic.Bool
		gate := make(chan struct{})
		b.proceed = sync.OnceFunc(func() { close(gate) })
		r.t.Cleanup(b.proceed)
		r.intercept(b, func(call ledgerpsp.Call, isFirst bool) ledgerpsp.Reply {
			reply := ledgerpsp.Reply{Status: http.StatusGatewayTimeout}
			if !isFirst || !b.variant.has("+before-charge") {
				reply = call.Apply()
			}
			if isFirst {
				isHeld.Store(true)
				<-gate
			}
			return reply
		})
		b.start(func() { b.sendUntilRun(ctx, r.first) })
		r.await("the provider is called", func() bool { return isHeld.Load() || b.isIdle() })
		require.True(r.t, isHeld.Load(), "%s did not reach the provider: %s", b.cell, b.formatHistory())
	}
}

// proceed lets the held provider calls return.
func (r *round) proceed() {
	for _, b := range r.buyers {
		b.proceed()
	}
}

func (r *round) awaitResponses() {
	for _, b := range r.buyers {
		r.await(b.String()+" has its response", b.isIdle)
	}
}

// retry waits for the running requests, and then lets each buyer retry. A buyer who has succeeded must get a replay.
// If two releases are deployed, the retries go to the newer one.
func (r *round) retry() {
	r.awaitResponses()
	to := r.first
	if to.hasEnded || r.deployment.first != r.deployment.second {
		to = r.findSecond()
	}
	r.warmUp(to)
	r.forEach(func(b *buyer) { b.retry(r.t.Context(), to) })
}

func (r *round) exec(statement string, args ...any) {
	r.t.Helper()
	_, err := r.admin.Exec(context.WithoutCancel(r.t.Context()), statement, args...)
	require.NoError(r.t, err)
}

func (r *round) count(from string, args ...any) (n int) {
	r.t.Helper()
	require.NoError(r.t, r.admin.QueryRow(r.t.Context(), "SELECT count(*) FROM "+from, args...).Scan(&n))
	return n
}

// lock runs a statement in a transaction that stays open until unlock is called or the test ends.
func (r *round) lock(statement string, args ...any) (unlock func()) {
	tx, err := r.db.Conn(r.t).Begin(r.t.Context())
	require.NoError(r.t, err)
	_, err = tx.Exec(r.t.Context(), statement, args...)
	require.NoError(r.t, err)
	return func() { require.NoError(r.t, tx.Rollback(r.t.Context())) }
}

// pauseCommit holds back the commit of the buyer's order or refund.
func (r *round) pauseCommit(b *buyer) (resume func()) {
	return r.lock("SELECT pg_advisory_xact_lock(2, hashtext($1))", b.order)
}

// countBlocked counts the app's statements that wait for an advisory lock.
func (r *round) countBlocked() int {
	return r.count("pg_stat_activity WHERE datname = current_database() AND wait_event = 'advisory'")
}

// fillPool takes every free connection of the app's pool with other requests, until free is called.
func (r *round) fillPool() (free func()) { return r.fillPoolAt("/occupy") }

func (r *round) fillPoolAt(path string) (free func()) {
	unlock := r.lock("SELECT pg_advisory_xact_lock(1)")
	var isFreed atomic.Bool
	var running sync.WaitGroup
	// A request tries again if it times out while the pool is still opening connections.
	retry := apiclient.Retry{
		While: func(apiclient.Response) bool { return !isFreed.Load() }, Times: 60, Pause: time.Second,
	}
	for range poolSize {
		other := apiclient.Client{URL: r.first.URL(), Header: apiclient.JSON, HTTP: client, Retry: retry}
		running.Go(func() { other.Post(r.t.Context(), path, "", "{}") })
	}
	// Each running handler may or may not hold a connection.
	r.await("the pool is almost full", func() bool { return r.countBlocked() >= poolSize-len(r.buyers) })
	waitUpTo(2*time.Second, func() bool { return r.countBlocked() == poolSize })
	return func() {
		isFreed.Store(true)
		unlock()
		running.Wait()
	}
}

// listCharges returns the buyer's charges, except those that the provider declined.
func (r *round) listCharges(b *buyer) []ledgerpsp.Charge {
	return slices.DeleteFunc(r.ledger.ListCharges(b.order), func(c ledgerpsp.Charge) bool {
		return c.Status == ledgerpsp.Declined
	})
}

func (r *round) countOrders(b *buyer) int {
	if isPage(r.app) {
		return r.count("orders WHERE sku = $1 AND charge IS NOT NULL", b.order)
	}
	return r.count("orders WHERE order_id = $1", b.order)
}

// countRefunds counts the refunds that a page has sent, or that a shop has queued.
func (r *round) countRefunds(b *buyer) int {
	if isPage(r.app) {
		return r.ledger.CountRefunds(b.order)
	}
	return r.count("refunds WHERE order_id = $1", b.order)
}

func (r *round) readResult(b *buyer) result {
	got := result{
		calls: r.ledger.CountCalls(b.order), charges: len(r.listCharges(b)),
		orders: r.countOrders(b), refunds: r.countRefunds(b), response: b.readLastResponse(),
	}
	scope := "shop"
	if r.app == proxy { // The proxy stores a hash of its scope.
		const query = "SELECT min(scope) FROM guard.idempotency_keys WHERE scope <> 'shop'"
		require.NoError(r.t, r.admin.QueryRow(r.t.Context(), query).Scan(&scope))
	} else if !isPage(r.app) {
		isolation := cmp.Or(r.environment.isolation, "read committed")
		require.Zero(r.t, r.count("orders WHERE order_id = $1 AND isolation <> $2", b.order, isolation), b.cell)
	}
	const query = "SELECT coalesce(min(state), 'absent') FROM guard.inspect($1, $2)"
	require.NoError(r.t, r.admin.QueryRow(r.t.Context(), query, scope, b.key).Scan(&got.key))
	return got
}
