//go:build slow && unix

package conformance_test

import (
	"slices"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/clientapps"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/testenv"
	"github.com/payonce/payonce/internal/testkit/tier"
)

type scenario struct {
	name    string
	applies bool
	run     func(*testing.T, *target)
}

func listTargets() []*target {
	proxy := []*target{{name: "proxy", runtime: "proxy", short: true}}
	targets := slices.Concat(proxy, listGoTargets(), listNodeTargets(), listJavaTargets(), listPythonTargets())
	return slices.DeleteFunc(targets, func(s *target) bool { return testing.Short() && !s.short })
}

func TestConformance(t *testing.T) {
	t.Parallel()
	targets := slices.DeleteFunc(listTargets(), func(s *target) bool {
		return !tier.Includes(s.short) && !s.environments
	})
	runTargets(t, targets, startServer, func(t *testing.T, s *target, server *pgtest.Instance, build func(string) []string) {
		s.setUp(t, server, build)
		if tier.Includes(s.short) {
			runScenarios(t, s, server)
		} else {
			t.Run("environments", func(t *testing.T) { runEnvironments(t, s, s.start(t, "POOL_SIZE=1", defaultClaimTimeout)) })
		}
	})
}

// runTargets tests the targets four at a time, because they spend most of their time waiting. A target has a
// PostgreSQL server to itself while it runs, so it may reconfigure and restart that server.
func runTargets[Server any](t *testing.T, targets []*target, start func(*testing.T) *Server,
	run func(t *testing.T, s *target, server *Server, build func(runtime string) []string),
) {
	root, builds := findRoot(t), map[string]func() ([]string, error){}
	for _, s := range slices.Concat(listTargets(), targets) {
		dir := t.TempDir()
		builds[s.runtime] = sync.OnceValues(func() ([]string, error) {
			if s.isProxy() {
				program, err := testenv.Build(t.Context(), dir)
				return []string{program, "proxy"}, err
			}
			return clientapps.Build(t.Context(), root, dir, s.runtime)
		})
	}
	servers := make(chan *Server, 4)
	for range cap(servers) {
		servers <- nil
	}
	var running sync.WaitGroup
	for _, s := range targets {
		running.Go(func() {
			t.Run(s.name, func(sub *testing.T) {
				server := <-servers
				sub.Cleanup(func() { servers <- server })
				if server == nil {
					server = start(t)
				}
				run(sub, s, server, func(runtime string) []string {
					command, err := builds[runtime]()
					require.NoError(sub, err)
					return command
				})
			})
		})
	}
	running.Wait()
}

func runScenarios(t *testing.T, s *target, server *pgtest.Instance) {
	shared := listPlainScenarios(s, server)
	if s.tutorial {
		shared = listTutorialScenarios()
	}
	for _, scenario := range slices.Concat([]scenario{{"round trips", s.trips != nil, checkRoundTrips}, {"added cost", s.hasTransactions(), checkAddedCost}}, s.own, shared) {
		if scenario.applies && !slices.Contains(s.without, scenario.name) {
			t.Run(scenario.name, func(t *testing.T) {
				showLogOnFailure(t, s.log)
				scenario.run(t, s)
			})
		}
	}
	t.Run("claims that time out", func(t *testing.T) { runTimeouts(t, s.start(t, defaultClaimTimeout)) })
	t.Run("two instances", func(t *testing.T) { runWithPeer(t, s) })
}

// runTimeouts runs the scenarios whose subject is the claim timeout.
func runTimeouts(t *testing.T, s *target) {
	for _, scenario := range []scenario{
		{"locked table", !s.tutorial, checkLockedTable},
		{"late claim", !s.tutorial && s.hasTransactions(), checkLateClaim},
		{"read-only database", s.hasTransactions(), checkReadOnlyDatabase},
		{"absent standby", s.hasTransactions(), checkAbsentStandby},
	} {
		if scenario.applies && !slices.Contains(s.without, scenario.name) {
			t.Run(scenario.name, func(t *testing.T) { scenario.run(t, s) })
		}
	}
}

// runWithPeer runs the scenarios that need a second instance of the app. They all use the same second instance,
// because apps start slowly. It has the default claim timeout, because some of its claims wait for the first instance.
// The last scenario kills the first instance, s.
func runWithPeer(t *testing.T, s *target) {
	var peer *target
	if s.hasTransactions() {
		peer = s.start(t, "POOL_SIZE=1", defaultClaimTimeout)
		t.Run("connections", func(t *testing.T) { checkConnections(t, peer) })
		runTransactionalScenarios(t, s, peer)
		t.Run("waiters", func(t *testing.T) { checkWaiters(t, s) })
		if s.environments && !testing.Short() {
			t.Run("environments", func(t *testing.T) { runEnvironments(t, s, peer) })
		}
	} else {
		peer = s.start(t, defaultClaimTimeout)
	}
	if s.tutorial {
		t.Run("stall past the lease", func(t *testing.T) { checkStalledPurchase(t, peer, s) })
		t.Run("hold", func(t *testing.T) { checkHold(t, peer, s) })
		t.Run("kill -9", func(t *testing.T) { checkKilledPurchases(t, peer, s) })
	} else {
		t.Run("stall and kill", func(t *testing.T) { checkStallAndKill(t, peer, s) })
	}
}

func listPlainScenarios(s *target, server *pgtest.Instance) []scenario {
	isPackage := !s.isProxy()
	return []scenario{
		{"replay", true, checkReplay},
		{"exact bytes", true, checkBytes},
		{"scopes", true, checkScopes},
		{"key syntax", true, checkKeys},
		{"repeated key", true, checkRepeatedKey},
		{"reused key", true, checkReusedKey},
		{"statuses", true, checkStatuses},
		{"uploads and forms", true, checkUploads},
		{"compression", true, checkCompression},
		{"limits", true, checkLimits},
		{"error after the response", true, checkLateError},
		{"broken response", true, checkBrokenResponse},
		{"parallel requests", true, checkParallel},
		{"disconnect", true, checkDisconnect},
		{"released keys", isPackage, checkReleasedKeys},
		{"U+0000 in a header", isPackage, checkZeroInHeader},
		{"headers of other languages", s.hasTransactions(), checkForeignHeaders},
		{"transaction", s.hasTransactions(), checkTransaction},
		{"durable_claim is accepted", s.hasTransactions(), checkDurableClaim},
		{"no savepoint", s.hasTransactions(), checkTopLevel},
		{"once", isPackage, checkOnce},
		{"jobs", s.hasTransactions(), checkJobs},
		{"wait", s.hasTransactions(), checkWait},
		{"claim in an open transaction", isPackage, checkOpenClaim},
		{"permanent error", true, checkPermanentError},
		{"old SQL", s.hasTransactions(), checkOldSQL},
		{"cancelled standby wait", true, checkStandby},
		{"lost commits", true, checkLostCommits},
		{"database restart", true, func(t *testing.T, s *target) { checkRestart(t, s, server) }},
	}
}

func (s *target) hasTransactions() bool { return !s.isProxy() }
