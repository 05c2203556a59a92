//go:build slow

package main

import (
	"encoding/xml"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/report"
)

func TestAPartialRunReportsOnlyWhatItShows(t *testing.T) {
	t.Parallel()
	r := &report.Result{Parts: map[string]report.Part{"http": {Commit: "abc1234"}}}
	for i, high := range []float64{1.5, 1.9, 2.1, 1.5} {
		r.Figures = append(r.Figures, report.Figure{
			Experiment: "http", Name: report.AddedName(opGuarded, 99), Column: formatRate(overheadRates[i]),
			Value: 1, Interval: []float64{-0.5, high}, Unit: "ms",
		})
	}
	files, err := renderFiles(r, resultsFolder+"/run")
	require.NoError(t, err)
	require.Contains(t, files[documentFile], "| guard | up to 200/s | 1.00 ms (-0.50 to 1.50) | 1.00 ms (-0.50 to 1.90) | inconclusive (-0.5 to 2.1) |")
	require.Contains(t, files[documentFile], "`--only http` on commit `abc1234`, `--only proxy`: not measured")
	require.NoError(t, xml.Unmarshal([]byte(files[plotFile]), new(struct{})))

	files, err = renderFiles(r, "elsewhere")
	require.NoError(t, err)
	require.NotContains(t, files, documentFile)
	require.Contains(t, files["elsewhere/README.md"], "| guarded, new key: added p99, 400/s | 1.00 ms (-0.50 to 2.10) |")
}
