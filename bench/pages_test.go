//go:build slow

package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
)

// rendered are both pages of a run.
func rendered(t *testing.T, r *report.Result) (summary, tables string) {
	t.Helper()
	var first, second strings.Builder
	require.NoError(t, writeSummary(&first, r, "bench/results/run"))
	require.NoError(t, writeResult(&second, r))
	for _, page := range []string{first.String(), second.String()} {
		require.NotContains(t, page, "<no value>")
		require.NotContains(t, page, "NaN")
	}
	return first.String(), second.String()
}

func TestStoredRunsHaveTheirPages(t *testing.T) {
	t.Parallel()
	stored, err := filepath.Glob("results/*/" + report.FileName)
	require.NoError(t, err)
	require.NotEmpty(t, stored)
	for _, file := range stored {
		r, err := report.Read(file)
		require.NoError(t, err)
		summary, tables := rendered(t, r)
		require.Contains(t, summary, "| "+guardAdds)
		require.Contains(t, tables, "| bare INSERT |")
	}
}

// A run of one experiment says what it did not measure, and judges what it did.
func TestAPartOfARunHasItsPages(t *testing.T) {
	t.Parallel()
	condition := report.Condition{Experiment: "floor", Clients: 1}
	r := &report.Result{Machine: map[string]string{"postgresql": "17.1", "go": "go1.26"}}
	for operation, micros := range map[string]int64{opClaim: 130, opInsertCall: 100} {
		histogram := load.NewHistogram()
		require.NoError(t, histogram.RecordValue(micros*1000))
		series, err := report.NewSeries(condition, operation, []load.Sample{{Histogram: histogram, Elapsed: 1}})
		require.NoError(t, err)
		r.Series = append(r.Series, series)
	}
	summary, tables := rendered(t, r)
	require.Contains(t, summary, "| ≤ 1.1 / 1.1 × | **1.30** / – × |")
	require.Contains(t, summary, "- *a claim*: ")
	require.Equal(t, len(goals())-1, strings.Count(summary, "| not measured |"))
	require.Contains(t, tables, "| 1 | claim | smallest function that inserts | 1.30 × |")
	require.NotContains(t, tables, "## Growth")
}
