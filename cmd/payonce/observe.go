package main

import (
	"context"
	"log/slog"
	"os"
	"os/signal"
	"syscall"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/telemetry/tracing"
)

// newLog is the log of a server: JSON lines on standard error, each with the
// request that it is about. Should nobody read it any more, the server goes on:
// by default Go ends a program that writes to a closed pipe there.
func newLog() *slog.Logger {
	signal.Ignore(syscall.SIGPIPE)
	return slog.New(httpserver.LogHandler(slog.NewJSONHandler(os.Stderr, nil)))
}

// startTracing starts tracing when the environment wants it; the returned
// function sends the last spans.
func (s *settings) startTracing(ctx context.Context, log *slog.Logger) (stop func(), err error) {
	s.config.Tracing, err = tracing.FromEnvironment(ctx, log)
	return func() { s.config.Tracing.Stop(ctx, log) }, err
}
