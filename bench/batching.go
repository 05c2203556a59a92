package main

import (
	"context"
	"fmt"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/database/postgres"
)

const (
	throughputRounds = 11
	ofUnbatched      = ", batching off"
)

// measureBatching measures the throughput of a charge's two database calls (begin + finish). It varies the batching
// and the size of the pool.
func measureBatching(ctx context.Context, s *suite.Suite) error {
	db, err := s.Postgres.Database(ctx, "bench_batching")
	if err != nil {
		return err
	}
	pool, err := db.Pool(ctx, postgres.DefaultPoolSize())
	if err != nil {
		return err
	}
	defer pool.Close()
	var ops []*load.Op
	for batchSize, suffix := range []string{0: "", 1: ofUnbatched} {
		service, err := newService(pool, batchSize)
		if err != nil {
			return err
		}
		ops = append(ops, load.NewOp(opBeginFinish+suffix, chargeOrder(service)))
	}
	for _, size := range []int{4, 16} {
		sized, err := db.Pool(ctx, size)
		if err != nil {
			return err
		}
		defer sized.Close()
		service, err := newService(sized, 0)
		if err != nil {
			return err
		}
		ops = append(ops, load.NewOp(fmt.Sprint(opBeginFinish, ", pool of ", size), chargeOrder(service)))
	}
	condition := report.Condition{Experiment: "batching", Clients: manyClients}
	if err := s.Compare(ctx, condition, s.Seconds(0.6), throughputRounds, ops...); err != nil {
		return err
	}
	for _, op := range ops[1:] {
		s.RecordRatio(condition, opBeginFinish, op.Name, report.PerSecond)
	}
	return measureAPI(ctx, s, condition, db)
}

// measureAPI measures the throughput of POST /v1/charges.
func measureAPI(ctx context.Context, s *suite.Suite, condition report.Condition, db *benchdb.DB) error {
	if err := storeAPIKey(ctx, db); err != nil {
		return err
	}
	current, err := startHandlers(ctx, db.AppURL)
	if err != nil {
		return err
	}
	defer current.stop()
	charge := load.NewOp("API", current.postNew("/v1/charges", "", body))
	return s.Compare(ctx, condition, s.Seconds(0.8), throughputRounds, charge)
}
