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
			add("frameworks", report.AddedName(f.compare(routeGuarded).operation, 50), at.Name, "ms", 1.2+0.1*float64(i)+float64(j))
		}
		for route, ratio := range map[string]float64{"release": 0.25, routeFloor: 1.5, routePeer: 1} {
			add("frameworks", f.nameRatio(route), backToBack.Name, "×", ratio)
		}
	}
	add("transactions", figureWALRatio, "", "×", 0.6)
	add("peers", againstRedis, "", "×", 1.4)
	add("fulltable", figureKeys, "", "", 1e7)
	add("fulltable", figureSlowdown, backToBack.Name, "×", 1.15)
	files, err := renderFiles(r, resultsFolder+"/run", os.DirFS(".."))
	require.NoError(t, err)
	for _, want := range []string{
		"a package added **1.20–2.70 ms**", "6 of 12 measurements were under the goal",
		// The proxy's 1.95 ms does not count, because its interval reaches 2.05 ms.
		"added **0.55–4.15 ms**. 7 of 18 measurements",
		"| Django | – | 1.40 ms (1.30 to 1.50) | – | 2.40 ms (2.30 to 2.50) |",
		"| proxy | 1.95 ms (1.85 to 2.05) | – | 3.95 ms (3.85 to 4.05) | – |",
	} {
		require.Contains(t, files[documentFile], want)
	}
	for _, want := range []string{
		"| ≤ 1.5 | 1.65 × (1.55 to 1.75) | missed |",
		"| ≤ 1.6 | 1.65 × (1.55 to 1.75) | missed, within the noise |",
		"| ≤ 1.8 | 1.65 × (1.55 to 1.75) | met |",
		"| ≥ 1.2 | 1.40 × (1.30 to 1.50) | met |",
		"with 10,000,000 keys ÷ with none, back to back | ≤ 1.2 | 1.15 × (1.05 to 1.25) | met, within the noise |",
		"| Django | met | – | 0.25 × (0.15 to 0.35): met | – | 1.50 × (1.40 to 1.60): missed |",
		"| Gin with GORM | missed |",
		"| Express with Prisma | back to back | – | 1.00 × (0.90 to 1.10): missed, within the noise |",
		"| ≤ 0.75 | 0.60 × (0.50 to 0.70) | met |",
		"| ≤ 8 | – | not measured |",
	} {
		require.Contains(t, files[detailsFile], want)
	}
	for _, readme := range readmeFiles {
		require.Regexp(t, `1\.20–2\.70 ms.* 0\.55–4\.15 ms`, files[readme])
	}
	_, err = page{Result: r}.quoteInReadme("README.md", "# A README without the line about latency")
	require.Error(t, err)
}
