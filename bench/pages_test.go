//go:build slow

package main

import (
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

func TestPagesQuoteTheStoredRuns(t *testing.T) {
	t.Parallel()
	all, err := readRuns("results")
	require.NoError(t, err)
	for path, content := range renderRuns(t, all...) {
		text, err := os.ReadFile("../" + path)
		require.NoError(t, err)
		require.Equal(t, content, string(text), "run `go run ./bench render`")
	}
	files, err := filepath.Glob("results/*")
	require.NoError(t, err)
	for i, r := range all {
		require.Equal(t, r.nameFile(), filepath.Base(files[i]), "a processor has one run")
	}
	_, err = renderFiles(all, fstest.MapFS{"README.md": {}, "README.zh-CN.md": {}, "docs/operations.md": {}})
	require.ErrorContains(t, err, "has no passage")

	printed, tables := new(strings.Builder), newTables()
	tables.SetArgs([]string{"results"})
	tables.SetOut(printed)
	require.NoError(t, tables.Execute())
	const row = "| proxy, new key: added p99, paced |"
	require.Equal(t, len(all.Having("latency")), strings.Count(printed.String(), row))
}

func renderRuns(t *testing.T, all ...run) map[string]string {
	t.Helper()
	files, err := renderFiles(all, os.DirFS(".."))
	require.NoError(t, err)
	return files
}

func makeRun(processor string, day int, experiments ...string) run {
	r := run{&report.Result{Machine: map[string]string{"cpu": processor}, Parts: map[string]report.Part{}}}
	for _, name := range experiments {
		r.Parts[name] = report.Part{Commit: "abc1234", Started: time.Date(2027, 1, day, 0, 0, 0, 0, time.UTC)}
	}
	return r
}

// put stores a figure for each pace, with an interval of 0.1 on each side.
func (r run) put(experiment, name string, values ...float64) {
	for i, value := range values {
		r.Figures = append(r.Figures, report.Figure{
			Experiment: experiment, Name: name, Column: paces[i].Name,
			Value: value, Interval: []float64{value - 0.1, value + 0.1},
		})
	}
}

func (r run) putAdded(experiment string, c comparison, medians ...float64) {
	r.put(experiment, report.AddedName(c.operation, 50), medians...)
}

func TestTheGoalNeedsBothPaces(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		medians []float64
		verdict string
		count   goalCount
	}{
		{[]float64{1, 1.85}, "yes", goalCount{Met: 1, Proven: 1}},
		{[]float64{1, 1.95}, "borderline", goalCount{Met: 1}},
		{[]float64{1, 2}, "only back to back", goalCount{}},
		{[]float64{2.5, 1}, "no", goalCount{}},
		{[]float64{1.95, 2.5}, "no", goalCount{}},
	} {
		r := makeRun("Chip", 1, "latency")
		r.putAdded("latency", setupPair.comparison, c.medians...)
		require.Equal(t, c.count, r.CountGoal(ways))
		require.Equal(t, c.verdict, summary{result: r.Result}.judge(setupPair.comparison))
	}
}

func TestThePagesSayIfTheFloorMissesTheGoal(t *testing.T) {
	t.Parallel()
	for floor, isMissed := range map[float64]bool{1.9: false, 2.1: true} {
		r := makeRun("Chip", 1, "latency", "frameworks")
		r.putAdded("latency", usageSQL.compare(routeFloor), 1, floor)
		require.Equal(t, isMissed, strings.Contains(renderRuns(t, r)["README.md"], "even the floor misses it"))
	}
}

