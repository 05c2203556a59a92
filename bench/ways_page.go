package main

import (
	"math"
	"strconv"

	"github.com/payonce/payonce/bench/internal/report"
)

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

// FormatUsageRatio formats the p50 that a usage adds, divided by what it added in comparedRelease.
func (p page) FormatUsageRatio(u usage, at pace) string {
	return p.Value("latency", u.nameRatio(), at.Name)
}

// Count formats a figure as a whole number. It returns "many" if the run did not record that figure.
func (p page) Count(experiment, name string) string {
	if f, ok := p.Figure(experiment, name, ""); ok {
		return groupDigits(f.Value)
	}
	return "many"
}

// Instructions formats a number of CPU instructions that PostgreSQL ran, rounded to thousands.
func (p page) Instructions(experiment, name, column string) string {
	if f, ok := p.Figure(experiment, name, column); ok {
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
