//go:build slow && unix

package conformance_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// lateFailures are the ways in which middleware reports its failed commit. If the handler itself returned one of these
// statuses, most would be stored, so they show that the middleware's status is not classified.
var lateFailures = []string{"raise", "303", "307", "401", "409", "429", "500", "503"}

// runLateCommits judges apps whose middleware commits after the guarded handler. README.md describes their routes.
func runLateCommits(t *testing.T, targets ...*target) {
	runTargets(t, targets, startServer,
		func(t *testing.T, s *target, server *pgtest.Instance, build func(string) []string) {
			s.setUp(t, server, build)
			t.Run("commit", func(t *testing.T) { checkLateCommit(t, s) })
			for _, failure := range lateFailures {
				t.Run("failure "+failure, func(t *testing.T) { checkFailedLateCommit(t, s, failure) })
			}
			t.Run("recovery", func(t *testing.T) { checkRecoveredLateCommit(t, s) })
			t.Run("redirect", func(t *testing.T) { checkHandlersRedirect(t, s) })
			t.Run("rejections", func(t *testing.T) { runRejections(t, s) })
		})
}

func (s *target) expectChargesAndOrders(t *testing.T, r request, charges, orders int) {
	t.Helper()
	require.Len(t, s.psp.charges(r.id), charges, "charges")
	require.Equal(t, orders, s.countOrders(t, r.id), "orders")
}

// While the middleware's commit is in progress, nothing is stored that a duplicate could replay.
func checkLateCommit(t *testing.T, s *target) {
	r := newRequest("/late")
	unlock := s.lock(t, "SELECT pg_advisory_xact_lock(hashtext('commit ' || $1))", r.id)
	first := make(chan response, 1)
	go func() { first <- s.send(t.Context(), r) }()
	await(t, "the middleware commits", func() bool {
		return len(first) > 0 || s.count(t, "pg_locks WHERE locktype = 'advisory' AND NOT granted") > 0
	})
	s.sendDuplicate(t.Context(), r).expect(t, "409 key_in_progress")
	unlock()
	body := (<-first).expect(t, "201").body
	require.Equal(t, body, s.expect(t, r, "201 replay").body)
	s.expectChargesAndOrders(t, r, 1, 1)
}

// failLateCommit sends a request whose commit fails once.
func (s *target) failLateCommit(t *testing.T, r request, failure string) {
	t.Helper()
	s.exec(t, "INSERT INTO failing_commits VALUES ($1)", r.id)
	status := failure
	if failure == "raise" {
		status = "500"
	}
	s.expect(t, r.with("On-Failure", failure), status)
	s.exec(t, "DELETE FROM failing_commits WHERE order_id = $1", r.id)
	s.expectChargesAndOrders(t, r, 1, 0)
}

func checkFailedLateCommit(t *testing.T, s *target, failure string) {
	r := newRequest("/late")
	s.failLateCommit(t, r, failure)
	s.sendWhileHeld(t.Context(), r).expect(t, "409 outcome_unknown")
	s.expectChargesAndOrders(t, r, 1, 0)
}

func checkRecoveredLateCommit(t *testing.T, s *target) {
	r := newRequest("/late-recovers")
	s.failLateCommit(t, r, "raise")
	s.sendWhileHeld(t.Context(), r).expect(t, "201")
	s.expect(t, r, "201 replay")
	s.expectChargesAndOrders(t, r, 1, 1)
}

// A handler that redirects has run, so its key is not released.
func checkHandlersRedirect(t *testing.T, s *target) {
	for _, status := range []string{"303", "307", "308"} {
		r := newRequest("/late", `"redirect":`+status)
		require.Equal(t, "/thanks", s.expect(t, r, status, status+" replay").header.Get("Location"))
		s.expectChargesAndOrders(t, r, 1, 1)
	}
}
