//go:build slow

package main

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/report"
)

func renderFigures(t *testing.T, figures ...report.Figure) map[string]string {
	t.Helper()
	files, err := renderFiles(&report.Result{Figures: figures}, os.DirFS(".."))
	require.NoError(t, err)
	return files
}

func makeEstimate(experiment, name string, at pace, value float64) report.Figure {
	interval := []float64{value - 0.1, value + 0.1}
	return report.Figure{Experiment: experiment, Name: name, Column: at.Name, Value: value, Interval: interval}
}

func TestTheAnswerOnWritingItYourselfFollowsTheIntervals(t *testing.T) {
	t.Parallel()
	d := page{}.SQLDuels()[0]
	for want, medians := range map[string][]float64{
		"faster: it adds 1.0 to 1.7 ms, and the textbook guard 2.0 to 2.0 ms": {1, 1.7},
		"slower:":                                {2.3, 3},
		"as fast or faster:":                     {1, 1.9},
		"as fast or slower:":                     {2.1, 3},
		"as fast, within the noise:":             {1.9, 2.1},
		"sometimes faster and sometimes slower:": {1, 3},
		"not measured:":                          {},
	} {
		var figures []report.Figure
		for i, median := range medians {
			figures = append(figures, makeEstimate("latency", report.AddedName(d.guard.operation, 50), paces[i], median),
				makeEstimate("latency", report.AddedName(d.textbook.operation, 50), paces[i], 2))
		}
		require.Contains(t, renderFigures(t, figures...)[documentFile], "In plain SQL, payonce is "+want)
	}
}

func TestAPairedRatioDecidesWhereTheIntervalsOverlap(t *testing.T) {
	t.Parallel()
	d := page{}.FastAPIDuels(false)[0]
	files := renderFigures(t, makeEstimate("frameworks", d.ratio, paced, 0.85),
		makeEstimate("frameworks", report.AddedName(d.guard.operation, 50), paced, 0.85),
		makeEstimate("frameworks", report.AddedName(d.textbook.operation, 50), paced, 1))
	require.Contains(t, files[documentFile], "In FastAPI, payonce is faster:")
	require.Contains(t, files[documentFile], "the safe checkout is not measured.")
}

func TestTheSentenceOnSpringFollowsTheCounts(t *testing.T) {
	t.Parallel()
	render := func(checkout float64) string {
		var figures []report.Figure
		for route, trips := range map[string]float64{routeUnguarded: 2, routeTransaction: 4, routeCheckout: checkout} {
			figures = append(figures, report.Figure{
				Experiment: "distant", Name: nameOperation("Spring Boot with JPA", route), Column: figureRoundTrips, Value: trips,
			})
		}
		return renderFigures(t, figures...)[documentFile]
	}
	require.Contains(t, render(7), "[3 more round trips]")
	require.Contains(t, render(5), "[1 more round trip]")
	require.NotContains(t, render(4), "In Spring")
}

func TestTheSizingGuideMultipliesTheMeasuredCosts(t *testing.T) {
	t.Parallel()
	cost := func(name string, value float64) report.Figure {
		return report.Figure{Experiment: "alipay", Name: name, Column: "80 %", Value: value}
	}
	files := renderFigures(t, cost(figureDatabaseTime, 4), cost(figureServerTime, 2.5), cost(figureWAL, 120))
	for _, want := range []string{
		"| 4.0 ms | 40 fully busy cores |", "| 2.5 ms | 25 fully busy cores |", "| 120.0 kB | 1,200 MB a second |",
		"an estimated 250 orders a second",
	} {
		require.Contains(t, files["docs/operations.md"], want)
	}
}
