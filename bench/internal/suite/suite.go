// Package suite holds what the benchmark's experiments share: the PostgreSQL server, the options of the run, and its
// results.
package suite

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
)

// Suite is one run of the benchmark.
type Suite struct {
	Postgres *benchdb.Server
	Result   *report.Result
	// Scale multiplies the duration of every measurement. The reference run uses 1.
	Scale float64
	// Quick shortens the run. For example, an experiment measures only one of its request rates or client counts.
	Quick bool
	// MostKeys is the size of the table in the fulltable experiment.
	MostKeys int64
	// Capacity is the number of orders per second that a flash sale treats as full load. If it is zero, the
	// experiment searches for that rate.
	Capacity float64
	// Apps names the apps that the experiments "frameworks" and "distant" measure. Empty means all.
	Apps []string
	// DataDir is where the servers' files are.
	DataDir string
	// Out receives progress messages.
	Out io.Writer

	started time.Time
}

// New starts a run on a server, and records the machine's description.
func New(ctx context.Context, l *benchdb.Server, scale float64, quick bool, out io.Writer) (*Suite, error) {
	machine, err := l.Machine(ctx)
	if err != nil {
		return nil, err
	}
	settings, err := l.Settings(ctx)
	if err != nil {
		return nil, err
	}
	now := time.Now()
	return &Suite{
		Postgres: l, Scale: scale, Quick: quick, Out: out, started: now,
		Result: &report.Result{Started: now.UTC().Truncate(time.Second), Scale: scale, Machine: machine, Settings: settings, Parts: map[string]report.Part{}},
	}, nil
}

// Step prints a progress message with the elapsed time.
func (s *Suite) Step(format string, args ...any) {
	s.print("[%4.0f s] %s\n", time.Since(s.started).Seconds(), fmt.Sprintf(format, args...))
}

func (s *Suite) print(format string, args ...any) { _, _ = fmt.Fprintf(s.Out, format, args...) }

// Measure runs an experiment and notes its commit, the release that it compares with, its duration and its steal time.
// If the experiment fails, none of its figures are kept.
func (s *Suite) Measure(ctx context.Context, name, release string, measure func(context.Context, *Suite) error) error {
	series, figures := s.Result.Series, s.Result.Figures
	commit, start, cpuTime := benchdb.ReadCommit(ctx), time.Now(), benchdb.ReadCPUTime()
	if err := measure(ctx, s); err != nil {
		s.Result.Series, s.Result.Figures = series, figures
		return fmt.Errorf("experiment %s: %w", name, err)
	}
	s.Result.Parts[name] = report.Part{
		Commit: commit, Took: time.Since(start).Round(time.Second).String(), Scale: s.Scale, Stolen: benchdb.ReadCPUTime().StolenSince(cpuTime),
		Machine: s.Result.Machine, Release: release, Started: start.UTC().Truncate(time.Second),
	}
	s.Result.Took = time.Since(s.started).Round(time.Second).String()
	return nil
}

// Seconds returns n seconds, multiplied by Scale.
func (s *Suite) Seconds(n float64) time.Duration {
	return time.Duration(n * s.Scale * float64(time.Second))
}

// Rounds returns n, or at most 3 in a run that is too short to measure anything and only checks results.
func (s *Suite) Rounds(n int) int {
	if s.Quick || s.Scale < 0.1 {
		return min(n, 3)
	}
	return n
}

// Rows returns n, or in a quick run a fraction of n that is at least 1000.
func (s *Suite) Rows(n int64) int64 {
	if !s.Quick {
		return n
	}
	return max(1000, int64(float64(n)*s.Scale))
}

// Compare measures the operations in turn, and records and prints the results. slice is how long each operation is
// measured in one repetition.
func (s *Suite) Compare(
	ctx context.Context, condition report.Condition, slice time.Duration, repetitions int, ops ...*load.Op,
) error {
	plan := load.Plan{Clients: condition.Clients, For: slice, Work: s.Postgres.Work}
	samples, err := load.Interleave(ctx, plan, s.Rounds(repetitions), ops...)
	if err != nil {
		return fmt.Errorf("%s with %d clients: %w", condition.Experiment, condition.Clients, err)
	}
	for i, op := range ops {
		if err := s.Keep(condition, op.Name, samples[i]); err != nil {
			return err
		}
	}
	return s.ShowLast(len(samples))
}

// Keep adds the samples of one operation to the result.
func (s *Suite) Keep(condition report.Condition, operation string, samples []load.Sample) error {
	series, err := report.NewSeries(condition, operation, samples)
	if err != nil {
		return err
	}
	s.Result.Series = append(s.Result.Series, series)
	return nil
}

// ShowLast prints the last n series of the result.
func (s *Suite) ShowLast(n int) error {
	series := s.Result.Series[len(s.Result.Series)-n:]
	table := tabwriter.NewWriter(s.Out, 0, 0, 2, ' ', tabwriter.AlignRight)
	for i := range series {
		one := &series[i]
		cpu := ""
		if one.Median(report.Own) > 0 { // Short turns do not measure CPU time, and neither do systems without /proc.
			cpu = fmt.Sprintf("CPU: PostgreSQL %.0f\tserver %.0f\tgenerator %.0f µs\t",
				one.Median(report.Database), one.Median(report.Server), one.Median(report.Own))
		}
		_, _ = fmt.Fprintf(table, "\t%s\t%d calls\t%.0f/s\tp50 %.0f µs\tp99 %.0f µs\t%s\n",
			one.Operation, one.Count(), one.PerSecond(), one.Quantile(50), one.Quantile(99), cpu)
	}
	return table.Flush()
}

// Figure builds a report.Figure from its arguments and passes it to Record.
func (s *Suite) Figure(experiment, name string, value float64, unit, note string) {
	s.Record(report.Figure{Experiment: experiment, Name: name, Value: value, Unit: unit, Note: note})
}

// Record adds a figure to the result and prints it.
func (s *Suite) Record(f report.Figure) {
	s.Result.Figures = append(s.Result.Figures, f)
	s.print("  %s: %s\n", f.Label(), f)
}

// RecordAdded records how much slower an operation is than the baseline, at p50 and p99. Compare must already have
// measured both.
func (s *Suite) RecordAdded(condition report.Condition, column, operation, baseline string) {
	for _, percentile := range []float64{50, 99} {
		f := report.EstimateAdded(s.Result.Lookup(condition, operation), s.Result.Lookup(condition, baseline), percentile)
		f.Column = column
		s.Record(f)
	}
}

// RecordRatio records an operation's value divided by the baseline's. Compare must already have measured both.
func (s *Suite) RecordRatio(condition report.Condition, operation, baseline string, value func(report.Repetition) float64) {
	s.Record(report.EstimateRatio(s.Result.Lookup(condition, operation), s.Result.Lookup(condition, baseline), value))
}
