//go:build slow

package lostcommits

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// windowState is a query for the state of the recovery window: none, provisional or open. A window is provisional
// while the servers are still checking whether their commits survived.
const windowState = `CASE WHEN detected_at IS NULL THEN 'none' WHEN awaited IS NULL THEN 'open' ELSE 'provisional' END FROM payments.get_recovery()`

func (w *world) exec(statements string) {
	w.t.Helper()
	_, err := w.db.Conn(w.t).Exec(w.t.Context(), statements)
	require.NoError(w.t, err)
}

func (w *world) logContinuity() {
	w.exec("ALTER TABLE guard.continuity SET LOGGED; SELECT guard.mark_loss(NULL)")
}

func (w *world) checkIn() { require.NoError(w.t, w.served.Recovery.CheckIn(w.t.Context())) }

func TestHarmlessCrashCostsNothing(t *testing.T) {
	t.Parallel()
	primary := pgtest.Server(t, pgtest.Durable())
	worlds := []*world{newWorld(t, primary.New(t)), newWorld(t, primary.New(t))}
	worlds[1].logContinuity()
	var paid atomic.Int64
	var traffic sync.WaitGroup
	busy, stop := context.WithCancel(t.Context())
	for _, w := range worlds {
		second := w.newServer()
		require.NoError(t, second.Recovery.CheckIn(t.Context()))
		w.inBackground(w.served.Recovery.Run)
		w.inBackground(second.Recovery.Run)
		traffic.Go(func() {
			for n := 0; busy.Err() == nil; n++ {
				if w.sendOnce(http.MethodPost, "/v1/charges", fmt.Sprint(n), paymentCode(n).body(fmt.Sprint("order", n))).HTTPStatus == http.StatusCreated {
					paid.Add(1)
				}
				time.Sleep(20 * time.Millisecond)
			}
		})
	}
	require.Eventually(t, func() bool { return paid.Load() >= 20 }, time.Minute, 10*time.Millisecond)
	primary.Kill()
	primary.Restart(t)
	returned := time.Now()
	for _, w := range worlds {
		w.await("(payments.get_recovery()).awaited IS NULL")
	}
	// Count recovery's lookups by the queries to WeChat Pay. Nothing else queries it, because the orders are paid with
	// Alipay.
	countLookups := func(w *world) int { return w.simulator.Requests()["wechat/query"] }
	t.Logf("decided %s after the restart, with %d look-up calls", time.Since(returned), countLookups(worlds[0])+countLookups(worlds[1]))
	stop()
	traffic.Wait()

	for _, w := range worlds {
		require.Equal(t, "0 0 0", w.ask(`concat_ws(' ', (SELECT count(*) FROM payments.recoveries), (SELECT count(*) FROM payments.cases),
			(SELECT count(*) FROM payments.outbox WHERE kind = 'recovery_started'))`))
		w.await("count(*) = 0 FROM payments.order_lookups WHERE due_at IS NOT NULL")
		before := countLookups(w)
		require.Equal(t, http.StatusCreated, w.sendOnce(http.MethodPost, "/v1/charges", "later", paymentCode(1e9).body("later")).HTTPStatus)
		require.Equal(t, before, countLookups(w))
	}
}

// After a database crash, a recovery window stays open unless the payonce servers can prove that no commits were lost.
// Most subtests make that proof fail, each in a different way. To simulate the crash, it is enough to empty
// guard.continuity, because PostgreSQL empties unlogged tables after a crash and keeps the other committed data.
func TestWindowOpensWithoutFullProof(t *testing.T) {
	t.Parallel()
	primary := pgtest.Server(t, pgtest.Durable())
	run := func(statements string) func(*world) { return func(w *world) { w.exec(statements) } }
	lose := func(before, lost, statements string) func(*world) {
		return func(w *world) {
			c := &cell{world: w, method: wechat, orderID: "order1"}
			c.run(before)
			w.checkIn()
			c.run(lost)
			w.exec("SET session_replication_role = replica; " + statements)
		}
	}
	for name, test := range map[string]struct {
		before func(*world)
		want   string
	}{
		"everything is found": {lose("", "order charge pay refund", ""), "none"},
		"a server stopped long ago": {func(w *world) {
			w.exec("UPDATE payments.servers SET beat_at = beat_at - interval '1 minute'")
			w.served = w.newServer()
			w.checkIn()
		}, "none"},
		"a check-in is lost":            {run("UPDATE payments.servers SET beat_at = beat_at - interval '1 microsecond'"), "open"},
		"a charge is lost":              {lose("order", "charge", "DELETE FROM payments.movements"), "open"},
		"a refund is lost":              {lose("charge pay", "refund", "DELETE FROM payments.movements WHERE kind = 'refund'"), "open"},
		"a refund's second try is lost": {lose("charge pay", "refund", "DELETE FROM guard.idempotency_keys WHERE key LIKE '%refunds'"), "open"},
		"an order is lost":              {lose("", "order", "DELETE FROM payments.orders"), "open"},
		"a cancel is lost":              {lose("order", "cancel", "UPDATE payments.orders SET cancelled_at = NULL, status = 'pending'"), "open"},
		"a webhook is lost":             {lose("charge", "pay", "DELETE FROM guard.idempotency_keys WHERE scope = 'webhook'"), "open"},
		"a long outage": {func(w *world) {
			w.exec("UPDATE payments.servers SET beat_at = beat_at - interval '1 hour'")
			w.served = w.newServer()
		}, "open"},
		"a second crash":             {run("TRUNCATE guard.continuity; SELECT payments.get_recovery()"), "open"},
		"another timeline":           {run("UPDATE payments.servers SET lineage = lineage || '2'"), "open"},
		"the server died too":        {func(w *world) { w.served = w.newServer() }, "provisional"},
		"one server does not report": {func(w *world) { require.NoError(w.t, w.newServer().Recovery.CheckIn(w.t.Context())) }, "provisional"},
		"the functions override asynchronous commit": {func(w *world) {
			w.exec("ALTER DATABASE " + w.ask("current_database()") + " SET synchronous_commit = off")
			w.pool.Reset()
			w.checkIn()
		}, "none"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			w := newWorld(t, primary.New(t))
			test.before(w)
			w.openWindow()
			w.checkIn()
			require.Equal(t, test.want, w.ask(windowState))
			const announced = "count(*) > 0 FROM payments.outbox WHERE kind = 'recovery_started'"
			require.Equal(t, fmt.Sprint(test.want == "open"), w.ask(announced))
			if test.want == "provisional" {
				w.exec(`UPDATE payments.recoveries SET detected_at = detected_at - interval '11 seconds';
					SELECT guard.mark_loss(detected_at) FROM payments.recoveries`)
				require.Equal(t, "open true", w.ask(windowState)+" "+w.ask(announced))
			}
		})
	}
}

