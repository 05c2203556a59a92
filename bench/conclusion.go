package main

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"

	"github.com/payonce/payonce/bench/internal/report"
)

// againstRedis names the throughput ratio of the peers experiment that has a goal.
const againstRedis = "payonce: claim + complete / Redis, AOF fsync always: SET NX GET, SET"

func (page) Usages() []usage  { return usages }
func (page) Paces() []pace    { return paces }
func (page) BackToBack() pace { return backToBack }

func (p page) findWay(u usage, route string, percentile float64, at pace) (report.Figure, bool) {
	return p.Figure("latency", report.AddedName(u.compare(route).operation, percentile), at.Name)
}

// AddedBy formats the latency that a way adds on one of its routes.
func (p page) AddedBy(u usage, route string, percentile float64, at pace) string {
	return formatAdded(p.findWay(u, route, percentile, at))
}

// PerFloor formats a way's added p50 divided by its floor's.
func (p page) PerFloor(u usage, at pace) string {
	return p.Value("latency", nameOperation(u.Name, perFloor), at.Name)
}

// AddedCPU formats the CPU time that a route adds in PostgreSQL and in the server, back to back.
func (p page) AddedCPU(u usage, route string) string {
	c, condition := u.compare(route), backToBack.condition("latency")
	of, to := p.Lookup(condition, c.operation), p.Lookup(condition, c.baseline)
	if of == nil || to == nil {
		return notMeasured
	}
	return formatMillis(of.Median(report.Database)-to.Median(report.Database)) + " / " + formatMillis(of.Median(report.Server)-to.Median(report.Server))
}

// latencies are the medians that several ways or frameworks add.
type latencies []report.Figure

// Durable lists the p50 that a durable claim adds in each way, at each pace.
func (p page) Durable() (found latencies) {
	for _, u := range usages {
		for _, at := range paces {
			if f, ok := p.findWay(u, routeNewKey, 50, at); ok {
				found = append(found, f)
			}
		}
	}
	return found
}

// Range formats the lowest and the highest value.
func (l latencies) Range() string {
	switch len(l) {
	case 0:
		return notMeasured
	case 1:
		return fmt.Sprintf("%.2f ms", l[0].Value)
	}
	byValue := func(a, b report.Figure) int { return cmp.Compare(a.Value, b.Value) }
	return fmt.Sprintf("%.2f–%.2f ms", slices.MinFunc(l, byValue).Value, slices.MaxFunc(l, byValue).Value)
}

// CountUnderBudget says how many of the medians are under the budget with their whole confidence interval.
func (l latencies) CountUnderBudget() string {
	under := 0
	for _, f := range l {
		if f.Interval[1] < budget {
			under++
		}
	}
	return fmt.Sprintf("%d of %d", under, len(l))
}

// goal is one row of the table of goals.
type goal struct{ Measure, Goal, Measured, Verdict string }

// String fits the goal into one cell of a table.
func (g goal) String() string {
	if g.Measured == notMeasured {
		return notMeasured
	}
	return g.Measured + ": " + g.Verdict
}

// Goals compares the run with the goals for durable claims.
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
	g := goal{measure, fmt.Sprintf("%s %g", relation, limit), notMeasured, "not measured"}
	f, ok := p.Figure(experiment, name, column)
	if !ok {
		return g
	}
	meets := func(value float64) bool {
		return map[string]bool{"<": value < limit, "≤": value <= limit, "≥": value >= limit}[relation]
	}
	g.Measured, g.Verdict = f.String(), "missed"
	if meets(f.Value) {
		g.Verdict = "met"
	}
	if len(f.Interval) == 2 && meets(f.Interval[0]) != meets(f.Interval[1]) {
		g.Verdict += ", within the noise"
	}
	return g
}

// Count formats a figure that is a whole number, or "many" if the run lacks it.
func (p page) Count(experiment, name string) string {
	f, ok := p.Figure(experiment, name, "")
	if !ok {
		return "many"
	}
	digits := strconv.FormatFloat(f.Value, 'f', 0, 64)
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return digits
}
