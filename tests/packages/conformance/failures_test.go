//go:build slow && unix

package conformance_test

import (
	"context"
	"fmt"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// sendFifty sends fifty copies of a request in parallel, spread over s and its peers. It counts the responses by
// their summary, such as "201 replay".
func sendFifty(t *testing.T, s *target, r request, peers ...*target) map[string]int {
	instances := append(peers, s)
	results, counts := make(chan response), map[string]int{}
	for i := range 50 {
		go func() { results <- instances[i%len(instances)].sendWhileHeld(t.Context(), r) }()
	}
	for range 50 {
		counts[(<-results).summary()]++
	}
	return counts
}

func checkParallel(t *testing.T, s *target) {
	r := newRequest("/charges")
	require.Equal(t, map[string]int{"201": 1, "201 replay": 49}, sendFifty(t, s, r))
	require.Len(t, s.psp.charges(r.id), 1)
}

func checkDurableClaim(t *testing.T, s *target) {
	r := newRequest("/orders/durable")
	s.expect(t, r, "201", "201 replay")
	require.Equal(t, 1, s.countOrders(t, r.id))
}

func checkTransaction(t *testing.T, s *target) {
	const path = "/orders"
	r := newRequest(path)
	require.Equal(t, map[string]int{"201": 1, "201 replay": 49}, sendFifty(t, s, r))
	require.Equal(t, 1, s.countOrders(t, r.id))

	for _, sql := range []string{`"sql":"COMMIT"`, `"sql":"ROLLBACK"`} { // by the handler itself
		r = newRequest(path, sql)
		s.send(t.Context(), r).expect(t, "500", "500 internal_error")
		require.Zero(t, s.countOrders(t, r.id)+s.countKeys(t, r.id), sql)
	}

	statuses := []int{500}
	if s.masksErrors {
		statuses = append(statuses, 202) // from the app's error handler
	}
	for _, status := range statuses {
		r = newRequest(path)
		s.psp.respondWith(r.id, status)
		s.expect(t, r, strconv.Itoa(status))
		require.Zero(t, s.countOrders(t, r.id)+s.countKeys(t, r.id), "a rollback leaves nothing for an operator")
		s.expect(t, r, "201", "201 replay")
		require.Equal(t, 1, s.countOrders(t, r.id))
	}

	r = newRequest(path)
	s.psp.respondWith(r.id, 402)
	s.expect(t, r, "402", "402 replay")
	require.Zero(t, s.countOrders(t, r.id))

	r = newRequest(path).withBody(`{"order_id":"invalid"}`) // the commit of this order fails
	got := s.expect(t, r, "500 internal_error")
	checkProblem(t, s, got)
	require.Empty(t, got.header.Get("Location"))
	require.Zero(t, s.countKeys(t, r.id))
}

func checkOnce(t *testing.T, s *target) {
	r := newRequest("/messages")
	s.psp.respondWith(r.id, 500)
	s.expect(t, r, "500")
	require.Zero(t, s.countOrders(t, r.id))
	sendFifty(t, s, r) // under REPEATABLE READ the duplicates fail, and a queue would redeliver them
	s.expect(t, r, "204", "204")
	require.Equal(t, 1, s.countOrders(t, r.id))
}

func disconnectAndRetry(t *testing.T, s *target, r request) response {
	ctx, disconnect := context.WithCancel(t.Context())
	finish := s.sendPaused(ctx, t, r)
	disconnect()
	s.sendDuplicate(t.Context(), r).expect(t, "409 key_in_progress")
	finish()
	return s.sendWhileHeld(t.Context(), r).expect(t, "201 replay")
}

func checkDisconnect(t *testing.T, s *target) {
	disconnectAndRetry(t, s, newRequest("/charges"))
	// Disconnect at ten different moments, from the middle of the body until some time after the claim.
	for step := range 10 {
		r := newRequest("/charges")
		conn := s.sendRaw(t, r, fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(r.body), r.body[:min(len(r.body), 9+100*step)]))
		time.Sleep(time.Duration(step*step) * 50 * time.Microsecond)
		require.NoError(t, conn.Close())
		s.sendWhileHeld(t.Context(), r).expect(t, "201", "201 replay")
		require.Len(t, s.psp.charges(r.id), 1)
	}
}

