package cli

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/telemetry/tracing"
)

// newLog returns a server's logger, which writes JSON lines to standard error. It also makes the process ignore
// SIGPIPE. Otherwise, Go would end the program if the process that reads the log exits.
func newLog() *slog.Logger {
	signal.Ignore(syscall.SIGPIPE)
	return slog.New(httpserver.LogHandler(slog.NewJSONHandler(os.Stderr, nil)))
}

// startTracing starts tracing if the environment configures it. The returned function flushes the remaining spans.
func (s *settings) startTracing(ctx context.Context, log *slog.Logger) (stop func(), err error) {
	s.config.Tracing, err = tracing.FromEnvironment(ctx, log)
	return func() { s.config.Tracing.Stop(ctx, log) }, err
}
