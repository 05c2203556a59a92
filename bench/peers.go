package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"

	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// peersFolder is the Go module that compares payonce with other tools, relative to the repository's root.
const peersFolder = "bench/peers"

// measurePeers runs the comparison with other tools, and imports its results. The comparison is a separate module, so
// it runs as a separate program with its own PostgreSQL server.
func measurePeers(ctx context.Context, s *suite.Suite) error {
	if _, err := os.Stat(peersFolder); err != nil {
		return fmt.Errorf("find the comparison (run bench from the repository's root): %w", err)
	}
	folder, err := os.MkdirTemp("", "payonce-peers-")
	if err != nil {
		return fmt.Errorf("make a folder for the comparison's results: %w", err)
	}
	defer func() { _ = os.RemoveAll(folder) }()
	program, err := buildProgram(ctx, "peers", peersFolder, ".")
	if err != nil {
		return err
	}
	run := exec.CommandContext(ctx, program, "-scale", strconv.FormatFloat(s.Scale, 'g', -1, 64), //nolint:gosec // as above
		"-quick="+strconv.FormatBool(s.Quick), "-data-dir", s.DataDir, "-out", folder)
	run.Stdout, run.Stderr = s.Out, os.Stderr
	// Cancel with an interrupt instead of a kill, so that the program can stop its servers.
	run.Cancel = func() error { return run.Process.Signal(os.Interrupt) }
	if err := run.Run(); err != nil {
		return fmt.Errorf("run the comparison: %w", err)
	}
	found, err := report.Read(filepath.Join(folder, report.FileName))
	if err != nil {
		return err
	}
	s.Result.Add(found)
	return nil
}
