package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/bench/internal/benchdb"
	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/apikeys"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// databaseVariable passes the URL of a database to the handlers' process.
const databaseVariable = "PAYONCE_BENCH_DATABASE"

// modeVariable is empty for the suite, whose handlers have the pools of a real server. With either mode, they open only
// the connections that one client needs. modeGuard also leaves out the payment API.
const (
	modeVariable = "PAYONCE_BENCH_MODE"
	modeSmall    = "small"
	modeGuard    = "guard"
)

// instant is a provider that accepts every payment without delay.
type instant struct{ psp.Provider }

func (instant) Name() string                          { return "instant" }
func (instant) Validate(psp.ChargeRequest) error      { return nil }
func (instant) Numbers(string) psp.Numbers            { return psp.Numbers{Min: 1, Max: 64, Also: "-_"} }
func (instant) Policy() psp.Policy                    { return psp.Policy{} }
func (instant) DebitsDirectly(psp.ChargeRequest) bool { return true }
func (instant) Charge(_ context.Context, request psp.ChargeRequest) psp.ChargeResult {
	return psp.ChargeResult{
		Response: psp.Response{Verdict: psp.Succeeded, TradeNo: "trade-" + request.Number},
		Paid:     request.Money, Mark: request.Mark,
	}
}

// handlers runs the API and the SQL routes in a separate process, so that their CPU time can be
// measured without that of the clients.
type handlers struct {
	process *exec.Cmd
	// alive is the process's standard input. The process runs until this pipe is closed, which also happens if the
	// benchmark exits.
	alive io.WriteCloser
	*harness
}

// buildReleasedHandlers builds the benchmark of comparedRelease, whose handlers run the release's own Go code.
func buildReleasedHandlers(ctx context.Context) (string, error) {
	folder, err := comparedRelease.Build(ctx)
	if err != nil {
		return "", err
	}
	return buildProgram(ctx, "released-bench", filepath.Join(folder, "sources"), "./bench")
}

func startHandlers(ctx context.Context, program, databaseURL string, environment ...string) (*handlers, error) {
	process := exec.CommandContext(ctx, program, "handlers")
	process.Env, process.Stderr = slices.Concat(os.Environ(), environment), os.Stderr
	process.Env = append(process.Env, databaseVariable+"="+databaseURL)
	alive, err := process.StdinPipe()
	if err != nil {
		return nil, fmt.Errorf("start the handlers: %w", err)
	}
	output, err := process.StdoutPipe()
	if err != nil {
		return nil, fmt.Errorf("start the handlers: %w", err)
	}
	if err := process.Start(); err != nil {
		return nil, fmt.Errorf("start the handlers: %w", err)
	}
	h := &handlers{process: process, alive: alive}
	line, err := bufio.NewReader(output).ReadString('\n')
	if err != nil {
		h.stop()
		return nil, fmt.Errorf("read the handlers' address: %w", err)
	}
	h.harness = newHarness(strings.TrimSpace(line))
	return h, nil
}

// stop ends the process. It ignores the exit status, because the process prints its own errors.
func (h *handlers) stop() {
	_ = h.alive.Close()
	_ = h.process.Wait()
}

// newHandlers returns the hidden subcommand that startHandlers runs in the child process.
func newHandlers() *cobra.Command {
	return &cobra.Command{
		Use: "handlers", Short: "Serve what the latency experiment measures", Hidden: true, Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return serveHandlers(cmd.Context(), os.Getenv(databaseVariable), cmd.InOrStdin(), cmd.OutOrStdout())
		},
	}
}

// serveHandlers prints its address, and serves until the input stream is closed.
func serveHandlers(ctx context.Context, databaseURL string, alive io.Reader, out io.Writer) error {
	mode := os.Getenv(modeVariable)
	options := benchdb.PoolOptions{Size: postgres.DefaultPoolSize(), GuardOnly: mode == modeGuard}
	if mode != "" {
		options.Size = 2
	}
	plain, err := benchdb.OpenPool(ctx, databaseURL, options)
	if err != nil {
		return err
	}
	defer plain.Close()
	routes, halt := http.NewServeMux(), func() {}
	addSQLRoutes(routes, plain)
	pairPool, err := pgxpool.New(ctx, databaseURL) // It connects at its first use.
	if err != nil {
		return fmt.Errorf("read the database's URL: %w", err)
	}
	defer pairPool.Close()
	routes.Handle("POST "+pairPath, servePair(pairPool))
	if !options.GuardOnly {
		guarded, err := benchdb.OpenPool(ctx, databaseURL, options)
		if err != nil {
			return err
		}
		defer guarded.Close()
		// Write the log to the null device instead of turning it off, because logging is part of a real server's cost.
		nowhere, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0)
		if err != nil {
			return fmt.Errorf("open a log: %w", err)
		}
		defer func() { _ = nowhere.Close() }()
		log := slog.New(httpserver.LogHandler(slog.NewJSONHandler(nowhere, nil)))
		service, err := payments.New(guarded, []psp.Provider{instant{}}, payments.DefaultConfig(), log)
		if err != nil {
			return err
		}
		routes.Handle("/", api.New(service, apikeys.NewAuthenticator(guarded), log))
		halt = service.Halt
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", "127.0.0.1:0")
	if err != nil {
		return fmt.Errorf("listen: %w", err)
	}
	if _, err := fmt.Fprintln(out, listener.Addr()); err != nil {
		return fmt.Errorf("print the address: %w", err)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		_, _ = io.Copy(io.Discard, alive)
		stop()
	}()
	// Serve in the same way as payonce serve, including its garbage collection settings.
	server := &http.Server{Handler: routes, ReadHeaderTimeout: 10 * time.Second}
	return httpserver.Serve(ctx, listener, server, httpserver.Shutdown{Drain: func() {}, Timeout: 10 * time.Second, Halt: halt})
}
