package main

import (
	"context"
	"time"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// pace says how a single client spaces its requests. The requests never overlap, so no latency includes time in a
// queue.
type pace struct {
	Name  string
	pause time.Duration
	// seconds is how long each operation is measured in one round.
	seconds float64
	rounds  int
}

var (
	backToBack = pace{Name: "back to back", seconds: 0.07, rounds: 14}
	paced      = pace{Name: "paced", pause: 10 * time.Millisecond, seconds: 0.13, rounds: 14}
	paces      = []pace{backToBack, paced}
)

func (p pace) condition(experiment string) report.Condition {
	return report.Condition{Experiment: experiment, Clients: 1, Pause: p.pause}
}

// measure measures the operations in turn. Each operation is idle while the others run, so its turn starts with
// unmeasured warm-up calls.
func (p pace) measure(ctx context.Context, s *suite.Suite, experiment string, ops []*load.Op) error {
	s.Step("%d operations, %s", len(ops), p.Name)
	rounds := p.rounds
	if s.Quick {
		rounds = 1
	}
	point := suite.Point{Condition: p.condition(experiment), Slice: s.Seconds(p.seconds), Primed: 1, WithoutCPU: p != backToBack}
	return s.CompareAll(ctx, []suite.Point{point}, rounds, ops...)
}

// recordAdded records how much slower an operation is than its baseline. It skips an operation that was not measured.
func (p pace) recordAdded(s *suite.Suite, experiment string, c comparison) {
	if condition := p.condition(experiment); s.Result.Lookup(condition, c.operation) != nil {
		s.RecordAdded(condition, p.Name, c.operation, c.baseline)
	}
}

// recordRatio records how much latency one operation adds, relative to another. An operation's added latency is its
// median minus its baseline's median. If "of" adds 3 ms and "to" adds 2 ms, the ratio is 1.5. Nothing is recorded if
// "to" was not measured.
func (p pace) recordRatio(s *suite.Suite, experiment, name string, of, to comparison) {
	find := func(operation string) *report.Series { return s.Result.Lookup(p.condition(experiment), operation) }
	if find(to.operation) == nil {
		return
	}
	f := report.EstimateAddedRatio(find(of.operation), find(of.baseline), find(to.operation), find(to.baseline))
	f.Name, f.Column = name, p.Name
	s.Record(f)
}