func checkOpenClaim(t *testing.T, s *target) {
	r := newRequest("/charges")
	unlock := s.lock(t, "SELECT guard.claim($1, $2, 'POST /charges', sha256(''))", alice, r.id)
	s.sendDuplicate(t.Context(), r).expect(t, "409 key_in_progress")
	unlock()
	s.expect(t, r, "201")
}

// listClaimPaths returns a route for each way in which the app claims a key.
func (s *target) listClaimPaths() []string {
	if s.hasTransactions() {
		return []string{"/charges", "/orders"}
	}
	return []string{"/charges"}
}

func checkLockedTable(t *testing.T, s *target) {
	for _, path := range s.listClaimPaths() {
		r := newRequest(path)
		unlock := s.lock(t, "LOCK guard.idempotency_keys")
		got := s.sendOnce(t.Context(), r)
		checkProblem(t, s, got.expect(t, "503 database_unavailable"))
		unlock()
		s.expect(t, r, "201")
		require.Len(t, s.psp.charges(r.id), 1)
	}
}

// checkLateClaim blocks the claim's INSERT until the request has timed out with 503, and then unblocks the INSERT. A
// retry must still get the key, and charge once.
func checkLateClaim(t *testing.T, s *target) {
	for _, path := range s.listClaimPaths() {
		r := newRequest(path)
		unlock := s.lock(t, "SELECT pg_advisory_xact_lock(hashtext($1))", "claim "+r.id)
		s.sendOnce(t.Context(), r).expect(t, "503 database_unavailable")
		unlock()
		s.expect(t, r, "201")
		require.Len(t, s.psp.charges(r.id), 1)
	}
}

func checkPermanentError(t *testing.T, s *target) {
	var functions string
	require.NoError(t, s.admin.QueryRow(t.Context(), `SELECT string_agg(oid::regprocedure::text, ', ') FROM pg_proc
		WHERE proname IN ('claim', 'begin_request', 'open_request', 'open_request_with_note', 'enter_request')`).Scan(&functions))
	_, err := s.admin.Exec(t.Context(), "REVOKE EXECUTE ON FUNCTION "+functions+" FROM payonce_app")
	require.NoError(t, err)
	defer func() {
		_, err := s.admin.Exec(t.Context(), "GRANT EXECUTE ON FUNCTION "+functions+" TO payonce_app")
		require.NoError(t, err)
	}()
	for _, path := range s.listClaimPaths() {
		checkProblem(t, s, s.expect(t, newRequest(path), "500 internal_error"))
	}
}

// checkOldSQL simulates a database that still has the SQL of 0.5.0, with which the package cannot store a response.
// The request must fail before the handler runs.
func checkOldSQL(t *testing.T, s *target) {
	s.exec(t, "ALTER FUNCTION guard.require_version RENAME TO absent")
	defer s.exec(t, "ALTER FUNCTION guard.absent RENAME TO require_version")
	for _, path := range s.listClaimPaths() {
		r := newRequest(path)
		checkProblem(t, s, s.expect(t, r, "500 internal_error"))
		require.Empty(t, s.psp.charges(r.id))
	}
}

func checkStandby(t *testing.T, s *target) {
	r := newRequest("/charges")
	cancelStandbyWait(t, s, r.id, "INSERT", func() response { return s.sendOnce(t.Context(), r) }).expect(t, "503 database_unavailable")
	require.Empty(t, s.psp.charges(r.id))
	await(t, "the unconfirmed claim is cancelled", func() bool { return s.countKeys(t, r.id) == 0 })
	got := cancelStandbyWait(t, s, r.id, "UPDATE", s.sendPaused(t.Context(), t, r))
	if s.isProxy() {
		// The proxy repeats the call. If that takes ten seconds, it responds first and goes on in the background.
		got.expect(t, "201", "201 replay")
		s.sendWhileHeld(t.Context(), r).expect(t, "201 replay")
	} else {
		got.expect(t, "500 outcome_unknown")
		s.expect(t, r, "201 replay")
	}
	require.Len(t, s.psp.charges(r.id), 1)
}

