package main

import (
	"fmt"

	"github.com/payonce/payonce/bench/internal/report"
)

func (page) Frameworks() []framework { return frameworks }

func (p page) findFramework(f framework, route string, at pace) (report.Figure, bool) {
	return p.Figure("frameworks", report.AddedName(f.compare(route).operation, 50), at.Name)
}

// AddedIn formats the p50 that a route adds in a framework, without its interval.
func (p page) AddedIn(f framework, route string, at pace) string {
	if figure, ok := p.findFramework(f, route, at); ok {
		return fmt.Sprintf("%.2f ms", figure.Value)
	}
	return notMeasured
}

// UnguardedIn formats the p50 of a framework's baseline.
func (p page) UnguardedIn(f framework, at pace) string {
	if s := p.Lookup(at.condition("frameworks"), f.compare(routeGuarded).baseline); s != nil {
		return formatMillis(s.Quantile(50)) + " ms"
	}
	return notMeasured
}

// JudgeTime compares the p50 that the guard adds with the framework's budget.
func (p page) JudgeTime(f framework, at pace) goal {
	return p.judge("", "<", f.Budget, "frameworks", report.AddedName(f.compare(routeGuarded).operation, 50), at.Name)
}

// JudgeRatio compares that p50, divided by what another route adds, with a goal.
func (p page) JudgeRatio(f framework, route, relation string, limit float64, at pace) goal {
	if divisor, ok := p.findFramework(f, route, at); ok && len(divisor.Interval) == 2 && divisor.Interval[0] <= 0 {
		return goal{Measured: "no ratio", Verdict: "the divisor is within the noise"}
	}
	return p.judge("", relation, limit, "frameworks", f.nameRatio(route), at.Name)
}

// InTransaction lists the p50 that the guard adds in each framework, at each pace.
func (p page) InTransaction() (found latencies) {
	for _, f := range frameworks {
		for _, at := range paces {
			if figure, ok := p.findFramework(f, routeGuarded, at); ok {
				found = append(found, figure)
			}
		}
	}
	return found
}

// TransactionGoals are the goals of the transactions experiment.
func (p page) TransactionGoals() []goal {
	return []goal{
		p.judge("transactions a second ÷ textbook SQL", "≥", 1.5, "transactions", opEnterStore+" / "+opTextbook, ""),
		p.judge("WAL per request ÷ that of a durable claim", "≤", 0.75, "transactions", figureWALRatio, ""),
	}
}