func TestTheComparisonWithTheTextbookGuardFollowsTheFigures(t *testing.T) {
	t.Parallel()
	r, pair := makeRun("Chip", 1, "latency", "frameworks", "distant"), sqlDuels[0]
	r.putAdded("latency", pair.guard, 1.2, 1.9)
	r.putAdded("latency", pair.textbook, 1, 1.5)
	fastAPI := listDuels()[len(sqlDuels)]
	r.putAdded("frameworks", fastAPI.guard, 3, 2)
	r.putAdded("frameworks", fastAPI.textbook, 2, 2.5)
	for operation, trips := range map[string]float64{fastAPI.guard.operation: 4, fastAPI.textbook.operation: 8} {
		count := report.Figure{Experiment: "distant", Name: operation, Column: figureRoundTrips, Value: trips}
		r.Figures = append(r.Figures, count)
	}
	files := renderRuns(t, r)
	require.Contains(t, files[documentFile], "`guard.finish` | 1.20 / 1.00 | 1.90 / 1.50 | 1 | 0.40 ms |")
	require.Contains(t, files[documentFile], "safe checkout | 3.00 / 2.00 | 2.00 / 2.50 | 4 | 0.25 ms |")
	require.Contains(t, files["README.md"], "with the database 0.4 ms further away.")
	require.NotContains(t, files[documentFile], "same data center")

	sample := load.Sample{Histogram: load.NewHistogram(), Elapsed: 1}
	require.NoError(t, sample.Histogram.RecordValue(400_000))
	s := &suite.Suite{Result: r.Result}
	require.NoError(t, s.Keep(backToBack.condition("distant"), opEmptyStatement, []load.Sample{sample}))
	r.putAdded("distant", comparison{operation: opEmptyStatement}, 0.35, 0.5)
	for i, ratios := range [][]float64{{0.8, 0.95}, {1.2, 1.05}} {
		r.putAdded("distant", sqlDuels[i].guard, 2, 2.4)
		r.put("distant", sqlDuels[i].ratio, ratios...)
	}
	r.putAdded("distant", pair.textbook, 2.5, 2.6)
	files = renderRuns(t, r)
	require.Contains(t, files[documentFile], "takes 0.40 ms back to back, which is 0.35 ms more")
	require.Contains(t, files[documentFile], "(0.70 to 0.90) | payonce | 2.40 / 2.60 | 0.95 (0.85 to 1.05) | neither |")
	require.Contains(t, files[documentFile], "(1.10 to 1.30) | textbook |")
	require.Contains(t, files["README.md"],
		"0.5 ms further away, payonce's SQL adds 0.80–0.95 times as much, depending on the pace.")
	require.Contains(t, files["README.zh-CN.md"],
		"再慢 0.5 ms 时，payonce 的纯 SQL 增加的延迟是它的 0.80–0.95 倍（视请求间隔而定）。")
}

func TestTheSizingGuideMultipliesTheCostsOfTheNewestCapacity(t *testing.T) {
	t.Parallel()
	sell := func(r run, database time.Duration) run {
		s, held := &suite.Suite{Result: r.Result, Out: io.Discard}, makeTrial(20*time.Second, time.Millisecond, 0)
		held.last.work, held.wal = load.Work{Database: database, Server: 2500 * time.Millisecond}, 120e6
		s.Figure("alipay", figureCapacity, 50, "orders/s", "")
		recordTrials(s, "alipay", columnHeld, held)
		return r
	}
	older, newer := sell(makeRun("A", 1, "alipay"), time.Second), sell(makeRun("B", 2, "alipay"), 4*time.Second)
	files := renderRuns(t, older, newer)
	for _, want := range []string{
		"| 4.0 ms | 40 fully busy cores |", "| 2.5 ms | 25 fully busy cores |", "| 120.0 kB | 1,200 MB a second |",
		"on the B at commit `abc1234`",
	} {
		require.Contains(t, files["docs/operations.md"], want)
	}
	require.NotContains(t, renderRuns(t, makeRun("A", 1, "alipay"))["docs/operations.md"], "fully busy cores")
}

func TestARatioToTheFloorMayGrowByATenth(t *testing.T) {
	t.Parallel()
	withRatio := func(ratio float64) run {
		r := makeRun("Chip", 1, "order")
		r.Figures = []report.Figure{{Experiment: "order", Name: figureWholeOrder, Column: columnPerFloor, Value: ratio}}
		return r
	}
	stored := runs{makeRun("Other", 2, "latency"), withRatio(2)}
	require.NoError(t, compareInstructions(stored, withRatio(2.19).Result))
	require.ErrorContains(t, compareInstructions(stored, withRatio(2.21).Result), "paid order to its floor has grown")
	require.ErrorContains(t, compareInstructions(nil, withRatio(2).Result), "lacks the instructions")
}