func TestHarmlessCrashKeepsAnOpenWindow(t *testing.T) {
	t.Parallel()
	w := newWorld(t, pgtest.New(t))
	opened := w.ask("detected_at FROM payments.open_recovery(now())")
	w.exec("UPDATE payments.servers SET can_prove = true") // The server cannot set this itself, because the shared test database has durability turned off.
	w.openWindow()
	require.Equal(t, "provisional", w.ask(windowState))
	w.checkIn()
	require.Equal(t, opened, w.ask("detected_at FROM payments.get_recovery()"))
}

// A payonce server writes a heartbeat to the database at intervals. Here a charge is made after the last heartbeat, so
// a restored snapshot has every heartbeat but lacks the charge. The server can notice this loss only because it also
// remembers the charge's commit in memory.
func TestNoCardIsChargedTwiceOnAnyStorage(t *testing.T) {
	t.Parallel()
	primary := pgtest.Server(t)
	type variant struct {
		loss           string
		logged, serves bool
	}
	// A cold copy is taken while PostgreSQL is shut down. Restoring one leaves no trace in the database from which the
	// loss could be detected.
	worlds := map[variant]*world{{"cold copy", false, true}: newWorld(t, primary.New(t))}
	restoreDump := map[*world]func(){}
	for _, loss := range []string{"promotion", "dump", "snapshot"} {
		for _, v := range []variant{{loss, false, false}, {loss, false, true}, {loss, true, false}, {loss, true, true}} {
			if v.serves && loss != "snapshot" { // the database detects these kinds of loss without a running server
				continue
			}
			w := newWorld(t, primary.New(t))
			w.exec("UPDATE payments.servers SET can_prove = true") // as with durable settings
			if worlds[v] = w; v.logged {
				w.logContinuity()
			}
			if loss == "dump" {
				restoreDump[w] = makeDump(w, primary)
			}
		}
	}
	promoted, snapshot := copyServer(t, primary, true)(), copyServer(t, primary, false)()

	for v, w := range worlds {
		t.Run(fmt.Sprintf("%+v", v), func(t *testing.T) {
			t.Parallel()
			w.simulator.SetBuyer(pspsim.BuyerAtOnce)
			charge := func() response { return w.send(http.MethodPost, "/v1/charges", "k", card.body("order1")) }
			require.Equal(t, "succeeded", charge().Status)
			lineage, original := w.ask("guard.get_lineage()"), w.db.URL
			switch v.loss {
			case "dump":
				restoreDump[w]()
			case "promotion":
				w.switchTo(strings.Replace(original, primary.Address(), promoted, 1))
			case "cold copy":
				stopped, stop := context.WithCancel(t.Context())
				stop()
				w.served.Recovery.Run(stopped) // from now on, requests rely on regular check-ins
				w.switchTo(strings.Replace(original, "payonce_test", "absent", 1))
				require.Error(t, w.served.Recovery.CheckIn(t.Context()))
				w.switchTo(strings.Replace(original, primary.Address(), snapshot, 1))
				w.ask("guard.mark_loss(NULL)")
			default:
				w.switchTo(strings.Replace(original, primary.Address(), snapshot, 1))
			}
			require.Equal(t, v.loss == "promotion", lineage != w.ask("guard.get_lineage()"))
			if !v.serves {
				w.served = w.newServer()
			}
			require.Equal(t, "succeeded", charge().Status)
			require.Len(t, w.simulator.Ledger(), 1)
			require.Equal(t, "true", w.ask("guard.is_recovering()"))
			if v.serves {
				require.Equal(t, "open", w.ask(windowState))
			}
		})
	}
}
