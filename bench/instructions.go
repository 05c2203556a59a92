package main

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"uuid"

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
	counter, current, release, err := startCounter(ctx, s)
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
		released, err = countWorkloads(ctx, counter, release, workloads, send)
		return err
	})
	counting.Go(func() (err error) {
		if guarded, err = countWorkloads(ctx, counter, current, workloads, send); err == nil {
			floor, err = countWorkloads(ctx, counter, current, workloads, workload.callFloor)
		}
		return err
	})
	if err := counting.Wait(); err != nil {
		return err
	}
	for i, w := range workloads {
		recordInstructions(s, "instructions", w.Name, guarded[i], released[i])
		recordFloor(s, "instructions", w.Name, guarded[i], floor[i])
	}
	return nil
}

// startCounter starts PostgreSQL under Valgrind, with a database of today's code and one of comparedRelease.
func startCounter(ctx context.Context, s *suite.Suite) (c *benchdb.Counter, current, release *benchdb.DB, err error) {
	const currentName, releaseName = "bench_instructions", "bench_instructions_release"
	c, err = s.Postgres.StartCounter(ctx, func(server *benchdb.Server) error {
		db, err := server.Database(ctx, currentName)
		if err != nil {
			return err
		}
		if _, err := installRelease(ctx, server, releaseName); err != nil {
			return err
		}
		return db.Exec(ctx, appTables)
	})
	if err != nil {
		return nil, nil, nil, err
	}
	return c, c.Find(currentName), c.Find(releaseName), nil
}

func recordInstructions(s *suite.Suite, experiment, name string, current, released float64) {
	s.Record(report.Figure{Experiment: experiment, Name: name, Column: columnGuard, Value: current})
	s.Record(report.Figure{Experiment: experiment, Name: name, Column: columnRelease, Value: released})
	s.Record(report.Figure{
		Experiment: experiment, Name: name, Column: columnPerRelease, Value: current / released, Unit: "×",
	})
}

func recordFloor(s *suite.Suite, experiment, name string, current, floor float64) {
	s.Record(report.Figure{Experiment: experiment, Name: name, Column: columnFloor, Value: floor})
	s.Record(report.Figure{Experiment: experiment, Name: name, Column: columnPerFloor, Value: current / floor, Unit: "×"})
}

// openSingle opens a pool in which one backend does all the work, and no ping adds to it.
func openSingle(ctx context.Context, db *benchdb.DB) (*pgxpool.Pool, error) {
	config, err := pgxpool.ParseConfig(db.AppURL)
	if err != nil {
		return nil, fmt.Errorf("read the URL of database %s: %w", db.Name, err)
	}
	config.MaxConns, config.ShouldPing = 1, func(context.Context, pgxpool.ShouldPingParams) bool { return false }
	pool, err := pgxpool.NewWithConfig(ctx, config)
	if err != nil {
		return nil, fmt.Errorf("connect to database %s: %w", db.Name, err)
	}
	return pool, nil
}

// countWorkloads returns the instructions for one request of each workload.
func countWorkloads(
	ctx context.Context, counter *benchdb.Counter, db *benchdb.DB, workloads []workload,
	send func(workload, context.Context, *pgxpool.Pool, uuid.UUID) error,
) ([]float64, error) {
	pool, err := openSingle(ctx, db)
	if err != nil {
		return nil, err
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
					if err := send(w, ctx, pool, deriveKey(keysOf, pass, i)); err != nil {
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

// checkInstructions returns an error if a request or a whole order needs more instructions than allowedGrowth permits,
// compared with the newest stored count.
func checkInstructions(ctx context.Context, result *report.Result) error {
	root, err := findRoot(ctx)
	if err != nil {
		return err
	}
	stored, err := readRuns(filepath.Join(root, resultsFolder))
	if err != nil {
		return err
	}
	return compareInstructions(stored, result)
}

// compareInstructions compares each ratio to a floor that the result has.
func compareInstructions(stored runs, result *report.Result) (failures error) {
	for _, now := range result.Figures {
		if now.Column != columnPerFloor {
			continue
		}
		advice := "run `go run ./bench run --only " + now.Experiment + " --update` and `go run ./bench render`"
		if before, ok := stored.Newest(now.Experiment).Figure(now.Experiment, now.Name, now.Column); !ok {
			failures = errors.Join(failures, fmt.Errorf("the stored run lacks the instructions of a %s: %s", now.Name, advice))
		} else if now.Value > before.Value*allowedGrowth {
			failures = errors.Join(failures, fmt.Errorf(
				"the ratio of a %s to its floor has grown by more than a tenth, from %s to %s; if that is intended, %s",
				now.Name, before, now, advice))
		}
	}
	return failures
}

// deriveKey returns the same key for the same values, so that every run fills the indexes alike.
func deriveKey(values ...any) uuid.UUID {
	hash := sha256.Sum256(fmt.Append(nil, values...))
	return uuid.UUID(hash[:16])
}
