package main

import (
	"math"

	"github.com/payonce/payonce/bench/internal/report"
)

// The size of a panel's plotting area in overhead.svg.tmpl.
const (
	panelWidth  = 360
	panelHeight = 260
)

// panel is the plot of one percentile of the added latency against the request rate. Its coordinates are in pixels.
type panel struct {
	Label              string
	Left, Zero, Budget int
	XTicks, YTicks     []tick
	Lines              []line
}

type (
	tick struct {
		At    int
		Value float64
	}
	line struct {
		way
		Points []point
	}
	point struct{ X, Y, Low, High int }
)

// Panels are the plots of p50 and p99.
func (p page) Panels() []panel {
	return []panel{p.plot(addedMedian, 55), p.plot(addedTypicalTail, 130+panelWidth)}
}

func (p page) plot(s statistic, left int) panel {
	visit := func(do func(way, rate int, f report.Figure)) {
		for i, w := range p.Ways() {
			for j, rate := range overheadRates {
				if f, ok := p.findAdded(w, s, rate); ok {
					do(i, j, f)
				}
			}
		}
	}
	low, high := 0.0, budget*1.1
	visit(func(_, _ int, f report.Figure) { low, high = min(low, f.Interval[0]), max(high, f.Interval[1]) })
	// The axis is linear near zero and logarithmic beyond the latency budget, so that one large value does not
	// flatten the others.
	scale := func(millis float64) float64 { return math.Asinh(millis / budget) }
	y := func(millis float64) int {
		return 10 + int((panelHeight-20)*(scale(high)-scale(millis))/(scale(high)-scale(low)))
	}
	x := func(rate int) int { return panelWidth * (2*rate + 1) / (2 * len(overheadRates)) }

	plotted := panel{Label: s.Label, Left: left, Zero: y(0), Budget: y(budget)}
	for i, rate := range overheadRates {
		plotted.XTicks = append(plotted.XTicks, tick{x(i), float64(rate)})
	}
	for _, millis := range []float64{-100, -20, -5, -2, 0, 1, 2, 5, 10, 20, 50, 100, 1000} {
		if low <= millis && millis <= high {
			plotted.YTicks = append(plotted.YTicks, tick{y(millis), millis})
		}
	}
	for _, w := range p.Ways() {
		plotted.Lines = append(plotted.Lines, line{way: w})
	}
	visit(func(way, rate int, f report.Figure) {
		l := &plotted.Lines[way]
		l.Points = append(l.Points, point{x(rate) + 6*way - 9, y(f.Value), y(f.Interval[0]), y(f.Interval[1])})
	})
	return plotted
}
