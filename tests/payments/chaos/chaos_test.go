//go:build slow

package chaos_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/tests/payments/chaos"
)

func run(t *testing.T, options chaos.Options) chaos.Report {
	t.Helper()
	options.Servers, options.Clients = 2, 12
	options.Progress = t.Output()
	// Keep the logs and the database of a failed run. They are the only way to find the cause, because the same seed
	// does not reproduce a failure.
	dir, remove, err := demoenv.Folder("")
	require.NoError(t, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("the run's logs and data are in %s", dir)
		} else {
			require.NoError(t, remove())
		}
	})
	options.Dir = dir
	report, err := chaos.Run(t.Context(), options)
	require.NoError(t, err)
	require.NoError(t, report.Print(t.Output()))
	return report
}

// TestShortRun is a short version of `make chaos`. It mostly waits for leases to expire, so it can run in parallel
// with TestABrokenGuardIsCaught.
func TestShortRun(t *testing.T) {
	t.Parallel()
	report := run(t, chaos.Options{Seed: 1, Duration: 8 * time.Second})
	require.Empty(t, report.Broken())
	require.Positive(t, report.FaultCount())
	require.Positive(t, report.Charges)
	exercised := report.Verdicts[:4]
	// A run this short may have no declined charge. The fourth invariant, "no key gets both a 402 and a 201",
	// then has nothing to check.
	if report.Statuses["402"] == 0 {
		exercised = exercised[:3]
	}
	for _, verdict := range exercised {
		require.Positive(t, verdict.Checks, verdict.Invariant)
	}
}

// With a synchronous standby, a failover loses nothing that a client was told.
func TestSynchronousFailover(t *testing.T) {
	report := run(t, chaos.Options{Seed: 2, Duration: 10 * time.Second, Failover: chaos.Synchronous})
	require.Empty(t, report.Broken())
	require.Equal(t, 1, report.Faults["database: failover"])
}

// A failover to an asynchronous standby loses the last commits. Every invariant must still hold for the orders that
// the loss did not affect. Even an affected order must not be refunded too much, or stay paid twice without a case.
func TestAsynchronousFailover(t *testing.T) {
	report := run(t, chaos.Options{Seed: 3, Duration: 10 * time.Second, Failover: chaos.Asynchronous})
	require.Empty(t, report.Broken())
	require.Equal(t, 1, report.Faults["database: failover"])
	require.Positive(t, report.Exposed)
}

// The checker must catch a guard that forgets its keys. Otherwise a passing run would prove nothing.
func TestABrokenGuardIsCaught(t *testing.T) {
	t.Parallel()
	broken, err := os.ReadFile("../../../internal/testkit/testenv/testdata/broken_guard.sql")
	require.NoError(t, err)
	report := run(t, chaos.Tampered(chaos.Options{Seed: 1, Duration: 6 * time.Second}, string(broken)))
	require.NotEmpty(t, report.Broken())
	require.Contains(t, strings.Join(report.Broken(), "\n"), "every extra payment")
}

// The figures in docs/guarantees.md must match the JSON reports in docs/reliability. Each report must come from a run
// of at least ten minutes.
func TestPage(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/guarantees.md")
	require.NoError(t, err)
	written, err := chaos.Page(string(page), "../../../docs/reliability")
	require.NoError(t, err)
	require.Equal(t, written, string(page), "go run ./tests/payments/chaos/run render")
	for _, failover := range []string{"none", "synchronous", "asynchronous"} {
		var report chaos.Report
		content, err := os.ReadFile("../../../docs/reliability/" + failover + ".json")
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(content, &report))
		require.GreaterOrEqual(t, report.Seconds, 600.0)
		require.Empty(t, report.Broken(), failover)
	}
}
