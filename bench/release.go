package main

import (
	"context"
	_ "embed" // the driver's source
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/HdrHistogram/hdrhistogram-go"

	"github.com/payonce/payonce/bench/internal/load"
	"github.com/payonce/payonce/bench/internal/suite"
	"github.com/payonce/payonce/internal/suites/upgrade"
)

// baseline is the last release without batching. The program in testdata/driver, which measures it, imports that
// release's Go packages.
var baseline = upgrade.Releases[1]

// ofBaseline is the suffix for the names of the operations that run on the baseline release.
var ofBaseline = ", " + baseline.Commit[:7]

//go:embed testdata/driver/main.go
var driverSource []byte

// installBaseline builds the release and lets it migrate a new database.
func installBaseline(ctx context.Context, s *suite.Suite, database string) (*installation, error) {
	dir, err := baseline.Build(ctx)
	if err != nil {
		return nil, err
	}
	db, err := s.Postgres.EmptyDatabase(ctx, database)
	if err != nil {
		return nil, err
	}
	program := filepath.Join(dir, "payonce")
	if output, err := exec.CommandContext(ctx, program, "migrate", "--database-url", db.URL).CombinedOutput(); err != nil { //nolint:gosec // our own program
		return nil, fmt.Errorf("migrate with the release: %w\n%s", err, output)
	}
	return &installation{program: program, logDir: s.Postgres.Dir(), db: db}, storeAPIKey(ctx, db)
}

// buildDriver compiles testdata/driver inside the release's module, without changing the release's sources.
func buildDriver(ctx context.Context, release *installation) (string, error) {
	sources := filepath.Join(filepath.Dir(release.program), "sources")
	source, overlay := filepath.Join(release.logDir, "driver.go"), filepath.Join(release.logDir, "overlay.json")
	replace, err := json.Marshal(map[string]map[string]string{"Replace": {filepath.Join(sources, "bench", "driver", "main.go"): source}})
	if err := errors.Join(err, os.WriteFile(source, driverSource, 0o600), os.WriteFile(overlay, replace, 0o600)); err != nil {
		return "", fmt.Errorf("write the release's driver: %w", err)
	}
	return buildProgram(ctx, "driver", sources, "-overlay", overlay, "./bench/driver")
}

// runSlice tells the driver program to charge orders for the plan's duration, and returns the measured latencies.
func (h *handlers) runSlice(plan load.Plan) (load.Sample, error) {
	if _, err := fmt.Fprintln(h.alive, plan.Clients, int64(plan.For)); err != nil {
		return load.Sample{}, fmt.Errorf("start the driver's slice: %w", err)
	}
	var elapsed time.Duration
	var encoded []byte
	if _, err := fmt.Fscanln(h.output, &elapsed, &encoded); err != nil {
		return load.Sample{}, fmt.Errorf("read the driver's result: %w", err)
	}
	histogram, err := hdrhistogram.Decode(encoded)
	return load.Sample{Histogram: histogram, Elapsed: elapsed}, err
}

// startDriver starts the release's payment service on a database of its own.
func startDriver(ctx context.Context, s *suite.Suite) (*handlers, error) {
	release, err := installBaseline(ctx, s, "bench_batching_release")
	if err != nil {
		return nil, err
	}
	driver, err := buildDriver(ctx, release)
	if err != nil {
		return nil, err
	}
	return startHandlersOf(ctx, driver, release.db.AppURL)
}
