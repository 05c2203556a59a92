package main

import (
	"context"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// measureStandby measures claims and replays on PostgreSQL with and without a synchronous standby. With a standby,
// even a replay has to wait, because the standby may not have the stored response yet.
func measureStandby(ctx context.Context, s *suite.Suite) error {
	awaited, err := benchdb.Start(ctx, s.DataDir)
	if err != nil {
		return err
	}
	defer func() { _ = awaited.Stop(context.WithoutCancel(ctx)) }()
	awaited.Then = s.Postgres.Then
	var ops []*load.Op
	for _, server := range []struct {
		*benchdb.Server
		with string
	}{{s.Postgres, ""}, {awaited, ", synchronous standby"}} {
		db, err := server.Database(ctx, "bench_standby")
		if err != nil {
			return err
		}
		pool, err := db.Pool(ctx, 1)
		if err != nil {
			return err
		}
		defer pool.Close()
		known := guardops.NewRequest()
		if err := guardops.Pair(ctx, pool, known); err != nil {
			return err
		}
		ops = append(ops,
			load.NewOp(opClaim+server.with, func(ctx context.Context, _ int, _ int64) error {
				_, err := guardops.Claim(ctx, pool, guardops.NewRequest())
				return err
			}),
			load.NewOp(opSQLReplay+server.with, func(ctx context.Context, _ int, _ int64) error {
				return guardops.Replay(ctx, pool, known)
			}))
	}
	if err := awaited.AwaitStandby(ctx); err != nil {
		return err
	}
	s.Step("one client, as fast as it goes")
	return s.Compare(ctx, report.Condition{Experiment: "standby", Clients: 1}, s.Seconds(0.4), 7, ops...)
}
