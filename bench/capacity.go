package main

import (
	"context"
	"fmt"
	"slices"

	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

const (
	figureCapacity = "capacity"
	// nearStep is the factor between the first rates of a search that starts from an estimate.
	nearStep = 1.25
)

// measureCapacity searches for the capacity of a flash sale, in turns between today's code and comparedRelease. Each
// search has a new database and server.
func measureCapacity(ctx context.Context, s *suite.Suite) error {
	versions := []struct {
		column  string
		install installer
	}{{columnRelease, installReleaseWithKey}, {columnGuard, installCurrent}}
	found := map[string][]float64{}
	var estimate float64
	for range scaleRounds(s, 3) {
		for _, v := range versions {
			if earlier := found[v.column]; earlier != nil {
				estimate = report.Median(earlier)
			}
			err := withSale(ctx, s, v.install, stripeElement, func(w *sale) (err error) {
				if s.Quick { // The warm-up alone shows that this version's sale works.
					estimate = s.Capacity
					return nil
				}
				estimate, err = w.findCapacity(ctx, s, estimate)
				return err
			})
			if err != nil {
				return fmt.Errorf("%s: %w", v.column, err)
			}
			s.Step("%s sustains %.0f orders/s", v.column, estimate)
			found[v.column] = append(found[v.column], estimate)
		}
	}
	for _, v := range versions {
		all := found[v.column]
		s.Record(report.Figure{
			Experiment: "capacity", Name: figureCapacity, Column: v.column, Unit: "orders/s", Value: report.Median(all),
			Interval: []float64{slices.Min(all), slices.Max(all)}, Note: "median and range of the searches",
		})
	}
	s.Record(report.Figure{
		Experiment: "capacity", Name: figureCapacity, Column: columnPerRelease, Unit: "×",
		Value: report.Median(found[columnGuard]) / report.Median(found[columnRelease]),
	})
	return nil
}

// findCapacity runs short trials until it knows the sale's capacity. The estimate may be zero.
func (w *sale) findCapacity(ctx context.Context, s *suite.Suite, estimate float64) (float64, error) {
	return searchCapacity(estimate, func(rate float64) (bool, error) {
		t, err := w.runTrial(ctx, s, rate, 3, 0)
		return err == nil && t.isSustained(), err
	})
}

// searchCapacity finds the highest rate that the server sustains. It changes the rate by a fixed factor until it has a
// rate on each side, and then bisects until the two bounds differ by at most an eighth. The estimate may be zero.
func searchCapacity(estimate float64, sustains func(rate float64) (bool, error)) (float64, error) {
	rate, step := estimate, nearStep
	if estimate == 0 {
		rate, step = 200, 2
	}
	const tolerance = 1e-9 // Half of nearStep is exactly an eighth, apart from rounding.
	var low, high float64
	for high == 0 || high-low > low/8+tolerance {
		if rate < 10 {
			return 0, fmt.Errorf("the machine does not sustain %.0f orders a second", high)
		}
		ok, err := sustains(rate)
		if err != nil {
			return 0, err
		}
		if ok {
			low = rate
		} else {
			high = rate
		}
		switch {
		case high == 0:
			rate = low * step
		case low == 0:
			rate = high / step
		default:
			rate = (low + high) / 2
		}
	}
	return low, nil
}
