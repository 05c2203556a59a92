package main

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5/pgxpool"
	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// The columns of the instructions experiment.
const (
	columnGuard      = "guard"
	columnRelease    = "release"
	columnFloor      = "floor"
	columnPerRelease = "guard / release"
	columnPerFloor   = "guard / floor"
)

const (
	// countedRequests is the number of requests in a measurement. The same number is sent beforehand as a warm-up, so
	// that PostgreSQL has cached its plans.
	countedRequests = 100
	// allowedGrowth limits regressions. Each run divides the guard's instruction count by that of a bare INSERT and
	// UPDATE, or a bare SELECT for a replay. This ratio may be at most 10 % higher than in the stored run.
	allowedGrowth = 1.1
)

// measureInstructions counts the CPU instructions that PostgreSQL runs for a request, from reading its statements to
// committing them. Unlike a duration, this count is reproducible on a busy machine.
func measureInstructions(ctx context.Context, s *suite.Suite) error {
	const current, release = "bench_instructions", "bench_instructions_release"
	counter, err := s.Postgres.StartCounter(ctx, func(server *benchdb.Server) error {
		db, err := server.Database(ctx, current)
		if err != nil {
			return err
		}
		_, err = installRelease(ctx, server, release)
		return errors.Join(err, db.Exec(ctx, appTables))
	})
	if err != nil {
		return err
	}
	defer func() { _ = counter.Stop(context.WithoutCancel(ctx)) }()
	send := func(w workload, ctx context.Context, pool *pgxpool.Pool, key uuid.UUID) error {
		return w.send(w, ctx, pool, key)
	}
	var guarded, released, floor []float64
	var counting errgroup.Group
	counting.Go(func() (err error) {
		released, err = countWorkloads(ctx, counter, counter.Find(release), send)
		return err
	})
	counting.Go(func() (err error) {
		if guarded, err = countWorkloads(ctx, counter, counter.Find(current), send); err == nil {
			floor, err = countWorkloads(ctx, counter, counter.Find(current), workload.callFloor)
		}
		return err
	})
	if err := counting.Wait(); err != nil {
		return err
	}
	for i, w := range workloads {
		record := func(column string, value float64, unit string) {
			s.Record(report.Figure{Experiment: "instructions", Name: w.Name, Column: column, Value: value, Unit: unit})
		}
		record(columnGuard, guarded[i], "")
		record(columnRelease, released[i], "")
		record(columnFloor, floor[i], "")
		record(columnPerRelease, guarded[i]/released[i], "×")
		record(columnPerFloor, guarded[i]/floor[i], "×")
	}
	return nil
}

// countWorkloads returns the instructions for one request of each workload.
func countWorkloads(
	ctx context.Context, counter *benchdb.Counter, db *benchdb.DB,
	send func(workload, context.Context, *pgxpool.Pool, uuid.UUID) error,
) ([]float64, error) {
	config, err := pgxpool.ParseConfig(db.AppURL)
	if err != nil {
		return nil, fmt.Errorf("read the URL of database %s: %w", db.Name, err)
	}
	// One backend does all the work, and no ping adds to its count.
	config.MaxConns, config.ShouldPing = 1, func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("connect to database %s: %w", db.Name, err)
	}
	defer pool.Close()
	var counts []float64
	var keysOf string
	for _, w := range workloads {
		if !w.isReplay {
			keysOf = w.Name
		}
		var count int64
		for _, pass := range []string{"warm-up", "count"} {
			count, err = counter.Count(ctx, pool, func() error {
				for i := range countedRequests {
					// The keys are spread like random ones, but the same in every run.
					if err := send(w, ctx, pool, uuid.NewSHA1(uuid.Nil, fmt.Append(nil, keysOf, pass, i))); err != nil {
						return fmt.Errorf("%s in %s: %w", w.Name, db.Name, err)
					}
				}
				return nil
			})
			if err != nil {
				return nil, err
			}
		}
		counts = append(counts, float64(count)/countedRequests)
	}
	return counts, nil
}

// checkInstructions returns an error if the guard needs more instructions than allowedGrowth permits, compared with
// the stored run. It does nothing if this run skipped the instructions experiment.
func checkInstructions(ctx context.Context, result *report.Result) error {
	if _, counted := result.Parts["instructions"]; !counted {
		return nil
	}
	root, err := findRoot(ctx)
	if err != nil {
		return err
	}
	stored, err := report.Read(filepath.Join(root, resultsFolder))
	if err != nil {
		return err
	}
	return compareInstructions(stored, result)
}

func compareInstructions(stored, result *report.Result) (failures error) {
	const advice = "run `go run ./bench run --only instructions --update` and `go run ./bench render`"
	for _, w := range workloads {
		before, hasBefore := stored.Figure("instructions", w.Name, columnPerFloor)
		now, hasNow := result.Figure("instructions", w.Name, columnPerFloor)
		switch {
		case !hasBefore || !hasNow:
			return fmt.Errorf("a run lacks the instructions of a %s: %s", w.Name, advice)
		case now.Value > before.Value*allowedGrowth:
			failures = errors.Join(failures, fmt.Errorf("the ratio of a %s to its floor has grown by more than a tenth, from %s to %s; if that is intended, %s",
				w.Name, before, now, advice))
		}
	}
	return failures
}
