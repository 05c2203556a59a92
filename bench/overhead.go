package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/bench/internal/suite"
)

const overheadHelp = `Measure in about a minute how much latency the guard adds, and judge it against the goal of 2 ms.

It starts a private PostgreSQL, unless --database-url names a server of your own. There it needs a role with CREATEDB,
works in scratch databases and drops them, and creates no role. The address is never taken from the environment, but
the password may come from PGPASSWORD or ~/.pgpass.`

// overheadRun is one run of the overhead command.
type overheadRun struct {
	databaseURL, dataDir string
	scale                float64
	progress             io.Writer
}

func newOverhead() *cobra.Command {
	var o overheadRun
	cmd := &cobra.Command{
		Use: "overhead", Short: "Measure in about a minute how much latency the guard adds", Long: overheadHelp,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) > 0 { // It may be a URL with a password, which cobra's own error would quote.
				return errors.New("overhead takes no arguments: name a server with --database-url, in quotes")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, _ []string) error {
			if cmd.Flags().Changed("database-url") && strings.TrimSpace(o.databaseURL) == "" {
				return errors.New("--database-url is empty")
			}
			if !(o.scale > 0 && o.scale <= 1000) {
				return errors.New("--scale must be above 0, and at most 1000")
			}
			ctx, stop := watchTerminal(cmd.Context())
			defer stop()
			o.progress = cmd.ErrOrStderr()
			return o.run(ctx, cmd.OutOrStdout())
		},
	}
	cmd.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		if strings.ContainsAny(err.Error(), "=@/") { // as above
			return errors.New("a flag is misspelled or has a wrong value: see overhead --help")
		}
		return err
	})
	cmd.Flags().StringVar(&o.databaseURL, "database-url", "", "your own server, as postgres://role@host:5432/postgres")
	cmd.Flags().StringVar(&o.dataDir, "data-dir", "/var/tmp", "folder on a disk, for the private server's files")
	cmd.Flags().Float64Var(&o.scale, "scale", 1, "stretches the measurement; 5 gives a steadier p99")
	cmd.MarkFlagsMutuallyExclusive("database-url", "data-dir")
	return cmd
}

// watchTerminal lets the run clean up when its terminal closes, or when the reader of its output has ended. Ctrl-C on a
// pipeline ends that reader.
func watchTerminal(ctx context.Context) (context.Context, context.CancelFunc) {
	signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE)
	if signal.Ignored(syscall.SIGHUP) { // by nohup
		return context.WithCancel(ctx)
	}
	return signal.NotifyContext(ctx, syscall.SIGHUP)
}

func (o *overheadRun) say(format string, args ...any) {
	_, _ = fmt.Fprintf(o.progress, format, args...)
}

func (o *overheadRun) run(ctx context.Context, out io.Writer) error {
	server, lender, err := o.openServer(ctx)
	if err != nil {
		return explainInterrupt(ctx, err)
	}
	found, err := o.measure(ctx, server, lender)
	err = explainInterrupt(ctx, err)
	o.say("Removing the scratch databases\n")
	stopping := server.Stop(context.WithoutCancel(ctx))
	if err == nil {
		o.say("\n")
		_, err = io.WriteString(out, found.format())
	}
	return errors.Join(err, stopping)
}

// explainInterrupt replaces the error of whichever call an interrupt has hit.
func explainInterrupt(ctx context.Context, err error) error {
	if err != nil && ctx.Err() != nil {
		return errors.New("interrupted")
	}
	return err
}

// openServer starts a private server, for which the lender is nil, or borrows the user's.
func (o *overheadRun) openServer(ctx context.Context) (*benchdb.Server, *benchdb.Lender, error) {
	if o.databaseURL == "" {
		o.say("Starting a private PostgreSQL in %s\n", o.dataDir)
		server, err := benchdb.StartPlain(ctx, o.dataDir)
		return server, nil, err
	}
	server, lender, err := benchdb.Borrow(ctx, o.databaseURL)
	if err != nil {
		return nil, nil, err
	}
	o.say("Connected to %s as %s\n", lender.Address, lender.Role)
	if len(lender.Leftovers) > 0 {
		o.say("Another run is under way, or was killed. If it has ended, remove its databases:\n")
		for _, name := range lender.Leftovers {
			o.say("  DROP DATABASE %q;\n", name)
		}
	}
	return server, &lender, nil
}

// measure takes the server's figures, and notes what limits them.
func (o *overheadRun) measure(ctx context.Context, server *benchdb.Server, lender *benchdb.Lender) (summary, error) {
	s, err := suite.New(ctx, server, o.scale, false, io.Discard)
	if err != nil {
		return summary{}, err
	}
	machine, _, _ := strings.Cut(s.Result.Machine["postgresql"], " ")
	found := summary{result: s.Result, title: "PostgreSQL " + machine}
	if lender == nil {
		found.title += fmt.Sprintf(" on this machine (%s cores)", s.Result.Machine["cores"])
	} else {
		found.title += " at " + lender.Address
		found.lacksAppRole = !lender.HasAppRole
	}
	o.say("Installing payonce in scratch databases\n")
	stage, err := installOverhead(ctx, s, !found.lacksAppRole)
	if err != nil {
		return found, err
	}
	err = stage.db.CheckDurable(ctx)
	if _, ok := errors.AsType[benchdb.NotDurableError](err); ok {
		found.noVerdict = err
	} else if err != nil {
		return found, err
	}
	return found, stage.measure(ctx, s, o.say)
}
