package cli

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/guard/guardsql"
	"github.com/payonce/payonce/internal/proxy"
	"github.com/payonce/payonce/internal/version"
	"github.com/payonce/payonce/migrations"
)

type proxySettings struct {
	settings

	upstream    string
	routes      string
	connections proxy.Connections
}

func newProxy() *cobra.Command {
	var s proxySettings
	cmd := &cobra.Command{
		Use:   "proxy",
		Short: "Put the guard in front of any HTTP service",
		Long: `Runs in front of an HTTP service, which you need not change. A request that may
change something needs an Idempotency-Key: the first with a key reaches the
service, each retry gets the stored response. docs/proxy.md has the routes file.

  payonce proxy --upstream http://127.0.0.1:9000 --routes routes.yaml`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			log := newLog()
			stopTracing, err := s.startTracing(cmd.Context(), log)
			if err != nil {
				return err
			}
			defer stopTracing()
			go proxy.LimitHeap(cmd.Context())
			return s.proxy(cmd.Context(), log, nil)
		},
	}
	s.proxyFlags(cmd.Flags())
	_ = cmd.MarkFlagRequired("upstream")
	return cmd
}

func (s *proxySettings) proxyFlags(flags *pflag.FlagSet) {
	s.databaseURLFlag(flags)
	s.listenerFlags(flags)
	s.tlsFlags(flags)
	flags.StringVar(&s.upstream, "upstream", "", "URL of the service; a path in it is put before every path")
	flags.StringVar(&s.routes, "routes", "", "routes file, with at least service and defaults.scope; required")
	limits := proxy.DefaultConnections()
	flags.DurationVar(&s.connections.Dial, "upstream-dial", limits.Dial, "timeout for connecting to the service")
	flags.DurationVar(&s.connections.Idle, "upstream-idle", limits.Idle,
		"how long an unused connection to the service is kept; shorter than the service keeps it")
}

// proxy serves until ctx ends, then finishes running requests. It calls ready once, just before it starts serving.
func (s *proxySettings) proxy(
	ctx context.Context, log *slog.Logger, ready func(databaseURL, address string) error,
) error {
	hangups, stopHangups := notifyHangups()
	defer stopHangups()
	if err := s.validate(); err != nil {
		return err
	}
	config, err := s.readRoutes()
	if err != nil {
		return err
	}
	upstream, err := url.Parse(s.upstream)
	if err != nil {
		return errors.New("--upstream must be http://HOST or https://HOST") // err would quote a password in the URL
	}
	databaseURL, stopDatabase, err := s.openDatabase(ctx, log)
	if err != nil {
		return err
	}
	defer stopDatabase()
	if err := s.checkGuard(ctx, databaseURL, log); err != nil {
		return err
	}
	pool, err := s.openPool(ctx, databaseURL)
	if err != nil {
		return err
	}
	defer pool.Close()
	handler, err := proxy.New(proxy.Options{
		Upstream: upstream, Config: config, Connections: s.connections, Pool: pool, Log: log,
		Tracing: s.config.Tracing, BatchSize: s.config.BatchSize, MaxRequests: s.config.MaxRequests(),
	})
	if err != nil {
		return err
	}
	defer handler.Close()
	stopProbes, err := s.serveProbes(ctx, handler.Probes(), log)
	if err != nil {
		return err
	}
	defer stopProbes()
	listener, err := s.openListener(ctx, log)
	if err != nil {
		return err
	}
	if ready != nil {
		if err := ready(databaseURL, listener.Addr().String()); err != nil {
			return errors.Join(err, listener.Close())
		}
	}
	background, stopBackground := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { guard.Purge(background, pool, s.config.PurgeEvery, log) })
	running.Go(func() { logHangups(background, hangups, log) })
	running.Go(func() { s.finishUpgrade(background, databaseURL, log) })
	defer running.Wait()
	defer stopBackground()
	log.InfoContext(ctx, "guarding", "upstream", upstream.Redacted(), "address", listener.Addr().String(),
		"version", version.Get().Version)
	// The server sets no timeout for a whole request or response, because an unguarded route may stream. The proxy
	// applies its own timeouts to guarded requests.
	protocols := new(http.Protocols)
	protocols.SetHTTP1(true)
	protocols.SetHTTP2(true)
	protocols.SetUnencryptedHTTP2(true) // gRPC, on routes that are not guarded
	server := &http.Server{
		Handler: s.config.Tracing.Handler(handler), ReadHeaderTimeout: 10 * time.Second, IdleTimeout: 2 * time.Minute, MaxHeaderBytes: 64 << 10,
		Protocols: protocols, HTTP2: proxy.NewHTTP2Config(),
	}
	return s.runServer(ctx, listener, server, shutdownHooks{drain: handler.Drain, halt: handler.Halt})
}

// checkGuard checks that the guard is installed, or migrates the database if it was asked to. The proxy uses nothing
// else, so its role needs only the guard's rights, even beside the payment API.
func (s *proxySettings) checkGuard(ctx context.Context, databaseURL string, log *slog.Logger) error {
	err := withConnection(ctx, databaseURL, func(conn *pgx.Conn) error {
		if s.autoMigrate {
			if migrated, _, err := migrations.Versions(ctx, conn); err != nil || migrated > 0 {
				return err
			}
			// The migrations would replace a guard that a newer package has installed, and the proxy needs no more.
			if version, err := migrations.ReadGuardVersion(ctx, conn); err != nil || version <= guardsql.Version {
				return err
			}
		}
		s.autoMigrate = false
		return guard.CheckInstalled(ctx, conn)
	})
	if err != nil || !s.autoMigrate {
		return err
	}
	return s.checkSchema(ctx, databaseURL, log)
}

func (s *proxySettings) validate() error {
	if s.connections.Dial < 0 {
		return fmt.Errorf("--upstream-dial is %s, but must not be negative", s.connections.Dial)
	}
	return s.config.Validate()
}

func (s *proxySettings) openPool(ctx context.Context, url string) (*pgxpool.Pool, error) {
	config, err := postgres.ParseServerConfig(url)
	if err != nil {
		return nil, err
	}
	config.AfterConnect = postgres.WarmUp(guard.WarmUp)
	s.config.Tracing.Pool(config)
	return postgres.OpenForServer(ctx, config, guard.Statements()...)
}

func (s *proxySettings) readRoutes() (proxy.Config, error) {
	if s.routes == "" {
		return proxy.Config{}, fmt.Errorf("--routes is required: %w", proxy.ErrScopeUnset)
	}
	text, err := os.ReadFile(s.routes)
	if err != nil {
		return proxy.Config{}, fmt.Errorf("--routes: %w", err)
	}
	config, err := proxy.ParseConfig(text)
	if err != nil {
		return proxy.Config{}, fmt.Errorf("%s: %w", s.routes, err)
	}
	return config, nil
}
