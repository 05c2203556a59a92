package main

import (
	"bytes"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/guardops"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/guard"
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

// workload is a kind of request whose instructions are counted.
type workload struct {
	Name                    string
	isReplay, inTransaction bool
}

// The order matters: each replay workload reuses the keys that the preceding workload completed.
var workloads = []workload{
	{Name: "new key with `transaction`", inTransaction: true},
	{Name: "replay with `transaction`", inTransaction: true, isReplay: true},
	{Name: "new key without `transaction`"},
	{Name: "replay without `transaction`", isReplay: true},
}

// measureInstructions counts the CPU instructions that PostgreSQL runs for a request, from reading its statements to
// committing them. Unlike a duration, this count is reproducible on a busy machine.
func measureInstructions(ctx context.Context, s *suite.Suite) error {
	versions, err := findVersions(ctx, s)
	if err != nil {
		return err
	}
	counter, err := s.Postgres.StartCounter(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = counter.Stop(context.WithoutCancel(ctx)) }()
	for _, v := range versions {
		if err := v.install(ctx, counter.Server, "bench_instructions"); err != nil {
			return err
		}
	}
	guarded, guardErr := countWorkloads(ctx, counter, versions[0].db, workload.callGuard)
	released, releaseErr := countWorkloads(ctx, counter, versions[1].db, workload.callRelease)
	floor, floorErr := countWorkloads(ctx, counter, versions[0].db, workload.callFloor)
	if err := errors.Join(guardErr, releaseErr, floorErr); err != nil {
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
func countWorkloads(ctx context.Context, counter *benchdb.Counter, db *benchdb.DB, call func(workload, context.Context, *pgx.Conn, uuid.UUID) error) ([]float64, error) {
	conn, err := pgx.Connect(ctx, db.AppURL)
	if err != nil {
		return nil, fmt.Errorf("connect to database %s: %w", db.Name, err)
	}
	defer func() { _ = conn.Close(context.WithoutCancel(ctx)) }()
	var counts []float64
	for _, w := range workloads {
		var count int64
		for _, pass := range []string{"warm-up", "count"} {
			count, err = counter.Count(ctx, conn, func() error {
				for i := range countedRequests {
					// The keys are spread like random ones, but the same in every run.
					if err := call(w, ctx, conn, uuid.NewSHA1(uuid.Nil, fmt.Append(nil, w.inTransaction, pass, i))); err != nil {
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

// callGuard makes the SQL calls that a package makes for one request. Each call commits separately, as in callFloor,
// so that the two counts are comparable.
func (w workload) callGuard(ctx context.Context, conn *pgx.Conn, key uuid.UUID) error {
	const openSQL = "SELECT * FROM guard.open_request_with_note($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, NULL)"
	return w.callPair(ctx, conn, key, openSQL, false)
}

// callRelease does the same for the packages of the earlier release.
func (w workload) callRelease(ctx context.Context, conn *pgx.Conn, key uuid.UUID) error {
	return w.callPair(ctx, conn, key, "SELECT * FROM guard.open_request($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11)", true)
}

func (w workload) callPair(ctx context.Context, conn *pgx.Conn, key uuid.UUID, openSQL string, isRelease bool) error {
	const (
		closeSQL    = "SELECT * FROM guard.close_request($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15)"
		completeSQL = "SELECT guard.complete_request($1, $2, $3::text::bigint, $4, $5::text::jsonb, $6, $7)"
		scope       = "bench"
		target      = "POST /v1/charges"
	)
	hash, response := sha256.Sum256(key[:]), guardops.Response()
	var schema any
	transaction := "none"
	if w.inTransaction {
		schema, transaction = "public", "open"
	}
	var outcome, fence string
	var stored []byte
	results := make([]any, 10)
	if isRelease {
		results = results[:8]
	}
	results[0], results[3], results[4] = &outcome, &stored, &fence
	err := conn.QueryRow(ctx, openSQL, scope, key.String(), target, hash[:], nil, key[:], false, w.inTransaction,
		guardops.Lease.Seconds(), guardops.TTL.Seconds(), schema).Scan(results...)
	switch {
	case err != nil:
		return err
	case w.isReplay && outcome == "replay" && bytes.Equal(stored, response.Body):
		return nil
	case w.isReplay || outcome != "claimed":
		return fmt.Errorf("open_request returned %s with the body %q", outcome, stored)
	}
	headers, err := guard.EncodeHeaders(response.Headers)
	if err != nil {
		return err
	}
	if isRelease {
		err = conn.QueryRow(ctx, closeSQL, scope, key.String(), fence, false, target, hash[:], response.Status, headers, response.Body,
			"by_status", transaction, false, false, guardops.TTL.Seconds(), schema).Scan(&outcome, nil, nil, nil)
	} else {
		err = conn.QueryRow(ctx, completeSQL, scope, key.String(), fence, response.Status, headers, response.Body, w.inTransaction).Scan(&outcome)
	}
	if err == nil && outcome != "completed" {
		return fmt.Errorf("storing the response returned %s", outcome)
	}
	return err
}

func (w workload) callFloor(ctx context.Context, conn *pgx.Conn, key uuid.UUID) error {
	if w.isReplay {
		return conn.QueryRow(ctx, "SELECT body FROM floor_keys WHERE key = $1", key.String()).Scan(new([]byte))
	}
	if _, err := conn.Exec(ctx, "INSERT INTO floor_keys (key) VALUES ($1)", key.String()); err != nil {
		return err
	}
	_, err := conn.Exec(ctx, "UPDATE floor_keys SET body = $2 WHERE key = $1", key.String(), guardops.Response().Body)
	return err
}

// checkInstructions returns an error if the guard needs more instructions than allowedGrowth permits, compared with
// the newest stored run. It does nothing if this run skipped the instructions experiment.
func checkInstructions(ctx context.Context, result *report.Result) error {
	if _, counted := result.Parts["instructions"]; !counted {
		return nil
	}
	root, err := findRoot(ctx)
	if err != nil {
		return err
	}
	folder, err := newest(filepath.Join(root, resultsFolder))
	if err != nil {
		return err
	}
	stored, err := report.Read(folder)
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
