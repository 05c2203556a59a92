package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/payonce/payonce/bench/internal/suite"
)

const (
	// overload is the rate of buyers in the peak experiment, relative to the capacity.
	overload      = 1.5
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
	type variant struct {
		column   string
		install  installer
		checkout checkout
	}
	withoutItems := stripeElement
	withoutItems.omitsItems = true
	versions := []variant{
		{columnGuard, installCurrent, stripeElement}, {columnRelease, installReleaseWithKey, stripeElement},
	}
	plan := slices.Clone(versions)
	for round := 1; round < peakRounds && !s.Quick; round++ {
		slices.Reverse(versions) // in case the machine gradually gets faster or slower
		plan = append(plan, versions...)
	}
	trials := map[string][]*trial{}
	for _, v := range append(plan, variant{columnNoItems, installCurrent, withoutItems}) {
		t, err := runTrial(ctx, s, v.install, v.checkout, overload*capacity, peakSeconds)
		if err != nil {
			return fmt.Errorf("%s: %w", v.column, err)
		}
		trials[v.column] = append(trials[v.column], t)
	}
	for _, column := range []string{columnGuard, columnRelease, columnNoItems} {
		recordTrials(s, "peak", column, trials[column]...)
	}
	return nil
}
