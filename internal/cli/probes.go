package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/spf13/pflag"
)

func (s *settings) probeFlag(flags *pflag.FlagSet) {
	flags.StringVar(&s.probeListen, "probe-listen", "", "address of /healthz, /readyz and /metrics; empty: none")
}

// serveProbes serves /healthz, /readyz and /metrics on --probe-listen, until the returned function is called.
func (s *settings) serveProbes(ctx context.Context, handler http.Handler, log *slog.Logger) (func(), error) {
	if s.probeListen == "" {
		return func() {}, nil
	}
	listener, err := (&net.ListenConfig{}).Listen(ctx, "tcp", s.probeListen)
	if err != nil {
		return nil, fmt.Errorf("listen for probes: %w (choose another address with --probe-listen)", err)
	}
	server := &http.Server{Handler: handler, ReadTimeout: 10 * time.Second, WriteTimeout: 10 * time.Second}
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			log.ErrorContext(ctx, "the probe server stopped", "error", err)
		}
	}()
	return func() { _ = server.Close() }, nil
}