func checkStallAndKill(t *testing.T, s, victim *target) {
	// stall sends r to victim, suspends that process during the provider call, and expires the lease. A retry on s must
	// then get the response that `retry` describes, such as "409 outcome_unknown". Finally, stall resumes victim and
	// returns victim's response.
	stall := func(r request, retry string) response {
		finish := victim.sendPaused(t.Context(), t, r)
		thaw := victim.freeze(t)
		s.expireLease(t, r.id)
		s.expect(t, r, retry)
		thaw()
		return finish()
	}
	r := newRequest("/charges")
	stall(r, "409 outcome_unknown").expect(t, "201")
	s.expect(t, r, "201 replay")
	if !s.isProxy() {
		r = newRequest("/held")
		stall(r, "201").expect(t, "500", "201 replay")
		require.Equal(t, 1, s.countOrders(t, r.id))
	}

	plain, recovering := newRequest("/charges"), newRequest("/recovering")
	victim.sendPaused(t.Context(), t, plain)
	victim.sendPaused(t.Context(), t, recovering)
	if s.hasTransactions() {
		checkKilledOrders(t, s, victim)
	} else {
		victim.Kill()
	}
	for summary, r := range map[string]request{"409 outcome_unknown": plain, "201": recovering} {
		s.expireLease(t, r.id)
		s.expect(t, r, summary)
		require.Len(t, s.psp.charges(r.id), 1)
	}
}

// checkKilledOrders kills the instance victim while it has requests paused at each step (claim, write, store and
// commit) of the transactional route. It retries them on the surviving instance s. Each order must then exist exactly
// once.
func checkKilledOrders(t *testing.T, s, victim *target) {
	committed, working := newRequest("/orders"), s.newOrder(t, "")
	victim.expect(t, committed, "201")
	victim.sendPaused(t.Context(), t, working.request)
	orders := []request{committed}
	var resumes []func()
	for _, step := range []string{"write", "store", "commit", "claim"} {
		r := newRequest(working.path)
		orders = append(orders, r)
		resumes = append(resumes, s.pauseStep(t, step, r.id, func() { go victim.send(t.Context(), r) }))
	}
	victim.killAndResume(t, resumes)
	s.retryAfterKill(t, working)
	for _, r := range orders {
		s.expireLease(t, r.id)
		s.send(t.Context(), r).expect(t, "201", "201 replay")
		require.Equal(t, 1, s.countOrders(t, r.id))
	}
}

// checkLostCommits simulates a failover that loses recent commits. It deletes the keys, and also the row in
// guard.continuity, whose absence tells the guard that commits may have been lost.
func checkLostCommits(t *testing.T, s *target) {
	plain, recovering := newRequest("/charges"), newRequest("/recovering")
	defer s.exec(t, "SELECT guard.mark_loss(NULL)")
	for range 2 {
		s.expect(t, recovering, "201")
		s.expect(t, plain, "201")
		s.exec(t, "DELETE FROM guard.idempotency_keys; DELETE FROM guard.continuity")
	}
	require.Len(t, s.psp.charges(recovering.id), 1, "the handler checked first")
	keys := s.psp.charges(plain.id)
	require.Equal(t, []string{keys[0], keys[0]}, keys, "the provider can de-duplicate")

	r := newRequest("/recovering")
	s.psp.respondWith(r.id, 503) // The handler releases its key.
	s.expect(t, r, "503")
	require.Zero(t, s.countKeys(t, r.id), "the window alone leaves no key in doubt")
}

func checkRestart(t *testing.T, s *target, server *pgtest.Instance) {
	r := newRequest("/charges")
	finish := s.sendPaused(t.Context(), t, r)
	server.Stop(t)
	server.Restart(t)
	s.admin.Reset()
	finish().expect(t, "201")
	s.expect(t, r, "201 replay")
	if s.hasTransactions() {
		s.expect(t, newRequest("/orders"), "201")
	}
}
