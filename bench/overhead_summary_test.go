//go:build slow

package main

import (
	"io"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

func TestSummarySubtractsEachRowsBaselineAndJudgesIt(t *testing.T) {
	t.Parallel()
	s := &suite.Suite{Result: &report.Result{}, Out: io.Discard}
	for i, p := range paces {
		for operation, micros := range map[string][2]int64{
			nameOperation(waySQL, routeUnguarded):   {100, 200},
			nameOperation(waySQL, routeFloor):       {1100, 1700},
			nameOperation(waySQL, routeTextbookSQL): {1600, 2700},
			nameOperation(wayAPI, routeNewKey):      {3100, 4200},
			nameOperation(waySQL, routeNewKey):      {1900, 2900},
			nameOperation(wayShare, routeUnguarded): {3000, 3500},
			nameOperation(wayShare, routeNewKey):    {3250, 4000},
		} {
			sample := load.Sample{Histogram: load.NewHistogram(), Elapsed: 1}
			require.NoError(t, sample.Histogram.RecordValue(micros[i]*1000))
			require.NoError(t, s.Keep(p.condition("latency"), operation, []load.Sample{sample}))
		}
		recordWays(s, p)
	}
	require.Contains(t, summary{result: s.Result}.format(), `
added to a request, in ms     median     p99  median     p99  median under 2 ms
floor: INSERT and UPDATE        1.00    1.00    1.50    1.50  yes
textbook guard                  1.50    1.50    2.50    2.50  only back to back
the guard's SQL                 1.80    1.80    2.70    2.70  only back to back
guard's share of a charge       0.25    0.25    0.50    0.50  yes
whole charge                    3.00    3.00    4.00    4.00  no
`)
}
