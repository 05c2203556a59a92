package main

import (
	"fmt"
	"slices"

	"github.com/payonce/payonce/bench/internal/report"
)

// headline is what gets a verdict: a way to use the guard, or all apps of a language.
type headline struct {
	Name       string
	experiment string
	routes     []guardedRoute
}

type guardedRoute struct{ guard, floor comparison }

// Ways returns the rows that need no package.
func (page) Ways() []headline {
	return slices.DeleteFunc(listHeadlines(), func(row headline) bool { return row.experiment != "latency" })
}

// JudgeFramework is JudgeHeadline for one app.
func (p page) JudgeFramework(f framework) string {
	return p.JudgeHeadline(headline{experiment: "frameworks", routes: f.listRoutes()})
}

func (f framework) listRoutes() (routes []guardedRoute) {
	for _, m := range modes {
		routes = append(routes, guardedRoute{f.compare(m.Route), f.compare(m.Floor)})
	}
	return routes
}

func listHeadlines() (rows []headline) {
	for _, u := range usages {
		if u.Name == waySQL { // The manual recommends the pair instead.
			continue
		}
		route := guardedRoute{u.compare(routeNewKey), u.compare(routeFloor)}
		rows = append(rows, headline{u.Name, "latency", []guardedRoute{route}})
	}
	for _, f := range frameworks {
		if rows[len(rows)-1].Name != f.language {
			rows = append(rows, headline{Name: f.language, experiment: "frameworks"})
		}
		row := &rows[len(rows)-1]
		row.routes = append(row.routes, f.listRoutes()...)
	}
	return rows
}

func (p page) findMedian(row headline, c comparison, at pace) (report.Figure, bool) {
	return p.Figure(row.experiment, report.AddedName(c.operation, 50), at.Name)
}

// FormatWay formats two cells: the p50 that a way adds, and the p50 that its floor adds.
func (p page) FormatWay(way headline, at pace) string {
	format := func(c comparison) string {
		if added, ok := p.findMedian(way, c, at); ok {
			return fmt.Sprintf("%.2f", added.Value)
		}
		return notMeasured
	}
	return format(way.routes[0].guard) + " | " + format(way.routes[0].floor)
}

// FormatRange formats the lowest and the highest p50 that any route of the named rows adds, at either pace.
func (p page) FormatRange(format string, names ...string) string {
	var medians []float64
	for _, row := range listHeadlines() {
		for _, route := range row.routes {
			for _, at := range paces {
				if added, ok := p.findMedian(row, route.guard, at); ok && slices.Contains(names, row.Name) {
					medians = append(medians, added.Value)
				}
			}
		}
	}
	return formatSpan(format, medians)
}

// ListJudged returns the names of the rows for which JudgeHeadline has one of the verdicts.
func (p page) ListJudged(verdicts ...string) (names []string) {
	for _, row := range listHeadlines() {
		if slices.Contains(verdicts, p.JudgeHeadline(row)) {
			names = append(names, row.Name)
		}
	}
	return names
}

// JudgeHeadline says whether all routes of a row are under the budget. The result is "borderline" if every median is,
// but not every confidence interval.
func (p page) JudgeHeadline(row headline) string {
	isOver, isUnproven := false, map[string]bool{}
	for _, at := range paces {
		for _, route := range row.routes {
			added, ok := p.findMedian(row, route.guard, at)
			if !ok {
				return notMeasured
			}
			isOver = isOver || added.Value >= budget
			if added.Interval[1] >= budget {
				isUnproven[at.Name] = true
			}
		}
	}
	switch {
	case len(isUnproven) == 0:
		return "yes"
	case !isOver:
		return "borderline"
	case !isUnproven[backToBack.Name]:
		return "only back to back"
	}
	return "no"
}
