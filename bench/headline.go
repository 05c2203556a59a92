package main

import (
	"fmt"
	"math"
)

// headline is a row of the READMEs' table: a way to use the guard, or all apps of a language.
type headline struct {
	Name       string
	experiment string
	routes     []guardedRoute
}

type guardedRoute struct{ guard, floor comparison }

func (page) Headlines() []headline { return listHeadlines() }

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
		for _, m := range modes {
			row.routes = append(row.routes, guardedRoute{f.compare(m.Route), f.compare(m.Floor)})
		}
	}
	return rows
}

// FormatSlowest formats two cells: the p50 that a row's slowest route adds, and the p50 that its floor adds.
func (p page) FormatSlowest(row headline, at pace) string {
	cells, slowest := notMeasured+" | "+notMeasured, math.Inf(-1)
	for _, route := range row.routes {
		added := p.judgeAdded(row.experiment, route.guard, at).figure
		floor := p.judgeAdded(row.experiment, route.floor, at).figure
		if added == nil || added.Value <= slowest {
			continue
		}
		cells, slowest = fmt.Sprintf("%.2f | %s", added.Value, notMeasured), added.Value
		if floor != nil {
			cells = fmt.Sprintf("%.2f | %.2f", added.Value, floor.Value)
		}
	}
	return cells
}

// JudgeHeadline says whether all routes of a row are under the budget. The result is "borderline" if every median is,
// but not every confidence interval.
func (p page) JudgeHeadline(row headline) string {
	isOver, isUnproven := false, map[string]bool{}
	for _, at := range paces {
		for _, route := range row.routes {
			g := p.judgeAdded(row.experiment, route.guard, at)
			if g.figure == nil {
				return notMeasured
			}
			isOver = isOver || g.figure.Value >= budget
			if g.Verdict != "met" {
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
