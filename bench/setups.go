package main

import (
	"slices"

	"github.com/payonce/payonce/bench/internal/report"
)

// budget is the goal for the latency that the guard adds, in milliseconds.
const budget = 2

// setup is a way to use payonce, which is a row of the pages' tables.
type setup struct {
	Name, Experiment string
	comparison
	// PerRelease and PerPeer name the ratios to the last release and to another library, if there is one.
	PerRelease, PerPeer string
	Peer                string
}

// Operation names the setup's request with a new key.
func (s setup) Operation() string { return s.operation }

func (u usage) describe(name string) setup {
	return setup{Name: name, Experiment: "latency", comparison: u.compare(routeNewKey), PerRelease: u.nameRatio()}
}

var (
	setupSQL  = usageSQL.describe("the packages' SQL calls alone")
	setupPair = usagePair.describe("plain SQL: `guard.start` and `guard.finish`")
	setupAPI  = usageAPI.describe("payment API: a whole charge")
	// ways are the setups without a package.
	ways = []setup{setupPair, usageProxy.describe("proxy"), setupAPI}
)

func (f framework) describe(m mode) setup {
	return setup{
		Name: f.Name + ", " + m.name, Experiment: "frameworks", comparison: f.compare(m.route),
		PerRelease: f.nameRatio(m.route, releasedPrefix+m.route), PerPeer: f.nameRatio(m.route, routePeer), Peer: f.Peer,
	}
}

func listPackages() (setups []setup) {
	for _, f := range frameworks {
		for _, m := range modes {
			setups = append(setups, f.describe(m))
		}
	}
	return setups
}

// Median returns the milliseconds that a setup adds to the median request, or nil.
func (r run) Median(s setup, at pace) *report.Figure {
	return r.Added(s.Experiment, s.operation, 50, at)
}

// Span formats the lowest and the highest of the setups' medians.
func (r run) Span(setups []setup, at pace) string {
	var medians []float64
	for _, s := range setups {
		if added := r.Median(s, at); added != nil {
			medians = append(medians, added.Value)
		}
	}
	return formatSpan(1, medians)
}

// goalCount says how many setups add less than the budget at both paces: at the median, and in the whole interval.
type goalCount struct{ Met, Proven int }

// CountGoal judges the setups against the budget.
func (r run) CountGoal(setups []setup) (count goalCount) {
	for _, s := range setups {
		fast, slow := r.Median(s, backToBack), r.Median(s, paced)
		if fast == nil || slow == nil || max(fast.Value, slow.Value) >= budget {
			continue
		}
		if count.Met++; slices.Max(slices.Concat(fast.Interval, slow.Interval)) < budget {
			count.Proven++
		}
	}
	return count
}

// IsFloorAboveGoal reports whether a bare INSERT and UPDATE already add more than the budget.
func (r run) IsFloorAboveGoal() bool {
	floor := r.Median(setup{Experiment: "latency", comparison: usageSQL.compare(routeFloor)}, paced)
	return floor != nil && floor.Value >= budget
}

// countAdded returns how many more round trips or commits one operation takes than another.
func (all runs) countAdded(c comparison, column string) *report.Figure {
	r := all.Newest("distant")
	of, baseline := r.Find("distant", c.operation, column), r.Find("distant", c.baseline, column)
	if of == nil || baseline == nil {
		return nil
	}
	return &report.Figure{Value: of.Value - baseline.Value}
}

// Traffic formats the round trips and the commits that a setup adds.
func (all runs) Traffic(s setup) string {
	return formatValue(0, all.countAdded(s.comparison, figureRoundTrips)) + " / " +
		formatValue(0, all.countAdded(s.comparison, figureCommits))
}
