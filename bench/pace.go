package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// pace says how a single client spaces its requests. The requests never overlap, so no latency includes time in a
// queue.
type pace struct {
	Name  string
	turns load.Turns
	// seconds is how long each operation is measured in one round.
	seconds float64
	rounds  int
	// afterRound, if set, reports progress.
	afterRound func()
}

var (
	backToBack = pace{Name: "back to back", turns: load.Turns{Unmeasured: 2, Measured: 3}, seconds: 0.17, rounds: 10}
	paced      = pace{
		Name: "paced", turns: load.Turns{Unmeasured: 1, Measured: 2, Pause: 10 * time.Millisecond},
		seconds: 0.38, rounds: 10,
	}
	paces = []pace{backToBack, paced}
)

func (p pace) withRounds(rounds int) pace {
	p.rounds = rounds
	return p
}

func (p pace) condition(experiment string) report.Condition {
	return report.Condition{Experiment: experiment, Clients: 1, Pause: p.turns.Pause}
}

// measure measures groups of operations. The operations of a group take short turns, so they can be compared closely.
// Each round visits every group, which spreads a group's samples over the whole experiment.
func (p pace) measure(ctx context.Context, s *suite.Suite, experiment string, groups ...[]*load.Op) error {
	ops := slices.Concat(groups...)
	s.Step("%d operations, %s", len(ops), p.Name)
	p.turns.For, p.turns.Sleep = s.Seconds(p.seconds), load.Sleep
	random := rand.New(rand.NewPCG(1, 1)) //nolint:gosec // must be repeatable
	samples := map[*load.Op][]load.Sample{}
	for range s.Rounds(p.rounds) {
		for _, group := range groups {
			round, err := p.turns.RunRound(ctx, random, group)
			if err != nil {
				return err
			}
			for i, op := range group {
				samples[op] = append(samples[op], round[i])
			}
		}
		if p.afterRound != nil {
			p.afterRound()
		}
	}
	for _, op := range ops {
		if err := s.Keep(p.condition(experiment), op.Name, samples[op]); err != nil {
			return err
		}
	}
	return s.ShowLast(len(ops))
}

// recordAdded records how much slower an operation is than its baseline, unless it was not measured or is on record.
func (p pace) recordAdded(s *suite.Suite, experiment string, c comparison) {
	_, isRecorded := s.Result.Figure(experiment, report.AddedName(c.operation, 50), p.Name)
	if condition := p.condition(experiment); !isRecorded && s.Result.Lookup(condition, c.operation) != nil {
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
