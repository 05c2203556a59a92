package main

import (
	"context"
	"fmt"

	"github.com/payonce/payonce/bench/internal/suite"
)

const (
	figureCapacity = "capacity"
	// columnHeld has the figures of the trial that sustained the capacity.
	columnHeld = "at capacity"
	// heldSeconds is how long a rate must keep its limits to count as a capacity. A shorter trial ends before the
	// queues have filled.
	heldSeconds = 20
	// A search starts at firstRate, in orders per second, and changes it by the factor searchStep.
	firstRate, searchStep = 250, 1.5
)

func measureCapacity(ctx context.Context, s *suite.Suite) error {
	return recordCapacity(ctx, s, "capacity", stripeElement)
}

func measureAlipay(ctx context.Context, s *suite.Suite) error {
	return recordCapacity(ctx, s, "alipay", alipayCode)
}

// recordCapacity records a sale's capacity, with the figures of the trial that sustained it.
func recordCapacity(ctx context.Context, s *suite.Suite, experiment string, c checkout) error {
	rate, t, err := findCapacity(ctx, s, c)
	if err != nil {
		return err
	}
	if !t.isCapacity() {
		s.Step("%.0f orders/s is not recorded as a capacity: it has not kept its limits for %d seconds", rate, heldSeconds)
		recordTrials(s, experiment, "unconfirmed", t)
		return nil
	}
	s.Figure(experiment, figureCapacity, rate, "orders/s", "")
	recordTrials(s, experiment, columnHeld, t)
	return nil
}

// isCapacity reports whether the trial's rate may be published.
func (t *trial) isCapacity() bool {
	return t.isSustained() && t.last.at.Sub(t.first.at).Seconds() >= heldSeconds
}

// findCapacity returns the highest rate that a trial sustained, and that trial. With --capacity, it tries only that
// rate, and returns it whatever the result.
func findCapacity(ctx context.Context, s *suite.Suite, c checkout) (rate float64, held *trial, err error) {
	plan := trialPlan{install: installCurrent, checkout: c, rate: s.Capacity, seconds: heldSeconds}
	if s.Capacity > 0 {
		held, err = plan.run(ctx, s)
		return s.Capacity, held, err
	}
	trials := map[float64]*trial{}
	rate, err = searchCapacity(func(rate float64) (_ bool, err error) {
		plan.rate, plan.mayGiveUp = rate, true
		trials[rate], err = plan.run(ctx, s)
		return err == nil && trials[rate].isSustained(), err
	})
	return rate, trials[rate], err
}

// searchCapacity finds the highest rate that the server sustains. It changes the rate by a fixed factor until it has a
// rate on each side, and then bisects until the two bounds differ by at most an eighth.
func searchCapacity(sustains func(rate float64) (bool, error)) (float64, error) {
	rate := float64(firstRate)
	var low, high float64
	for high == 0 || high-low > low/8 {
		if rate < 5 {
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
			rate = low * searchStep
		case low == 0:
			rate = high / searchStep
		default:
			rate = (low + high) / 2
		}
	}
	return low, nil
}
