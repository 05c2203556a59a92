//go:build slow && unix

package conformance_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
)

const (
	isolationSetting = "default_transaction_isolation"
	readOnlySetting  = "default_transaction_read_only"
)

// runEnvironments repeats the transactional scenarios with a pool of one connection, behind PgBouncer, at stricter
// isolation levels, and alongside the previous release. single is the instance whose pool has one connection.
func runEnvironments(t *testing.T, s, single *target) {
	t.Run("pool of one", func(t *testing.T) { runTransactionalScenarios(t, single, s) })

	bouncer := *s
	bouncer.upstream = findUpstream(t, s.db.AppURL, true)
	pooled := bouncer.start(t, "POOLED=1", "PGBOUNCER=1", defaultClaimTimeout)
	t.Run("PgBouncer", func(t *testing.T) {
		s.configure(t, isolationSetting, "read committed")
		runTransactionalScenarios(t, pooled, s)
	})
	for _, level := range []string{"repeatable read", "serializable"} {
		t.Run(level, func(t *testing.T) {
			s.configure(t, isolationSetting, level)
			p := s.newOrder(t, "")
			s.expect(t, p.request, "201")
			s.expectIsolation(t, p, level)
			first, peer := *s, *pooled
			first.hasOldSnapshot, peer.hasOldSnapshot = s.readsBeforeGuard, s.readsBeforeGuard
			runTransactionalScenarios(t, &first, &peer)
		})
	}

	released := startReleased(t, s)
	t.Run("duplicates at the previous release", func(t *testing.T) { runTransactionalScenarios(t, s, released) })
	t.Run("holder at the previous release", func(t *testing.T) { runTransactionalScenarios(t, released, s) })
	t.Run("kill -9", func(t *testing.T) { checkKillInEnvironments(t, s, pooled, released) })
	t.Run("kill -9 of the previous release", func(t *testing.T) { checkKilledHolder(t, s, released) })
}

func startReleased(t *testing.T, s *target) *target {
	command, err := clientapps.BuildReleased(t.Context(), findRoot(t), t.TempDir(), s.runtime)
	require.NoError(t, err)
	released := *s
	released.command = command
	return released.start(t, defaultClaimTimeout)
}

// expectIsolation checks that a purchase ran at the given isolation level. This shows that the app did not override
// the default that the test configured.
func (s *target) expectIsolation(t *testing.T, p purchase, level string) {
	t.Helper()
	table := "orders"
	if s.tutorial {
		table = "purchases"
	}
	require.Equal(t, 1, s.count(t, table+" WHERE order_id = $1 AND isolation = $2", p.id, level), level)
}

// checkKillInEnvironments starts one request at each isolation level on the victim instance, which runs behind
// PgBouncer. It then kills the victim, and retries each request on another instance.
func checkKillInEnvironments(t *testing.T, s, victim, released *target) {
	retries := map[string]*target{"read committed": released, "repeatable read": s, "serializable": s}
	orders := map[string]purchase{}
	for level := range retries {
		s.configure(t, isolationSetting, level)
		orders[level] = s.newOrder(t, "")
		victim.sendPaused(t.Context(), t, orders[level].request)
	}
	victim.Kill()
	for level, peer := range retries {
		s.configure(t, isolationSetting, level)
		if s.readsBeforeGuard && level != "read committed" {
			s.awaitUnlocked(t)
			s.expectOrdered(t, orders[level], peer.expect(t, orders[level].request, "201", "201 replay"))
			continue
		}
		peer.retryAfterKill(t, orders[level])
	}
}

func checkKilledHolder(t *testing.T, s, victim *target) {
	p := s.newOrder(t, "")
	victim.sendPaused(t.Context(), t, p.request)
	victim.Kill()
	if victim.hasOldSnapshot {
		s.awaitUnlocked(t)
		s.expectOrdered(t, p, s.expect(t, p.request, "201", "201 replay"))
		return
	}
	s.retryAfterKill(t, p)
}
