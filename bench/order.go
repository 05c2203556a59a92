package main

import (
	"context"
	"errors"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/timeouts"
)

// The names of the order experiment's figures, besides those of orderSteps.
const (
	figureWholeOrder = "whole paid order"
	figureOrderTime  = "PostgreSQL's CPU time"
)

const (
	// ordersInGroup is how many orders take each step together. Their deliveries share one poll of the outbox, as they
	// do in a busy server.
	ordersInGroup = 10
	countedGroups = 2
	// warmOrders is enough for PostgreSQL to cache its plans, which it does after five runs of a statement.
	warmOrders = 8
	// valgrindSlowdown is roughly how much longer a statement takes while its instructions are counted.
	valgrindSlowdown = 50
)

// measureOrder measures PostgreSQL's work for an order that is created, charged with a QR code, paid and confirmed.
func measureOrder(ctx context.Context, s *suite.Suite) error {
	if err := measureOrderInstructions(ctx, s); err != nil {
		return err
	}
	return measureOrderTime(ctx, s)
}

func measureOrderInstructions(ctx context.Context, s *suite.Suite) error {
	defer timeouts.SetFactor(timeouts.SetFactor(valgrindSlowdown))
	counter, current, release, err := startCounter(ctx, s)
	if err != nil {
		return err
	}
	defer func() { _ = counter.Stop(context.WithoutCancel(ctx)) }()
	var counts, released, floor []float64
	var counting errgroup.Group
	counting.Go(func() (err error) {
		released, err = countOrderSteps(ctx, counter, release)
		return err
	})
	counting.Go(func() (err error) {
		if counts, err = countOrderSteps(ctx, counter, current); err == nil {
			floor, err = countWorkloads(ctx, counter, current, []workload{{Name: routeFloor}}, workload.callFloor)
		}
		return err
	})
	if err := counting.Wait(); err != nil {
		return err
	}
	var sum, releasedSum float64
	for i, step := range orderSteps {
		recordInstructions(s, "order", step.name, counts[i], released[i])
		sum, releasedSum = sum+counts[i], releasedSum+released[i]
	}
	recordInstructions(s, "order", figureWholeOrder, sum, releasedSum)
	recordFloor(s, "order", figureWholeOrder, sum, floor[0])
	return nil
}

// countOrderSteps returns the instructions that one order takes in each of orderSteps.
func countOrderSteps(ctx context.Context, counter *benchdb.Counter, db *benchdb.DB) ([]float64, error) {
	counts := make([]float64, len(orderSteps))
	return counts, withOrderFlow(ctx, db, func(f *orderFlow) error {
		for range countedGroups {
			orders := f.nameOrders(ordersInGroup)
			for i, step := range orderSteps {
				count, err := counter.Count(ctx, f.pool, func() error { return step.take(f, ctx, orders) })
				if err != nil {
					return err
				}
				counts[i] += float64(count) / (countedGroups * ordersInGroup)
			}
		}
		return nil
	})
}

// measureOrderTime takes the same steps without Valgrind, in turns between the two versions.
func measureOrderTime(ctx context.Context, s *suite.Suite) error {
	db, err := s.Postgres.Database(ctx, "bench_order")
	release, releaseErr := installRelease(ctx, s.Postgres, "bench_order_release")
	if err := errors.Join(err, releaseErr); err != nil {
		return err
	}
	const name = "ten paid orders"
	newOperation := func(name string, f *orderFlow) *load.Op {
		return load.NewOp(name, func(ctx context.Context, _ int, _ int64) error { return f.sell(ctx, ordersInGroup) })
	}
	condition := report.Condition{Experiment: "order", Clients: 1}
	err = withOrderFlow(ctx, db, func(current *orderFlow) error {
		return withOrderFlow(ctx, release.db, func(released *orderFlow) error {
			return s.Compare(ctx, condition, s.Seconds(0.25), 21,
				newOperation(name, current), newOperation(releasedPrefix+name, released))
		})
	})
	if err != nil {
		return err
	}
	current, released := s.Result.Lookup(condition, name), s.Result.Lookup(condition, releasedPrefix+name)
	record := func(column string, series *report.Series) {
		millis := series.Median(report.Database) / 1e3 / ordersInGroup
		s.Record(report.Figure{Experiment: "order", Name: figureOrderTime, Column: column, Value: millis, Unit: "ms"})
	}
	record(columnGuard, current)
	record(columnRelease, released)
	if released.Median(report.Database) > 0 { // It is zero without /proc.
		ratio := report.EstimateRatio(current, released, report.Database)
		ratio.Name, ratio.Column = figureOrderTime, columnPerRelease
		s.Record(ratio)
	}
	return nil
}
