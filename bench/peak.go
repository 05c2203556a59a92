package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/payonce/payonce/bench/internal/suite"
)

const (
	// overload is the rate of buyers in the peak experiment, relative to the capacity. It overloads a sale without
	// stock too.
	overload      = 2
	peakSeconds   = 8
	peakRounds    = 3
	columnNoItems = "without items"
)

// measurePeak overloads a flash sale. The same buyers go to today's code, to comparedRelease, and to today's code with
// orders that reserve no stock.
func measurePeak(ctx context.Context, s *suite.Suite) (err error) {
	searched, _ := s.Result.Figure("capacity", figureCapacity, "")
	capacity := cmp.Or(s.Capacity, searched.Value)
	if capacity == 0 {
		if capacity, _, err = findCapacity(ctx, s, stripeElement); err != nil {
			return err
		}
	}
	columns := []string{columnGuard, columnRelease, columnNoItems}
	order := slices.Clone(columns)
	for round := 1; round < peakRounds && !s.Quick; round++ {
		slices.Reverse(columns) // in case the machine gradually gets faster or slower
		order = append(order, columns...)
	}
	trials := map[string][]*trial{}
	for _, column := range order {
		plan := trialPlan{install: installCurrent, checkout: stripeElement, rate: overload * capacity, seconds: peakSeconds}
		if plan.checkout.omitsItems = column == columnNoItems; column == columnRelease {
			plan.install = installReleaseWithKey
		}
		t, err := plan.run(ctx, s)
		if err != nil {
			return fmt.Errorf("%s: %w", column, err)
		}
		trials[column] = append(trials[column], t)
	}
	for _, column := range []string{columnGuard, columnRelease, columnNoItems} {
		recordTrials(s, "peak", column, trials[column]...)
	}
	return nil
}
