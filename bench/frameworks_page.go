package main

import (
	"fmt"
	"slices"

	"github.com/payonce/payonce/bench/internal/report"
)

func (page) Frameworks() []framework { return frameworks }
func (page) Paced() pace             { return paced }
func (page) Modes() []mode           { return modes }
func (page) AllModes() []mode        { return allModes }
func (page) Workloads() []workload   { return workloads }

// OrderRows returns the names of the order experiment's instruction counts.
func (page) OrderRows() (names []string) {
	for _, step := range orderSteps {
		names = append(names, step.name)
	}
	return append(names, figureWholeOrder)
}

func (p page) findFramework(experiment string, f framework, route string, at pace) (report.Figure, bool) {
	return p.Figure(experiment, report.AddedName(f.compare(route).operation, 50), at.Name)
}

// AddedIn formats the p50 that a route adds in a framework, without a confidence interval.
func (p page) AddedIn(experiment string, f framework, route string, at pace) string {
	if figure, ok := p.findFramework(experiment, f, route, at); ok {
		return fmt.Sprintf("%.2f ms", figure.Value)
	}
	return notMeasured
}

// Median formats the p50 of an operation.
func (p page) Median(experiment, operation string, at pace) string {
	if s := p.Lookup(at.condition(experiment), operation); s != nil {
		return formatMillis(s.Quantile(50)) + " ms"
	}
	return notMeasured
}

// UnguardedIn formats the p50 of a framework's baseline.
func (p page) UnguardedIn(experiment string, f framework, at pace) string {
	return p.Median(experiment, nameOperation(f.Name, routeUnguarded), at)
}

// countAdded returns how many round trips or commits a route adds in a framework.
func (p page) countAdded(f framework, route, column string) (float64, bool) {
	of, ok := p.Figure("distant", f.compare(route).operation, column)
	baseline, _ := p.Figure("distant", f.compare(route).baseline, column)
	return of.Value - baseline.Value, ok
}

// TrafficIn formats the round trips and the commits that a route adds in a framework.
func (p page) TrafficIn(f framework, route string) string {
	roundTrips, ok := p.countAdded(f, route, figureRoundTrips)
	if !ok {
		return notMeasured
	}
	commits, _ := p.countAdded(f, route, figureCommits)
	return fmt.Sprintf("%g / %g", roundTrips, commits)
}

// CountCheckoutTrips returns how many more round trips an app's safe checkout takes than `transaction` alone.
func (p page) CountCheckoutTrips(app string) int {
	f := frameworks[slices.IndexFunc(frameworks, func(f framework) bool { return f.app == app })]
	checkout, _ := p.countAdded(f, routeCheckout, figureRoundTrips)
	transaction, _ := p.countAdded(f, routeTransaction, figureRoundTrips)
	return int(checkout - transaction)
}

// FormatTime formats the p50 that the guard adds, with its confidence interval.
func (p page) FormatTime(f framework, m mode, at pace) string {
	return p.Value("frameworks", report.AddedName(f.compare(m.Route).operation, 50), at.Name)
}

// FormatRatio formats the p50 that the guard adds, divided by what a rival route adds.
func (p page) FormatRatio(f framework, m mode, rival string, at pace) string {
	divisor, ok := p.findFramework("frameworks", f, rival, at)
	if ok && len(divisor.Interval) == 2 && divisor.Interval[0] <= 0 {
		return "no ratio: the divisor is within the noise"
	}
	return p.Value("frameworks", f.nameRatio(m.Route, rival), at.Name)
}
