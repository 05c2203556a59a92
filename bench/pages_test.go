//go:build slow

package main

import (
	"encoding/xml"
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/report"
)

func TestAPartialRunReportsOnlyWhatItShows(t *testing.T) {
	t.Parallel()
	r := &report.Result{Parts: map[string]report.Part{"http": {
		Commit: "abc1234", Machine: map[string]string{"cpu": "Xeon", "cores": "2", "postgresql": "15.20 (Debian)", "flush": "90 µs (median)"},
	}}}
	for i, high := range []float64{1.5, 1.9, 2.1, 1.5} {
		r.Figures = append(r.Figures, report.Figure{
			Experiment: "http", Name: report.AddedName(opGuarded, 99), Column: formatRate(overheadRates[i]),
			Value: 1, Interval: []float64{-0.5, high}, Unit: "ms",
		})
	}
	files, err := renderFiles(r, resultsFolder+"/run", os.DirFS(".."))
	require.NoError(t, err)
	require.Contains(t, files[detailsFile], "| guard | up to 200/s | 1.00 ms (-0.50 to 1.50) | 1.00 ms (-0.50 to 1.90) | inconclusive (-0.5 to 2.1) |")
	require.Contains(t, files[detailsFile], "`--only http` on commit `abc1234` (Xeon, 2 cores, PostgreSQL 15.20, disk flush 90 µs), `--only proxy`: not measured")
	require.NoError(t, xml.Unmarshal([]byte(files[plotFile]), new(struct{})))

	files, err = renderFiles(r, "elsewhere", os.DirFS(".."))
	require.NoError(t, err)
	require.NotContains(t, files, documentFile)
	require.Contains(t, files["elsewhere/README.md"], "| guarded, new key: added p99, 400/s | 1.00 ms (-0.50 to 2.10) |")
}

func TestTheConclusionFollowsTheFigures(t *testing.T) {
	t.Parallel()
	r := &report.Result{Parts: map[string]report.Part{"latency": {Commit: "abc1234"}}}
	add := func(experiment, name, column, unit string, value float64) {
		r.Figures = append(r.Figures, report.Figure{
			Experiment: experiment, Name: name, Column: column, Unit: unit, Value: value, Interval: []float64{value - 0.1, value + 0.1},
		})
	}
	for i, u := range usages {
		for j, at := range paces {
			add("latency", report.AddedName(nameOperation(u.Name, routeNewKey), 50), at.Name, "ms", 0.55+0.2*float64(i)+2*float64(j))
		}
		add("latency", nameOperation(u.Name, perFloor), backToBack.Name, "×", 1.65)
	}
	for i, f := range frameworks {
		for j, at := range paces {
			for k, m := range modes {
				add("frameworks", report.AddedName(f.compare(m.Route).operation, 50), at.Name, "ms", 0.55+0.1*float64(i)+float64(j)+0.4*float64(k))
			}
		}
		for rival, ratio := range map[string]float64{"released transaction": 0.6, "released durable": 0.6, "transaction-floor": 1.6, routePeer: 1} {
			add("frameworks", f.nameRatio(routeTransaction, rival), backToBack.Name, "×", ratio)
		}
	}
	for route, counts := range map[string][2]float64{routeUnguarded: {3, 1}, routeTransaction: {4, 2}} {
		add("distant", nameOperation("Django", route), figureRoundTrips, "", counts[0])
		add("distant", nameOperation("Django", route), figureCommits, "", counts[1])
	}
	add("instructions", workloads[0].Name, columnGuard, "", 412_345)
	add("instructions", workloads[0].Name, columnPerRelease, "×", 0.5)
	add("peers", againstRedis, "", "×", 1.4)
	add("fulltable", figureKeys, "", "", 1e7)
	add("fulltable", figureSlowdown, backToBack.Name, "×", 1.15)
	files, err := renderFiles(r, resultsFolder+"/run", os.DirFS(".."))
	require.NoError(t, err)
	for _, want := range []string{
		"| Django | – | 1.75 ms (1.65 to 1.85) | 1 / 1 | 2.15 ms (2.05 to 2.25) | – |",
		"| proxy | 0.75 ms (0.65 to 0.85) | – | 2.75 ms (2.65 to 2.85) | – |",
	} {
		require.Contains(t, files[documentFile], want)
	}
	for _, want := range []string{
		// 1.95 ms does not count as below the goal of 2 ms, because its confidence interval extends to 2.05 ms.
		"| added p50 in ms, with `transaction` | < 2 | 0.55–2.05 | met in 10 of 12, and 2 within the noise |",
		"| added p50 in ms, in Go and Java, back to back | < 1 | 0.95–1.45 | met in 0 of 4, and 2 within the noise |",
		"÷ the lock of 0.5.0 | ≤ 0.8 | 0.60–0.60 | met in 2 of 4 |",
		"÷ the durable claim of 0.5.0 | ≤ 0.3 | 0.60–0.60 | met in 0 of 4 |",
		"÷ those of 0.5.0 | ≤ 0.7 | 0.50–0.50 | met in 1 of 2 |",
		"| ≤ 1.5 | 1.65 × (1.55 to 1.75) | missed |",
		"| ≥ 1.2 | 1.40 × (1.30 to 1.50) | met |",
		"with 10,000,000 keys ÷ with none, back to back | ≤ 1.2 | 1.15 × (1.05 to 1.25) | met, within the noise |",
		"| Django | back to back | 0.75 ms (0.65 to 0.85): met | – | 1.60 × (1.50 to 1.70): missed |",
		"| Gin with GORM | back to back | 1.45 ms (1.35 to 1.55): missed |",
		"| FastAPI with SQLAlchemy | back to back | – | 0.60 × (0.50 to 0.70): met | – | 0.60 × (0.50 to 0.70): missed |",
		"| Django | back to back | – | 0.60 × (0.50 to 0.70) | – |",
		"| Express with Prisma | back to back | – | 1.00 × (0.90 to 1.10): missed, within the noise |",
		"| Django | 1 / 1 | – |",
		"| new key with `transaction` | 412,000 | – |",
		"| ≤ 8 | – | not measured |",
	} {
		require.Contains(t, files[detailsFile], want)
	}
	for _, readme := range readmeFiles {
		require.Regexp(t, `Python 2\.15 ms.*Node\.js 2\.25 ms.*Java 2\.35 ms.*Go 2\.45 ms`, files[readme])
	}
	_, err = page{Result: r}.quoteInReadme("README.md", "# A README without the line about latency")
	require.Error(t, err)
}

func TestARatioToTheFloorMayGrowByATenth(t *testing.T) {
	t.Parallel()
	withRatio := func(last float64) *report.Result {
		r := &report.Result{}
		for _, w := range workloads {
			r.Figures = append(r.Figures, report.Figure{Experiment: "instructions", Name: w.Name, Column: columnPerFloor, Value: 2})
		}
		r.Figures[len(workloads)-1].Value = last
		return r
	}
	require.NoError(t, compareInstructions(withRatio(2), withRatio(2.19)))
	require.ErrorContains(t, compareInstructions(withRatio(2), withRatio(2.21)), "replay without `transaction` to its floor has grown")
	require.ErrorContains(t, compareInstructions(&report.Result{}, withRatio(2)), "lacks the instructions")
}
