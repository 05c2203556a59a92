package main

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/database/postgres"
)

const (
	throughputRounds = 11
	ofUnbatched      = ", batching off"
)

// measureBatching measures the throughput of a charge's two database calls (begin + finish). It compares them with
// writing the same rows without a guard, and with the last release that had no batching. A quick run skips that
// release.
func measureBatching(ctx context.Context, s *suite.Suite) error {
	db, err := createFloorDatabase(ctx, s, "bench_batching")
	if err != nil {
		return err
	}
	pool, err := db.Pool(ctx, postgres.DefaultPoolSize(), floorBeginSQL, floorFinishSQL)
	if err != nil {
		return err
	}
	defer pool.Close()
	var ops, unguarded []*load.Op
	for batchSize, suffix := range []string{0: "", 1: ofUnbatched} {
		service, err := newService(pool, batchSize)
		if err != nil {
			return err
		}
		ops = append(ops, load.NewOp(opBeginFinish+suffix, chargeOrder(service)))
	}
	ops = append(ops, load.NewOp("same rows unguarded, batched", writeChargeRows(guardops.Batched(pool))))
	condition := report.Condition{Experiment: "batching", Clients: manyClients}
	if s.Quick {
		return s.Compare(ctx, condition, s.Seconds(0.6), throughputRounds, ops...)
	}
	for _, size := range []int{4, 8, 16, 32, 64} {
		sized, err := db.Pool(ctx, size, floorBeginSQL, floorFinishSQL)
		if err != nil {
			return err
		}
		defer sized.Close()
		unguarded = append(unguarded, load.NewOp(fmt.Sprint("same rows unguarded, pool of ", size), writeChargeRows(guardops.Direct(sized))))
		if size <= 16 && size != postgres.DefaultPoolSize() {
			service, err := newService(sized, 0)
			if err != nil {
				return err
			}
			ops = append(ops, load.NewOp(fmt.Sprint(opBeginFinish, ", pool of ", size), chargeOrder(service)))
		}
	}
	release, err := startDriver(ctx, s)
	if err != nil {
		return err
	}
	defer release.stop()
	ops = slices.Insert(ops, 1, &load.Op{Name: opBeginFinish + ofBaseline, Remote: release.runSlice})
	if err := s.Compare(ctx, condition, s.Seconds(0.6), throughputRounds, slices.Concat(unguarded, ops)...); err != nil {
		return err
	}
	best := slices.MaxFunc(unguarded, func(a, b *load.Op) int {
		return cmp.Compare(s.Result.Lookup(condition, a.Name).PerSecond(), s.Result.Lookup(condition, b.Name).PerSecond())
	})
	for _, op := range append(ops[1:], best) {
		s.RecordRatio(condition, opBeginFinish, op.Name, report.PerSecond)
	}
	return compareAPIs(ctx, s, condition, db, release)
}

// compareAPIs compares the throughput of POST /v1/charges in the current code and in the old release.
func compareAPIs(ctx context.Context, s *suite.Suite, condition report.Condition, db *benchdb.DB, release *handlers) error {
	if err := storeAPIKey(ctx, db); err != nil {
		return err
	}
	current, err := startHandlers(ctx, db.AppURL)
	if err != nil {
		return err
	}
	defer current.stop()
	err = s.Compare(ctx, condition, s.Seconds(0.8), throughputRounds,
		load.NewOp("API", current.postNew("/v1/charges", "", body)), load.NewOp("API"+ofBaseline, release.postNew("/v1/charges", "", body)))
	if err == nil {
		s.RecordRatio(condition, "API", "API"+ofBaseline, report.PerSecond)
	}
	return err
}
