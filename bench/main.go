// Command bench measures the guard's cost. It compares the guard with no guard, with the minimum work that a durable
// database must do, and with alternative tools.
package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/report"
	"github.com/payonce/payonce/bench/internal/suite"
)

// experiment is one part of the suite.
type experiment struct {
	name    string
	what    string
	measure func(context.Context, *suite.Suite) error
	// release is the version that the experiment compares with, if any.
	release string
}

// experiments lists the short ones first, so that a run that cannot work fails early.
func experiments() []experiment {
	return []experiment{
		{"instructions", "instructions that PostgreSQL runs for each kind of request", measureInstructions, comparedVersion},
		{"order", "instructions that PostgreSQL runs for a whole paid order", measureOrder, comparedVersion},
		{"latency", "latency that the SQL calls, the proxy and the payment API add", measureLatency, comparedVersion},
		{"frameworks", "latency that the packages and other libraries add in six apps", measureFrameworks, comparedVersion},
		{"distant", "payonce and the textbook guard with a database further away; counts round trips", measureDistant, ""},
		{"servers", "requests per second of serve and proxy", measureServers, ""},
		{"peers", "the textbook's SQL, Redis and DBOS", measurePeers, ""},
		{"capacity", "the highest rate of buyers that a flash sale with Stripe sustains", measureCapacity, ""},
		{"peak", "that sale in overload: beside the last release, and without stock", measurePeak, comparedVersion},
		{"alipay", "the capacity and the costs of a flash sale with Alipay's QR codes", measureAlipay, ""},
		{"fulltable", "latency and WAL of a request with ten million keys in the table", measureFullTable, ""},
	}
}

// listAllExperiments adds the long sales, which take hours together and so run only by name.
func listAllExperiments() []experiment {
	all := experiments()
	for _, l := range longSales {
		all = append(all, l.describe())
	}
	return all
}

func main() {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	root := &cobra.Command{
		Use: "bench", Short: "Measure what the guard costs", SilenceUsage: true, SilenceErrors: true,
	}
	root.AddCommand(newOverhead(), newRun(), newQuick(), newRender(), newTables(), newHandlers())
	if err := root.ExecuteContext(ctx); err != nil {
		_, _ = fmt.Fprintln(os.Stderr, "bench:", err)
		stop()
		os.Exit(1)
	}
}

type runOptions struct {
	only     []string
	apps     []string
	scale    float64
	capacity float64
	keys     int64
	dataDir  string
	then     string
	out      string
	update   bool
	quick    bool
}

func newRun() *cobra.Command {
	var o runOptions
	cmd := &cobra.Command{
		Use:   "run",
		Short: "Run the experiments and store what they found",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := o.run(cmd.Context(), cmd.OutOrStdout())
			return err
		},
	}
	o.flags(cmd)
	cmd.Flags().Float64Var(&o.scale, "scale", 1, "stretches every measurement; 1 is the reference")
	cmd.Flags().Float64Var(&o.capacity, "capacity", 0,
		"orders per second that the flash sales take as the capacity (default: search for it)")
	cmd.Flags().Int64Var(&o.keys, "most-keys", 1e7, "size of the largest table; 100000000 takes 90 GB and an hour")
	cmd.Flags().StringVar(&o.out, "out", "", "folder for the results (default: none are stored)")
	cmd.Flags().BoolVar(&o.update, "update", false, "replace the results of this processor in "+resultsFolder)
	cmd.MarkFlagsMutuallyExclusive("out", "update")
	cmd.MarkFlagsMutuallyExclusive("app", "update")
	return cmd
}

// flags registers the flags that `bench run` and `bench quick` share.
func (o *runOptions) flags(cmd *cobra.Command) {
	var list strings.Builder
	for _, e := range listAllExperiments() {
		_, _ = fmt.Fprintf(&list, "  %-19s %s\n", e.name, e.what)
	}
	cmd.Long = cmd.Short + ".\n\nExperiments:\n" + list.String()
	cmd.Flags().StringSliceVar(&o.only, "only", nil, "experiments to run (default all but the long sales)")
	cmd.Flags().StringSliceVar(&o.apps, "app", nil, "apps for frameworks and distant (default all): "+strings.Join(listAppNames(), ", "))
	cmd.Flags().StringVar(&o.dataDir, "data-dir", "/var/tmp", "folder on a disk, for the server's files while it runs")
	cmd.Flags().StringVar(&o.then, "sql", "", "file of SQL to run in each database first: to measure a guard that was changed")
}

func (o *runOptions) run(ctx context.Context, out io.Writer) (*report.Result, error) {
	if o.scale <= 0 || o.capacity < 0 {
		return nil, errors.New("--scale and --capacity must be positive")
	}
	for _, app := range o.apps {
		if !slices.Contains(listAppNames(), app) {
			return nil, fmt.Errorf("there is no app %s; choose from %s", app, strings.Join(listAppNames(), ", "))
		}
	}
	if o.update && (o.scale < 1 || o.then != "") {
		_, _ = fmt.Fprintln(out, "Warning: the pages will not say that this run used --scale or --sql. Do not publish it.")
	}
	l, err := benchdb.Start(ctx, o.dataDir)
	if err != nil {
		return nil, err
	}
	defer func() { _ = l.Stop(context.WithoutCancel(ctx)) }()
	if o.then != "" {
		sql, err := os.ReadFile(o.then)
		if err != nil {
			return nil, fmt.Errorf("read the SQL to run first: %w", err)
		}
		l.Then = string(sql)
	}
	s, err := suite.New(ctx, l, o.scale, o.quick, out)
	if err != nil {
		return nil, err
	}
	s.MostKeys, s.DataDir = o.keys, o.dataDir
	s.Capacity, s.Apps = o.capacity, o.apps
	return s.Result, o.measure(ctx, s)
}

func (o *runOptions) measure(ctx context.Context, s *suite.Suite) error {
	known := listAllExperiments()
	if len(o.only) == 0 {
		known = experiments()
		if o.quick {
			known = append(known, limitedStripeSale.describe())
		}
	}
	for _, name := range o.only {
		if !slices.ContainsFunc(known, func(e experiment) bool { return e.name == name }) {
			return fmt.Errorf("there is no experiment %s; --help lists them", name)
		}
	}
	file := filepath.Join(o.out, report.FileName)
	if o.update {
		file = filepath.Join(resultsFolder, run{s.Result}.nameFile())
	}
	// A failed experiment does not stop the others, so that only it has to be repeated.
	var failures error
	for _, e := range known {
		if len(o.only) > 0 && !slices.Contains(o.only, e.name) || ctx.Err() != nil {
			continue
		}
		s.Step("%s: %s", e.name, e.what)
		if !hasRelease(ctx) {
			e.release = ""
		}
		err := s.Measure(ctx, e.name, e.release, e.measure)
		if err == nil && (o.update || o.out != "") {
			err = s.Result.Save(file)
		}
		if err != nil {
			s.Step("FAILED: %v", err)
			failures = errors.Join(failures, err)
		}
	}
	return cmp.Or(failures, ctx.Err())
}
