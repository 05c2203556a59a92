//go:build slow

package report_test

import (
	"math"
	"math/rand/v2"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
)

// drawSeries makes 25 rounds of 100 calls with the given latencies.
func drawSeries(t *testing.T, millis func(round int) float64) *report.Series {
	t.Helper()
	samples := make([]load.Sample, 25)
	for round := range samples {
		samples[round] = load.Sample{Histogram: load.NewHistogram(), Elapsed: time.Second}
		for range 100 {
			require.NoError(t, samples[round].Histogram.RecordValue(int64(millis(round)*1e6)))
		}
	}
	series, err := report.NewSeries(report.Condition{Experiment: "http"}, "charge", samples)
	require.NoError(t, err)
	return &series
}

func TestIntervalsCoverTheTrueDifference(t *testing.T) {
	t.Parallel()
	random := rand.New(rand.NewPCG(1, 2))
	for _, percentile := range []float64{50, 99} {
		truth, covered := -math.Log(1-percentile/100), 0 // the true difference between exponential latencies with means of 2 and 1
		for range 40 {
			slow := drawSeries(t, func(int) float64 { return 2 * random.ExpFloat64() })
			fast := drawSeries(t, func(int) float64 { return random.ExpFloat64() })
			interval := report.EstimateAdded(slow, fast, percentile).Interval
			require.Less(t, interval[1]-interval[0], truth)
			if interval[0] <= truth && truth <= interval[1] {
				covered++
			}
		}
		require.GreaterOrEqual(t, covered, 34)
	}
}

func TestOneStallWidensTheIntervalOfTheTailOnly(t *testing.T) {
	t.Parallel()
	steady := drawSeries(t, func(int) float64 { return 1 })
	stalled := drawSeries(t, func(round int) float64 { return 2 + map[int]float64{7: 29}[round] })
	require.InDeltaSlice(t, []float64{1, 30}, report.EstimateAdded(stalled, steady, 99).Interval, 0.05)
	require.Equal(t, "1.00 ms", report.EstimateAdded(stalled, steady, 50).String())
	require.Equal(t, "2.00 ×", report.EstimateRatio(stalled, steady, report.P50).String())
}

func TestSaveReplacesOnlyTheRepeatedExperiment(t *testing.T) {
	t.Parallel()
	file := t.TempDir() + "/" + report.FileName
	for _, f := range []report.Figure{{Experiment: "peak", Name: "a"}, {Experiment: "lists", Name: "b"}, {Experiment: "peak", Name: "c"}} {
		part := report.Result{Figures: []report.Figure{f}, Parts: map[string]report.Part{f.Experiment: {Commit: f.Name}}}
		require.NoError(t, part.Save(file))
	}
	stored, err := report.Read(file)
	require.NoError(t, err)
	require.Equal(t, []report.Figure{{Experiment: "lists", Name: "b"}, {Experiment: "peak", Name: "c"}}, stored.Figures)
	require.Equal(t, map[string]report.Part{"lists": {Commit: "b"}, "peak": {Commit: "c"}}, stored.Parts)
}
