//go:build slow && unix

package conformance_test

import (
	"maps"
	"net/http"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// runTransactionalScenarios tests an app's transactional route. s and peer are two instances of the app: s gets each
// first attempt, and peer gets the duplicates.
func runTransactionalScenarios(t *testing.T, s, peer *target) {
	for _, c := range []struct {
		name string
		run  func(t *testing.T, s, peer *target)
	}{
		{"50 duplicates", checkFiftyDuplicates},
		{"key in flight", checkKeyInFlight},
		{"duplicates during a decline", checkDuplicatesDuringDecline},
		{"frozen holder", checkFrozenHolder},
		{"early commit", checkEarlyCommit},
		{"failed commit", checkFailedCommit},
		{"lost connection", checkLostConnection},
		{"confirmed commit", checkConfirmedCommit},
		{"unconfirmed commit", checkUnconfirmedCommit},
	} {
		if !slices.Contains(s.without, c.name) {
			t.Run(c.name, func(t *testing.T) { c.run(t, s, peer) })
		}
	}
}

// newOrder makes a request for the app's transactional route. In a tutorial app, the parameter `then` selects how the
// handler ends, such as "decline". Other apps ignore that parameter.
func (s *target) newOrder(t *testing.T, then string) purchase {
	if s.tutorial {
		return s.newPurchase(t, "/purchases", then)
	}
	return purchase{request: newRequest("/orders")}
}

func (s *target) countRows(t *testing.T, p purchase) int {
	t.Helper()
	if s.tutorial {
		return s.countPurchases(t, p)
	}
	return s.countOrders(t, p.id)
}

// expectOrdered checks that the order has exactly one row, and that the response refers to it.
func (s *target) expectOrdered(t *testing.T, p purchase, got response) {
	t.Helper()
	if s.tutorial {
		s.expectPurchased(t, p, got)
		return
	}
	require.Contains(t, got.body, p.id)
	require.Equal(t, 1, s.countOrders(t, p.id))
}

// awaitUnlocked waits until no advisory lock is held. After a connection closes, PostgreSQL needs a moment to end its
// transaction and release its locks.
func (s *target) awaitUnlocked(t *testing.T) {
	t.Helper()
	await(t, "no key is locked", func() bool {
		return s.count(t, "pg_locks JOIN pg_database AS d ON d.oid = database WHERE locktype = 'advisory' AND datname = current_database()") == 0
	})
}

func checkFiftyDuplicates(t *testing.T, s, peer *target) {
	p := s.newOrder(t, "")
	require.Equal(t, map[string]int{"201": 1, "201 replay": 49}, sendFifty(t, s, p.request, peer))
	require.Equal(t, 1, s.countRows(t, p))
	require.Len(t, s.psp.charges(p.id), 1)
	s.awaitUnlocked(t)
}

func checkKeyInFlight(t *testing.T, s, peer *target) {
	p := s.newOrder(t, "")
	other := p.withBody(`{"order_id":"other"}`)
	finish := s.sendPaused(t.Context(), t, p.request)
	require.Equal(t, !s.hasOldSnapshot, s.countKeys(t, p.id) == 1, "the claim is committed before the handler runs")
	peer.sendDuplicate(t.Context(), p.request).expect(t, "409 key_in_progress")
	peer.expect(t, other, "422 key_reused")
	first := finish().expect(t, "201")
	require.Equal(t, first.body, peer.expect(t, p.request, "201 replay").body)
	peer.expect(t, other, "422 key_reused")
	s.expectOrdered(t, p, first)
	require.Len(t, s.psp.charges(p.id), 1)
}

// After a decline, the guard rolls back and then stores the response. checkDuplicatesDuringDecline checks that no
// duplicate can run in between. After the handler has called the provider, the test sends a duplicate before each of
// the request's database round trips.
func checkDuplicatesDuringDecline(t *testing.T, s, peer *target) {
	p := s.newOrder(t, "decline")
	var mu sync.Mutex
	counts := map[string]int{}
	countDuplicate := func() {
		mu.Lock()
		defer mu.Unlock()
		counts[peer.sendDuplicate(t.Context(), p.request).summary()]++
	}
	s.psp.next.Store(p.id, func() int {
		s.relay.beforeTrip.Store(&countDuplicate)
		if s.tutorial {
			return http.StatusCreated
		}
		return http.StatusPaymentRequired
	})
	got := s.send(t.Context(), p.request)
	s.relay.beforeTrip.Store(nil)
	mu.Lock()
	duplicates := maps.Clone(counts)
	mu.Unlock()
	require.Len(t, s.psp.charges(p.id), 1, "the duplicates got %v", duplicates)
	require.Positive(t, duplicates["409 key_in_progress"], duplicates)
	require.Equal(t, got.expect(t, "402").body, peer.expect(t, p.request, "402 replay").body)
	require.Zero(t, s.countRows(t, p))
	s.awaitUnlocked(t)
}

func checkFrozenHolder(t *testing.T, s, peer *target) {
	const shortLease = time.Second
	p := s.newOrder(t, "")
	if s.hasOldSnapshot {
		p.path += "/short-lease"
	}
	first, retried := make(chan response, 1), make(chan response, 1)
	resume := s.pauseStep(t, "write", p.id, func() { go func() { first <- s.send(t.Context(), p.request) }() })
	thaw := s.freeze(t)
	resume()
	if s.hasOldSnapshot {
		time.Sleep(2 * shortLease)
	} else {
		s.expireLease(t, p.id)
	}
	go func() { retried <- peer.send(t.Context(), p.request) }()
	await(t, "the retry ends, or waits for a user's row that the frozen handler has locked", func() bool {
		return len(retried) > 0 || s.count(t,
			"pg_stat_activity WHERE datname = current_database() AND wait_event = 'transactionid' AND query ILIKE '%users%'") > 0
	})
	// Only the request that holds the key can commit its order. Normally the retry wins: it commits a claim before its
	// handler runs, and that takes the key over from the frozen first request.
	//
	// The exception is a retry whose server (peer) claims with an advisory lock. Such a retry takes the key over only
	// when its handler ends. So the first request wins if the retry's handler is still waiting for the locked row.
	winner, loser := retried, first
	if len(retried) == 0 && peer.hasOldSnapshot {
		winner, loser = first, retried
	}
	thaw()
	won, lost := <-winner, <-loser
	s.expectOrdered(t, p, won.expect(t, "201"))
	// The loser may get a 5xx from a serialization error in its handler, or a 409 because the winner was still
	// running. Any other response must be a replay of the winner's.
	if lost.status < http.StatusInternalServerError && lost.summary() != "409 key_in_progress" {
		require.Equal(t, won.body, lost.expect(t, "201 replay").body)
	}
	s.expectOrdered(t, p, s.expect(t, p.request, "201 replay"))
}

// The handler commits and then throws. Two results are correct, depending on the package:
//   - The package blocks the commit, or turns it into the release of a savepoint. The write then rolls back, and a
//     retry runs the handler again.
//   - The write really commits. The key must then stay in doubt.
func checkEarlyCommit(t *testing.T, s, peer *target) {
	p := s.newOrder(t, "commit_throw")
	if !s.tutorial {
		p.request = newRequest("/orders", `"sql":"COMMIT"`)
		s.psp.respondWith(p.id, http.StatusInternalServerError)
	}
	s.expect(t, p.request, "500")
	committed := s.countRows(t, p)
	s.expect(t, p.request, map[int]string{0: "500", 1: "409 outcome_unknown"}[committed])
	require.Equal(t, committed, s.countRows(t, p))
	if committed == 1 {
		peer.expect(t, p.request, "409 outcome_unknown")
		require.Equal(t, 1, s.countRows(t, p))
	}
}

func checkFailedCommit(t *testing.T, s, peer *target) {
	p := s.newOrder(t, "")
	s.exec(t, "INSERT INTO failing_commits VALUES ($1)", p.id)
	got := s.sendPaused(t.Context(), t, p.request)()
	require.GreaterOrEqual(t, got.status, http.StatusInternalServerError, got.body)
	require.Zero(t, s.countRows(t, p))
	s.exec(t, "DELETE FROM failing_commits")
	s.expectOrdered(t, p, peer.expect(t, p.request, "201"))
	s.expectOrdered(t, p, s.expect(t, p.request, "201 replay"))
}

func checkLostConnection(t *testing.T, s, peer *target) {
	t.Run("before COMMIT", func(t *testing.T) {
		p := s.newOrder(t, "")
		finish := s.sendPaused(t.Context(), t, p.request)
		require.Positive(t, s.relay.cutTransactions())
		if s.hasOldSnapshot {
			s.awaitUnlocked(t)
		} else {
			peer.sendDuplicate(t.Context(), p.request).expect(t, "409 key_in_progress") // The handler is still running.
		}
		got := finish()
		require.Len(t, s.psp.charges(p.id), 1)
		require.GreaterOrEqual(t, got.status, http.StatusInternalServerError, got.body)
		require.Zero(t, s.countRows(t, p))
		s.expectOrdered(t, p, peer.expect(t, p.request, "201"))
	})
	expectCommitted := func(t *testing.T, p purchase, got response) {
		s.expectOrdered(t, p, got.expect(t, "201", "201 replay"))
		s.expectOrdered(t, p, peer.expect(t, p.request, "201 replay"))
		require.Len(t, s.psp.charges(p.id), 1)
	}
	t.Run("during COMMIT", func(t *testing.T) {
		p, result := s.newOrder(t, ""), make(chan response, 1)
		resume := s.pauseStep(t, "commit", p.id, func() { go func() { result <- s.send(t.Context(), p.request) }() })
		s.relay.losesCancels.Store(true)
		defer s.relay.losesCancels.Store(false)
		require.Positive(t, s.relay.cutTransactions())
		peer.sendOnce(t.Context(), p.request).expect(t, "409 key_in_progress", "503 database_unavailable")
		resume()
		expectCommitted(t, p, <-result)
	})
	t.Run("after COMMIT", func(t *testing.T) {
		p := s.newOrder(t, "")
		finish := s.sendPaused(t.Context(), t, p.request)
		s.relay.losesCommit.Store(true)
		got := finish()
		require.False(t, s.relay.losesCommit.Swap(false), "the relay has cut the connection")
		expectCommitted(t, p, got)
	})
}

// If a synchronous standby is configured, a package takes extra steps to confirm each commit. This tests those steps
// when nothing goes wrong. The standby does not exist, so the test sets synchronous_commit = local to keep commits
// from hanging.
func checkConfirmedCommit(t *testing.T, s, _ *target) {
	s.configure(t, "synchronous_commit", "local")
	s.nameStandby(t, "absent")
	p := s.newOrder(t, "")
	s.expectOrdered(t, p, s.expect(t, p.request, "201", "201 replay"))
}

// Here a commit's wait for the standby is cancelled, so a failover could still lose the order. Until the commit is
// confirmed, neither the first response nor a retry may report the order as created.
func checkUnconfirmedCommit(t *testing.T, s, peer *target) {
	if !s.distributed { // With Citus, the claim commits on a worker, which does not wait for this standby.
		s.configure(t, "synchronous_commit", "local")
	}
	s.nameStandby(t, "absent")
	p := s.newOrder(t, "")
	finish := s.sendPaused(t.Context(), t, p.request)
	s.configure(t, "synchronous_commit", "on")
	for _, send := range []func() response{finish, func() response { return s.sendOnce(t.Context(), p.request) }} {
		s.cancelStandbyWaits(t, send).expect(t, "500 outcome_unknown", "503 database_unavailable")
		require.Equal(t, 1, s.countRows(t, p))
	}
	s.nameStandby(t, "")
	s.expectOrdered(t, p, s.expect(t, p.request, "201 replay"))
	s.expectOrdered(t, p, peer.expect(t, p.request, "201 replay"))
	require.Len(t, s.psp.charges(p.id), 1)
}

// retryAfterKill retries a request whose process was killed, and checks that its claim survived. Without the claim, a
// client could reuse its key with a different body. The provider would then charge again, because the idempotency key
// that it receives is derived from the body.
func (s *target) retryAfterKill(t *testing.T, p purchase) {
	t.Helper()
	other := p.withBody(`{"order_id":"other"}`)
	s.sendDuplicate(t.Context(), p.request).expect(t, "409 key_in_progress")
	s.expect(t, other, "422 key_reused")
	s.expireLease(t, p.id)
	s.expect(t, other, "422 key_reused")
	s.expectOrdered(t, p, s.expect(t, p.request, "201", "201 replay"))
	require.Len(t, slices.Compact(s.psp.charges(p.id)), 1, "every attempt has the same downstream key")
}

// checkUnwritableDatabase sends a request whose claim cannot be stored safely, so its handler must not run.
func checkUnwritableDatabase(t *testing.T, s *target, breakDatabase func(*testing.T)) {
	p := s.newOrder(t, "")
	t.Run("refused", func(t *testing.T) {
		breakDatabase(t)
		for range 3 {
			// An earlier try may have timed out although its claim committed. The package releases such a claim in the
			// background, and a try that arrives before then gets 409.
			s.sendOnce(t.Context(), p.request).expect(t, "503 database_unavailable", "409 key_in_progress")
		}
		require.Empty(t, s.psp.charges(p.id))
	})
	s.expectOrdered(t, p, s.expect(t, p.request, "201"))
	require.Len(t, s.psp.charges(p.id), 1)
}

func checkReadOnlyDatabase(t *testing.T, s *target) {
	checkUnwritableDatabase(t, s, func(t *testing.T) { s.configure(t, readOnlySetting, "on") })
}

func checkAbsentStandby(t *testing.T, s *target) {
	checkUnwritableDatabase(t, s, func(t *testing.T) { s.nameStandby(t, "absent") })
}

// The handler's writes must not run under a savepoint. A trigger in setup.sql rejects this order if they do.
func checkTopLevel(t *testing.T, s *target) {
	s.expect(t, newRequest("/orders").withBody(`{"order_id":"top-level"}`), "201")
}
