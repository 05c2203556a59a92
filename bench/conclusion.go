package main

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/payonce/payonce/bench/internal/report"
)

// againstRedis names a result of bench/peers: payonce's throughput divided by Redis's.
const againstRedis = "payonce: claim + complete / Redis, AOF fsync always: SET NX GET, SET"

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

// PerFloor formats a ratio: the p50 latency that the guard adds, divided by the p50 latency that routeFloor adds.
// routeFloor runs one INSERT and one UPDATE, the least that any durable guard must do.
func (p page) PerFloor(u usage, at pace) string {
	return p.Value("latency", nameOperation(u.Name, perFloor), at.Name)
}

// AddedCPU formats the CPU time that a route adds in PostgreSQL and in the server, for requests that are sent back to
// back.
func (p page) AddedCPU(u usage, route string) string {
	return p.formatAddedCPU("latency", u.compare(route))
}

func (p page) formatAddedCPU(experiment string, c comparison) string {
	condition := backToBack.condition(experiment)
	of, to := p.Lookup(condition, c.operation), p.Lookup(condition, c.baseline)
	if of == nil || to == nil {
		return notMeasured
	}
	return formatMillis(of.Median(report.Database)-to.Median(report.Database)) + " / " + formatMillis(of.Median(report.Server)-to.Median(report.Server))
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

// Goals compares the run with each performance goal, except those of the packages, which PackageGoals covers.
func (p page) Goals() []goal {
	var goals []goal
	for _, u := range usages {
		if u.Goal > 0 {
			goals = append(goals, p.judge(u.Name+": added p50 ÷ floor, back to back", "≤", u.Goal, "latency", nameOperation(u.Name, perFloor), backToBack.Name))
		}
	}
	keys := p.Count("fulltable", figureKeys)
	return append(goals,
		p.judge("keys a second at 64 clients ÷ Redis with `fsync always`", "≥", 1.2, "peers", againstRedis, ""),
		p.judge("added p50 with "+keys+" keys ÷ with none, back to back", "≤", 1.2, "fulltable", figureSlowdown, backToBack.Name),
		p.judge("kB of WAL per request with "+keys+" random keys, purge and vacuum included", "≤", 8, "fulltable", figureWALSum, columnRandom))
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
