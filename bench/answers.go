package main

import (
	"fmt"
	"slices"

	"github.com/payonce/payonce/bench/internal/report"
)

// formatSpan formats the lowest and the highest of some values.
func formatSpan(format string, values []float64) string {
	if len(values) == 0 {
		return notMeasured
	}
	return fmt.Sprintf(format, slices.Min(values), slices.Max(values))
}

// duel is a route with payonce, and the same route with the textbook guard.
type duel struct {
	experiment      string
	guard, textbook comparison
	// ratio names the paired ratio of the two added times, if the experiment records one.
	ratio string
}

// FastAPIDuels returns the duels of the apps that have the textbook guard, in their safe checkout or their other modes.
func (page) FastAPIDuels(inCheckout bool) (duels []duel) {
	for _, f := range frameworks {
		for _, m := range modes {
			if f.HasTextbook && inCheckout == (m.Route == routeCheckout) {
				ratio := f.nameRatio(m.Route, m.Textbook())
				duels = append(duels, duel{"frameworks", f.compare(m.Route), f.compare(m.Textbook()), ratio})
			}
		}
	}
	return duels
}

// SQLDuels returns the duel of guard.start and guard.finish.
func (page) SQLDuels() []duel {
	pair := usages[slices.IndexFunc(usages, func(u usage) bool { return u.Name == wayPair })]
	textbook := usage{Name: waySQL}.compare(routeTextbookSQL)
	return []duel{{experiment: "latency", guard: pair.compare(routeNewKey), textbook: textbook}}
}

// verdict summarizes duels at both paces.
type verdict struct {
	// Guard and Textbook are the ranges of the added medians. Speed completes "payonce is".
	Guard, Textbook, Speed string
}

// JudgeDuels counts a side as faster only where the confidence intervals show it.
func (p page) JudgeDuels(duels []duel) verdict {
	var guards, textbooks []float64
	var faster, slower int
	for _, d := range duels {
		for _, at := range paces {
			guard, hasGuard := p.Figure(d.experiment, report.AddedName(d.guard.operation, 50), at.Name)
			textbook, hasTextbook := p.Figure(d.experiment, report.AddedName(d.textbook.operation, 50), at.Name)
			if !hasGuard || !hasTextbook {
				continue
			}
			guards, textbooks = append(guards, guard.Value), append(textbooks, textbook.Value)
			ours, theirs := guard.Interval, textbook.Interval
			if ratio, ok := p.Figure(d.experiment, d.ratio, at.Name); ok {
				ours, theirs = ratio.Interval, []float64{1, 1}
			}
			if ours[1] < theirs[0] {
				faster++
			} else if ours[0] > theirs[1] {
				slower++
			}
		}
	}
	const format = "%.1f to %.1f"
	return verdict{formatSpan(format, guards), formatSpan(format, textbooks), describeSpeed(faster, slower, len(guards))}
}

func describeSpeed(faster, slower, all int) string {
	switch {
	case all == 0:
		return "not measured"
	case faster == all:
		return "faster"
	case slower == all:
		return "slower"
	case faster > 0 && slower > 0:
		return "sometimes faster and sometimes slower"
	case faster > 0:
		return "as fast or faster"
	case slower > 0:
		return "as fast or slower"
	}
	return "as fast, within the noise"
}

// FormatDistantRange formats the lowest and the highest p50 that a package adds with a distant database.
func (p page) FormatDistantRange() string {
	var medians []float64
	for _, f := range frameworks {
		for _, m := range modes {
			if added, ok := p.findFramework("distant", f, m.Route, distantPace); ok {
				medians = append(medians, added.Value)
			}
		}
	}
	return formatSpan("%.1f to %.1f", medians)
}

// FormatCapacity formats the orders per second that a flash sale sustains, without the range of its searches.
func (p page) FormatCapacity(experiment, column string) string {
	if f, ok := p.Figure(experiment, figureCapacity, column); ok {
		return groupDigits(f.Value)
	}
	return notMeasured
}
