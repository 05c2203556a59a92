package main

import (
	"fmt"
	"strings"

	"github.com/payonce/payonce/bench/internal/report"
)

// summary is the screen that ends the overhead command and the latency experiment. It fits in 80 columns and 24 lines.
type summary struct {
	result *report.Result
	title  string
	// noVerdict is the reason why the figures cannot be judged, if there is one.
	noVerdict    error
	lacksAppRole bool
}

var summaryRows = []struct {
	label string
	comparison
}{
	{"floor: INSERT and UPDATE", usageSQL.compare(routeFloor)},
	{"textbook guard", usageSQL.compare(routeTextbookSQL)},
	{"the guard's SQL", usageSQL.compare(routeNewKey)},
	{"guard.start and guard.finish", usagePair.compare(routeNewKey)},
	{"replay", usageSQL.compare(routeReplay)},
	{"proxy", usageProxy.compare(routeNewKey)},
	{"guard's share of a charge", usageShare.compare(routeNewKey)},
	{"whole charge", usageAPI.compare(routeNewKey)},
}

func (s summary) format() string {
	var screen strings.Builder
	line := func(label, cells, verdict string) {
		screen.WriteString(strings.TrimRight(fmt.Sprintf("%-28s%s  %s", label, cells, verdict), " ") + "\n")
	}
	if s.title != "" {
		screen.WriteString(s.title + "\n\n")
	}
	goal := fmt.Sprintf("median under %d ms", budget)
	if s.noVerdict != nil {
		goal = ""
	}
	line("", fmt.Sprintf("%16s%16s", backToBack.Name, fmt.Sprintf("%d ms apart", paced.turns.Pause.Milliseconds())), "")
	line("added to a request, in ms", strings.Repeat(fmt.Sprintf("%8s%8s", "median", "p99"), len(paces)), goal)
	margin := 0.0
	for _, row := range summaryRows {
		if cells, uncertain := s.formatCells(row.comparison); cells != "" {
			line(row.label, cells, s.judge(row.comparison))
			margin = max(margin, uncertain)
		}
	}
	if s.find(paced, opEmptyStatement) != nil {
		screen.WriteString("\n")
		line("one round trip", s.formatProbe(opEmptyStatement), "")
		line("one commit, with its trip", s.formatProbe(opCommittedRow), "")
	}
	newKey := nameOperation(waySQL, routeNewKey)
	fmt.Fprintf(&screen, "\nA new key takes 2 round trips and 2 commits; the textbook guard takes 3 and 2.\n"+
		"Medians are within %.2f ms (95 %% confidence). Each p99 is rough: a row has\n"+
		"%d requests back to back, and %d apart. Every request wrote its rows.\n",
		margin, s.find(backToBack, newKey).Count(), s.find(paced, newKey).Count())
	if strings.Contains(screen.String(), "borderline") {
		fmt.Fprintf(&screen, "Borderline: the medians are under %d ms, but the noise could reach it.\n", budget)
	}
	if s.lacksAppRole {
		screen.WriteString("\nThe payment API's rows are left out: it needs the role payonce_app, which this\n" +
			"server lacks. An administrator can run: CREATE ROLE payonce_app NOLOGIN;\n")
	}
	if s.noVerdict != nil {
		fmt.Fprintf(&screen, "\nNo verdict: %v.\n", s.noVerdict)
	}
	return screen.String()
}

func (s summary) find(at pace, operation string) *report.Series {
	return s.result.Lookup(at.condition("latency"), operation)
}

// formatCells returns what an operation adds at each pace, or "" if it was not measured. margin is the greatest
// distance between a median and an end of its confidence interval.
func (s summary) formatCells(c comparison) (cells string, margin float64) {
	for _, at := range paces {
		median, ok := s.result.Figure("latency", report.AddedName(c.operation, 50), at.Name)
		if !ok {
			return "", 0
		}
		tail, _ := s.result.Figure("latency", report.AddedName(c.operation, 99), at.Name)
		cells += fmt.Sprintf(" %7.2f %7.2f", median.Value, tail.Value)
		margin = max(margin, median.Value-median.Interval[0], median.Interval[1]-median.Value)
	}
	return cells, margin
}

func (s summary) formatProbe(operation string) (cells string) {
	for _, at := range paces {
		series := s.find(at, operation)
		cells += fmt.Sprintf(" %7.2f %7.2f", series.Quantile(50)/1e3, series.Quantile(99)/1e3)
	}
	return cells
}

// judge says whether an operation adds less than the budget. The result is "borderline" if both medians do, but not
// both confidence intervals.
func (s summary) judge(c comparison) string {
	isOver, isUnproven := false, map[string]bool{}
	for _, at := range paces {
		added, _ := s.result.Figure("latency", report.AddedName(c.operation, 50), at.Name)
		isOver, isUnproven[at.Name] = isOver || added.Value >= budget, added.Interval[1] >= budget
	}
	switch {
	case s.noVerdict != nil:
		return ""
	case !isUnproven[backToBack.Name] && !isUnproven[paced.Name]:
		return "yes"
	case !isOver:
		return "borderline"
	case !isUnproven[backToBack.Name]:
		return "only back to back"
	}
	return "no"
}
