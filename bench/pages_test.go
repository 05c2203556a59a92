//go:build slow

package main

import (
	"bytes"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/report"
)

func TestAPartialRunReportsOnlyWhatItShows(t *testing.T) {
	t.Parallel()
	machine := map[string]string{"cpu": "Xeon", "cores": "2", "postgresql": "15.20 (Debian)", "flush": "90 µs (median)"}
	r := &report.Result{
		Parts: map[string]report.Part{"latency": {Commit: "abc1234", Machine: machine}},
		Figures: []report.Figure{{
			Experiment: "latency", Name: "proxy, new key: added p99", Column: paced.Name,
			Value: 1, Interval: []float64{-0.5, 2.1}, Unit: "ms",
		}},
	}
	files, err := renderFiles(r, os.DirFS(".."))
	require.NoError(t, err)
	require.Contains(t, files[documentFile], "| proxy | – | inconclusive (-0.5 to 2.1) |")
	require.Contains(t, files[detailsFile],
		"on commit `abc1234` (Xeon, 2 cores, PostgreSQL 15.20, disk flush 90 µs), `--only frameworks`: not measured")

	folder, printed, tables := t.TempDir(), new(bytes.Buffer), newTables()
	require.NoError(t, r.Write(folder))
	tables.SetArgs([]string{folder})
	tables.SetOut(printed)
	require.NoError(t, tables.Execute())
	require.Contains(t, printed.String(), "| proxy, new key: added p99, paced | 1.00 ms (-0.50 to 2.10) |")
}

func TestTheConclusionFollowsTheFigures(t *testing.T) {
	t.Parallel()
	r := &report.Result{Parts: map[string]report.Part{"latency": {Commit: "abc1234"}, "frameworks": {Release: "0.1.0"}}}
	add := func(experiment, name, column, unit string, value float64) {
		r.Figures = append(r.Figures, report.Figure{
			Experiment: experiment, Name: name, Column: column, Unit: unit, Value: value, Interval: []float64{value - 0.1, value + 0.1},
		})
	}
	for i, u := range usages {
		for j, at := range paces {
			add("latency", report.AddedName(nameOperation(u.Name, routeNewKey), 50), at.Name, "ms", 0.35+0.2*float64(i)+2*float64(j))
			if u.Name == waySQL {
				add("latency", report.AddedName(u.compare(routeFloor).operation, 50), at.Name, "ms", 0.3)
			}
		}
	}
	for i, f := range frameworks {
		for j, at := range paces {
			for k, m := range slices.Concat(modes[1:], modes[:1]) {
				add("frameworks", report.AddedName(f.compare(m.Route).operation, 50), at.Name, "ms", 0.55+0.1*float64(i)+float64(j)+0.4*float64(k%2))
				add("frameworks", report.AddedName(f.compare(m.Floor).operation, 50), at.Name, "ms", float64(i+k)/10)
			}
		}
		for rival, ratio := range map[string]float64{"release transaction": 0.55 + 0.1*float64(i), routeIdempot: 1} {
			add("frameworks", f.nameRatio(routeTransaction, rival), backToBack.Name, "×", ratio)
			add("frameworks", report.AddedName(f.compare(rival).operation, 50), backToBack.Name, "ms", 3)
		}
	}
	for route, counts := range map[string][2]float64{routeUnguarded: {3, 1}, routeTransaction: {4, 2}} {
		add("distant", nameOperation("Django", route), figureRoundTrips, "", counts[0])
		add("distant", nameOperation("Django", route), figureCommits, "", counts[1])
	}
	add("instructions", workloads[0].Name, columnGuard, "", 412_345)
	add("instructions", workloads[0].Name, columnPerRelease, "×", 0.5)
	files, err := renderFiles(r, os.DirFS(".."))
	require.NoError(t, err)
	for _, want := range []string{
		"| Django | – | 1.75 ms (1.65 to 1.85) | – | 1.75 ms (1.65 to 1.85) | 1 / 1 | " +
			"2.15 ms (2.05 to 2.25) | – | only back to back |",
		"| proxy | 0.75 | 0.30 | 2.75 | 0.30 | only back to back |",
		"median is 0.35 ms (0.25 to 0.45) back to back, and 2.35 ms (2.25 to 2.45) paced",
	} {
		require.Contains(t, files[documentFile], want)
	}
	for _, want := range []string{
		"| Django | back to back | – | 0.75 ms (0.65 to 0.85) | 0.20 ms | 0.75 × (0.65 to 0.85) |",
		"| Express with Prisma | back to back | 3.00 ms | – | 1.00 × (0.90 to 1.10) | – |",
		"| floor adds | guard ÷ 0.1.0 |",
		"| new key in the safe checkout | 412,000 | – |",
	} {
		require.Contains(t, files[detailsFile], want)
	}
	require.NotContains(t, files[detailsFile], "on Redis |", "a library that was not measured has no row")
	require.Equal(t, "0.55 to 2.15", page{Result: r}.FormatRange("%.2f to %.2f", "Python"))
	require.Contains(t, files[documentFile], "A package adds 0.6 to 2.")
	require.Contains(t, files[documentFile],
		"| payment API: the guard's share | 1.15 | – | 3.15 | – | only back to back |")
	require.Contains(t, files["README.md"], "the guard takes 1.15 to 3.15 ms")
	require.Contains(t, files["README.md"], "in every setup: every way to use payonce misses it.\n")
	require.NotRegexp(t, "meets? it", files["README.md"])
	require.Equal(t, "Intel Xeon, 2.00GHz", page{}.FormatProcessor("Intel(R) Xeon(R) Processor @ 2.00GHz"))
	require.Contains(t, files["README.zh-CN.md"], "守卫占 1.15 至 3.15 ms")
	_, err = page{Result: r}.fillPassage("README.md", "# A README without the line about latency")
	require.Error(t, err)
}

func TestTheReadmeSaysYesOnlyIfEveryIntervalIsUnderTheBudget(t *testing.T) {
	t.Parallel()
	for want, medians := range map[string][]float64{
		"yes": {1, 1.85}, "borderline": {1, 1.95}, "only back to back": {1, 2}, "no": {1.95, 2.5}, notMeasured: {1},
	} {
		r := &report.Result{}
		for i, median := range medians {
			r.Figures = append(r.Figures, report.Figure{
				Experiment: "latency", Name: wayPair + ", new key: added p50", Column: paces[i].Name,
				Value: median, Interval: []float64{median - 0.1, median + 0.1},
			})
		}
		require.Equal(t, want, page{Result: r}.JudgeHeadline(listHeadlines()[0]))
	}
}

func TestARatioToTheFloorMayGrowByATenth(t *testing.T) {
	t.Parallel()
	withRatio := func(last float64) *report.Result {
		r := &report.Result{}
		for _, w := range workloads {
			r.Figures = append(r.Figures, report.Figure{Experiment: "instructions", Name: w.Name, Column: columnPerFloor, Value: 2})
		}
		r.Figures = append(r.Figures,
			report.Figure{Experiment: "order", Name: figureWholeOrder, Column: columnPerFloor, Value: last})
		return r
	}
	require.NoError(t, compareInstructions(withRatio(2), withRatio(2.19)))
	require.ErrorContains(t, compareInstructions(withRatio(2), withRatio(2.21)), "whole paid order to its floor has grown")
	require.ErrorContains(t, compareInstructions(&report.Result{}, withRatio(2)), "lacks the instructions")
}
