package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/version"
)

func newServe() *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "serve",
		Short: "Serve the payment API",
		Long: `Serves the payment API and receives provider webhooks.

Environment variables enable each provider; docs/psp lists them.
Run payonce migrate first.

The database stores --number-prefix, --second-payment, --checkout-time, --key-ttl
and --event-ttl. A server without one of these flags uses the stored value.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log := newLog()
			stopTracing, err := s.startTracing(cmd.Context(), log)
			if err != nil {
				return err
			}
			defer stopTracing()
			load, err := s.newLoader(merchants.Source{Env: os.Getenv})
			if err != nil {
				return err
			}
			return s.serve(cmd.Context(), load, log, nil)
		},
	}
	s.serverFlags(cmd.Flags())
	s.tlsFlags(cmd.Flags())
	return cmd
}

// serve runs the API until ctx ends, then finishes running requests. It calls ready once, just before it starts serving.
func (s *settings) serve(
	ctx context.Context, load merchantLoader, log *slog.Logger, ready func(databaseURL, address string) error,
) error {
	hangups, stopHangups := notifyHangups()
	defer stopHangups()
	if err := s.config.Validate(); err != nil {
		return err
	}
	if _, err := load(nil); err != nil { // so that a wrong setting is reported without a database
		return err
	}
	url, stopDatabase, err := s.openDatabase(ctx, log)
	if err != nil {
		return err
	}
	defer stopDatabase()
	if s.config.Simulated {
		if err := s.prepareDevDatabase(ctx, url, log); err != nil {
			return err
		}
	}
	if err := s.checkSchema(ctx, url, log); err != nil {
		return err
	}
	pool, err := server.OpenPool(ctx, url, s.config)
	if err != nil {
		return err
	}
	defer pool.Close()
	if err := s.inheritPolicy(ctx, pool); err != nil {
		return err
	}
	loadAll := func() (merchants.Set, error) { return load(&s.config.NumberPrefix) }
	set, err := loadAll()
	if err != nil {
		return err
	}
	served, err := server.New(ctx, pool, set, s.config, log)
	if err != nil {
		return err
	}
	handler, closeConsole, err := s.withConsole(ctx, s.config.Tracing.Handler(served.API, "/healthz", "/readyz"), url, served)
	if err != nil {
		return err
	}
	defer closeConsole()
	stopProbes, err := s.serveProbes(ctx, served.API.Probes(), log)
	if err != nil {
		return err
	}
	defer stopProbes()
	listener, err := s.openListener(ctx, log)
	if err != nil {
		return fmt.Errorf("serve the API: %w", err)
	}
	if ready != nil {
		if err := ready(url, listener.Addr().String()); err != nil {
			return errors.Join(err, listener.Close())
		}
	}
	background, stopBackground := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { served.Run(background, s.outboxURL != "" || s.merchantsFile != "") })
	running.Go(func() { s.finishUpgrade(background, url, log) })
	reloads := hangups
	if s.merchantsFile == "" {
		reloads = nil
		running.Go(func() { logHangups(background, hangups, log) })
	}
	reloading := reloader{
		signals: reloads, load: loadAll, log: log, apply: served.Reload,
		jobs: []func(context.Context, merchants.Set){
			func(ctx context.Context, _ merchants.Set) { reconciliation.Run(ctx, served.Books(), log) },
			func(ctx context.Context, set merchants.Set) { watchAccounts(ctx, pool, set, log) },
		},
	}
	running.Go(func() { reloading.run(background, set) })
	defer running.Wait()
	defer stopBackground()
	// The reconciler may be waiting for a provider at shutdown. Its calls get as long to finish as requests do, and are
	// then cancelled.
	defer context.AfterFunc(ctx, func() { time.AfterFunc(s.config.HaltAfter(), served.Service.Halt) })()
	log.InfoContext(ctx, "serving the API", "address", listener.Addr().String(), "providers", served.Service.Providers(),
		"merchants", len(set)-1, "version", version.Get().Version)
	return s.run(ctx, listener, handler, shutdownHooks{drain: served.API.Drain, halt: served.Service.Halt})
}

// shutdownHooks run before and after a server waits for running requests.
type shutdownHooks struct {
	// drain fails the readiness probe. halt cancels the remaining requests, which are left in doubt.
	drain, halt func()
}

// run serves handler until ctx ends, then shuts down gracefully.
func (s *settings) run(ctx context.Context, listener net.Listener, handler http.Handler, stop shutdownHooks) error {
	return s.runServer(ctx, listener, s.newServer(handler), stop)
}

// newServer limits a request's duration and header size. The handlers limit its body.
func (s *settings) newServer(handler http.Handler) *http.Server {
	return &http.Server{
		Handler:           handler,
		ReadHeaderTimeout: 10 * time.Second,
		ReadTimeout:       30 * time.Second,
		// This exceeds the longest charge: the provider's deadline, plus starting and finishing it in a slow database.
		WriteTimeout:   s.config.Clamp().Lease + time.Minute,
		IdleTimeout:    2 * time.Minute,
		MaxHeaderBytes: 32 << 10,
	}
}

// runServer is like run, but takes an http.Server whose limits the caller has set.
func (s *settings) runServer(ctx context.Context, listener net.Listener, web *http.Server, stop shutdownHooks) error {
	httpserver.EvictIdle(ctx, web, s.config.MaxConnections)
	return httpserver.Serve(ctx, listener, web, httpserver.Shutdown{
		Drain: stop.drain, DrainDelay: s.config.DrainDelay, Timeout: s.config.StopWithin, Halt: stop.halt,
	})
}
