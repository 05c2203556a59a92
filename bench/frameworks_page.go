package main

import (
	"fmt"

	"github.com/payonce/payonce/bench/internal/report"
)

func (page) Frameworks() []framework { return frameworks }
func (page) Paced() pace             { return paced }
func (page) Modes() []mode           { return modes }
func (page) AllModes() []mode        { return allModes }
func (page) Workloads() []workload   { return workloads }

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

// TrafficIn formats the round trips and the commits that a route adds in a framework.
func (p page) TrafficIn(f framework, route string) string {
	var added []any
	for _, column := range []string{figureRoundTrips, figureCommits} {
		of, ok := p.Figure("distant", f.compare(route).operation, column)
		if !ok {
			return notMeasured
		}
		baseline, _ := p.Figure("distant", f.compare(route).baseline, column)
		added = append(added, of.Value-baseline.Value)
	}
	return fmt.Sprintf("%g / %g", added...)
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
