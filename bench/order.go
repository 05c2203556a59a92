package main

import (
	"context"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/timeouts"
)

// figureWholeOrder is the sum of orderSteps.
const figureWholeOrder = "whole paid order"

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

// measureOrder counts PostgreSQL's instructions for an order that is created, charged, paid and confirmed.
func measureOrder(ctx context.Context, s *suite.Suite) error {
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
