package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/textbook"
)

// againstTextbook names a result of bench/peers: payonce's throughput without batching, divided by the textbook's.
const againstTextbook = guardops.UnbatchedName + " / " + textbook.Name

func (page) Usages() []usage  { return usages }
func (page) Paces() []pace    { return paces }
func (page) BackToBack() pace { return backToBack }

func (p page) findWay(u usage, route string, percentile float64, at pace) (report.Figure, bool) {
	return p.Figure("latency", report.AddedName(u.compare(route).operation, percentile), at.Name)
}

// AddedBy formats how much slower a route is than its unguarded baseline.
func (p page) AddedBy(u usage, route string, percentile float64, at pace) string {
	return formatAdded(p.findWay(u, route, percentile, at))
}

// goal is one row of the table of goals.
type goal struct {
	Measure, Goal, Measured, Verdict string
	// figure is nil if nothing was measured.
	figure *report.Figure
}

// summarize combines the measurements of one goal into one row. A measurement counts as met only if its whole
// confidence interval meets the goal.
func summarize(measure string, goals []goal) goal {
	var values []float64
	met, unclear := 0, 0
	for _, g := range goals {
		if g.figure != nil {
			values = append(values, g.figure.Value)
		}
		if g.Verdict == "met" {
			met++
		}
		if strings.HasSuffix(g.Verdict, "within the noise") {
			unclear++
		}
	}
	summary := goal{Measure: measure, Goal: goals[0].Goal, Measured: notMeasured, Verdict: "not measured"}
	if len(values) == 0 {
		return summary
	}
	summary.Measured = fmt.Sprintf("%.2f–%.2f", slices.Min(values), slices.Max(values))
	summary.Verdict = fmt.Sprintf("met in %d of %d", met, len(goals))
	if unclear > 0 {
		summary.Verdict += fmt.Sprintf(", and %d within the noise", unclear)
	}
	return summary
}

// String fits the goal into one cell of a table.
func (g goal) String() string {
	if g.Measured == notMeasured {
		return notMeasured
	}
	return g.Measured + ": " + g.Verdict
}

// Goals compares the run with each performance goal. A row summarizes all measurements to which its goal applies.
func (p page) Goals() []goal {
	var goals, peers []goal
	for _, row := range listHeadlines() {
		var times []goal
		for _, at := range paces {
			for _, route := range row.routes {
				times = append(times, p.judgeAdded(row.experiment, route.guard, at))
			}
		}
		goals = append(goals, summarize("added p50 in ms: "+row.Name, times))
	}
	for _, f := range frameworks {
		for _, m := range modes {
			for _, at := range paces {
				if slices.ContainsFunc(f.Peers, func(other peer) bool { return other.Route == routeIdempot }) {
					peers = append(peers, p.JudgePeer(f, m, routeIdempot, at))
				}
			}
		}
	}
	const throughput = "keys a second at 64 clients, without batching ÷ the textbook's SQL"
	return append(append(goals, p.listReleaseGoals()...),
		p.judge(throughput, "≥", 1, "peers", againstTextbook, ""),
		summarize("Express's added p50 ÷ idempot-js on PostgreSQL", peers))
}

// listReleaseGoals has a row for each ratio to comparedRelease that should fall, and one for those that must not grow.
func (p page) listReleaseGoals() (rows []goal) {
	var others []goal
	add := func(measure string, limit float64, goals ...goal) {
		if limit == 1 {
			others = append(others, goals...)
		} else {
			rows = append(rows, summarize(measure+" ÷ "+comparedVersion, goals))
		}
	}
	for _, w := range workloads {
		add("instructions: "+w.Name, w.goal, p.judge("", "≤", w.goal, "instructions", w.Name, columnPerRelease))
	}
	for _, f := range frameworks {
		for _, m := range allModes {
			add(f.Name+" "+m.Name+": added p50", f.findGoal(m), p.JudgeRelease(f, m, backToBack), p.JudgeRelease(f, m, paced))
		}
	}
	for _, u := range usages {
		if u.HasRelease {
			add(u.Name, 1, p.JudgeUsage(u, backToBack), p.JudgeUsage(u, paced))
		}
	}
	return append(rows, summarize("every other time and count ÷ "+comparedVersion, others))
}

// JudgeUsage compares the p50 that a usage adds with what it added in comparedRelease.
func (p page) JudgeUsage(u usage, at pace) goal {
	return p.judge("", "≤", 1, "latency", u.nameRatio(), at.Name)
}

func (p page) judgeAdded(experiment string, c comparison, at pace) goal {
	return p.judge("", "<", budget, experiment, report.AddedName(c.operation, 50), at.Name)
}

func (p page) judge(measure, relation string, limit float64, experiment, name, column string) goal {
	g := goal{Measure: measure, Goal: fmt.Sprintf("%s %g", relation, limit), Measured: notMeasured, Verdict: "not measured"}
	f, ok := p.Figure(experiment, name, column)
	if !ok {
		return g
	}
	meets := func(value float64) bool {
		return map[string]bool{"<": value < limit, "≤": value <= limit, "≥": value >= limit}[relation]
	}
	g.Measured, g.Verdict, g.figure = f.String(), "missed", &f
	if meets(f.Value) {
		g.Verdict = "met"
	}
	if len(f.Interval) == 2 && meets(f.Interval[0]) != meets(f.Interval[1]) {
		g.Verdict += ", within the noise"
	}
	return g
}

// Count formats a figure as a whole number. It returns "many" if the run did not record that figure.
func (p page) Count(experiment, name string) string {
	if f, ok := p.Figure(experiment, name, ""); ok {
		return groupDigits(f.Value)
	}
	return "many"
}

// Instructions formats the number of CPU instructions that PostgreSQL ran for a workload, rounded to thousands.
func (p page) Instructions(w workload, column string) string {
	if f, ok := p.Figure("instructions", w.Name, column); ok {
		return groupDigits(math.Round(f.Value/1000) * 1000)
	}
	return notMeasured
}

func groupDigits(value float64) string {
	digits := strconv.FormatFloat(value, 'f', 0, 64)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
