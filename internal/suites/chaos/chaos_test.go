//go:build slow

package chaos_test

import (
	"encoding/json"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/suites/chaos"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

func run(t *testing.T, options chaos.Options) chaos.Report {
	t.Helper()
	options.Servers, options.Clients = 2, 12
	options.Progress = t.Output()
	// The logs and the database of a failed run are the only way to its cause, because a seed does not repeat it.
	dir, remove, err := testenv.Folder("")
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

// The short form of `make chaos`. Most of its time is spent waiting for leases, so the run with a broken guard shares it.
func TestShortRun(t *testing.T) {
	t.Parallel()
	report := run(t, chaos.Options{Seed: 1, Duration: 8 * time.Second})
	require.Empty(t, report.Broken())
	require.Positive(t, report.FaultCount())
	require.Positive(t, report.Charges)
	exercised := report.Verdicts[:4]
	// Whether so short a run meets one of its declines is a matter of timing.
	if report.Statuses["402"] == 0 {
		exercised = exercised[:3]
	}
	for _, verdict := range exercised {
		require.Positive(t, verdict.Checks, verdict.Invariant)
	}
}

// With a synchronous standby nothing that was answered is lost with the
// primary.
func TestSynchronousFailover(t *testing.T) {
	report := run(t, chaos.Options{Seed: 2, Duration: 10 * time.Second, Failover: chaos.Synchronous})
	require.Empty(t, report.Broken())
	require.Equal(t, 1, report.Faults["database: failover"])
}

// An asynchronous standby lacks the last commits. No money moves twice, and the orders that lost nothing keep every invariant.
func TestAsynchronousFailover(t *testing.T) {
	report := run(t, chaos.Options{Seed: 3, Duration: 10 * time.Second, Failover: chaos.Asynchronous})
	require.Empty(t, report.Broken())
	require.Equal(t, 1, report.Faults["database: failover"])
	require.Positive(t, report.Exposed)
}

// A guard that forgets is caught, so that a run in which nothing is broken says
// something.
func TestABrokenGuardIsCaught(t *testing.T) {
	t.Parallel()
	broken, err := os.ReadFile("../../testkit/testenv/testdata/broken_guard.sql")
	require.NoError(t, err)
	report := run(t, chaos.Tampered(chaos.Options{Seed: 1, Duration: 6 * time.Second}, string(broken)))
	require.NotEmpty(t, report.Broken())
	require.Contains(t, strings.Join(report.Broken(), "\n"), "nobody paid an order twice")
}

// The page says what the committed reports say, of runs of ten minutes and more.
func TestPage(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("../../../docs/reliability/README.md")
	require.NoError(t, err)
	written, err := chaos.Page(string(page), "../../../docs/reliability")
	require.NoError(t, err)
	require.Equal(t, written, string(page), "go run ./internal/suites/chaos/run render")
	for _, failover := range []string{"none", "synchronous", "asynchronous"} {
		var report chaos.Report
		content, err := os.ReadFile("../../../docs/reliability/" + failover + ".json")
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(content, &report))
		require.GreaterOrEqual(t, report.Seconds, 600.0)
		require.Empty(t, report.Broken(), failover)
	}
}
