package main

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/payonce/payonce/bench/internal/report"
)

// The goals for ratios. Each ratio is the guard's cost divided by the cost of something else: the floor (only one
// INSERT and one UPDATE), a peer library or release 0.5.0.
const (
	goalPerFloor          = 1.4
	goalPerPeer           = 1
	goalPerReleasedLock   = 0.8
	goalPerReleasedCommit = 0.3
	goalInstructions      = 0.7
)

func (page) Frameworks() []framework { return frameworks }
func (page) Paced() pace             { return paced }
func (page) Modes() []mode           { return modes }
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

// CPUIn formats the CPU time that a route adds in a framework.
func (p page) CPUIn(f framework, route string) string {
	return p.formatAddedCPU("frameworks", f.compare(route))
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

// JudgeTime compares the p50 that the guard adds with the framework's goal.
func (p page) JudgeTime(f framework, m mode, at pace) goal {
	limit := float64(budget)
	if f.isFast && at == backToBack {
		limit = 1
	}
	return p.judge("", "<", limit, "frameworks", report.AddedName(f.compare(m.Route).operation, 50), at.Name)
}

// JudgeFloor compares the guard with the floor: the same handler with only one INSERT and one UPDATE in place of the
// guard. The guard's added p50, divided by the floor's added p50, must be at most goalPerFloor.
func (p page) JudgeFloor(f framework, m mode, at pace) goal {
	return p.judgeRatio(f, m.Route, m.Route+floorSuffix, "≤", goalPerFloor, at)
}

// JudgePeer checks that the guard adds less to the p50 than the peer library does.
func (p page) JudgePeer(f framework, m mode, at pace) goal {
	return p.judgeRatio(f, m.Route, routePeer, "<", goalPerPeer, at)
}

// PerRelease formats a route's added p50 as a multiple of the added p50 in comparedRelease. If that ratio has a goal,
// it also says whether the goal is met.
func (p page) PerRelease(f framework, route, released string, at pace) string {
	g := p.judgeRelease(f, route, released, at)
	if !f.hasReleaseGoals || route != routeTransaction {
		return g.Measured
	}
	return g.String()
}

func (p page) judgeRelease(f framework, route, released string, at pace) goal {
	limit := goalPerReleasedLock
	if released == routeDurable {
		limit = goalPerReleasedCommit
	}
	return p.judgeRatio(f, route, releasedPrefix+released, "≤", limit, at)
}

func (p page) judgeRatio(f framework, route, rival, relation string, limit float64, at pace) goal {
	g := p.judge("", relation, limit, "frameworks", f.nameRatio(route, rival), at.Name)
	if divisor, ok := p.findFramework("frameworks", f, rival, at); ok && len(divisor.Interval) == 2 && divisor.Interval[0] <= 0 {
		return goal{Goal: g.Goal, Measured: "no ratio", Verdict: "the divisor is within the noise"}
	}
	return g
}

// ListSlowest formats, for each language, the highest p50 that the guard adds when requests are 10 ms apart.
func (p page) ListSlowest(separator string) string {
	var languages, entries []string
	slowest := map[string]float64{}
	for _, f := range frameworks {
		for _, m := range modes {
			if figure, ok := p.findFramework("frameworks", f, m.Route, paced); ok {
				slowest[f.language] = max(slowest[f.language], figure.Value)
				languages = append(languages, f.language)
			}
		}
	}
	for _, language := range slices.Compact(languages) {
		entries = append(entries, fmt.Sprintf("%s %.2f ms", language, slowest[language]))
	}
	return cmp.Or(strings.Join(entries, separator), notMeasured)
}

// PackageGoals returns one row for each performance goal of the packages. A row summarizes all measurements to which
// its goal applies.
func (p page) PackageGoals() []goal {
	var fast, floors, peers, locks, commits, instructions []goal
	times := map[string][]goal{}
	for _, f := range frameworks {
		for _, at := range paces {
			for _, m := range modes {
				name := report.AddedName(f.compare(m.Route).operation, 50)
				times[m.Route] = append(times[m.Route], p.judge("", "<", budget, "frameworks", name, at.Name))
				floors = append(floors, p.JudgeFloor(f, m, at))
				if f.isFast && at == backToBack {
					fast = append(fast, p.JudgeTime(f, m, at))
				}
				if f.Peer != "" {
					peers = append(peers, p.JudgePeer(f, m, at))
				}
			}
			if f.hasReleaseGoals {
				locks = append(locks, p.judgeRelease(f, routeTransaction, routeTransaction, at))
				commits = append(commits, p.judgeRelease(f, routeTransaction, routeDurable, at))
			}
		}
	}
	for _, w := range workloads {
		if !w.isReplay {
			instructions = append(instructions, p.judge("", "≤", goalInstructions, "instructions", w.Name, columnPerRelease))
		}
	}
	return []goal{
		summarize("added p50 in ms, with `transaction`", times[routeTransaction]),
		summarize("added p50 in ms, without `transaction`", times[routeSeparate]),
		summarize("added p50 in ms, in Go and Java, back to back", fast),
		summarize("FastAPI with SQLAlchemy ÷ the lock of 0.5.0", locks),
		summarize("FastAPI with SQLAlchemy ÷ the durable claim of 0.5.0", commits),
		summarize("each app ÷ its floor", floors),
		summarize("each app ÷ its Redis library", peers),
		summarize("PostgreSQL's instructions for a new key ÷ those of 0.5.0", instructions),
	}
}
