package cli

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/console"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/server"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

func newConsole() *cobra.Command {
	s := settings{config: server.DefaultConfig()}
	cmd := &cobra.Command{
		Use:   "console",
		Short: "Serve pages and metrics for the guard's keys, and purge them",
		Long: `Serves the console's pages for keys at /console, and purges expired keys. With
--probe-listen, it serves /metrics there. It is for users of a package, the SQL
functions or the proxy, and needs only the guard. Connect as the guard's owner.

On a loopback address, it prints a password for this run if you set none.
docs/charged-but-no-order.md has the procedure for keys in doubt.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.serveKeys(cmd.Context(), newLog(), func(address, login string) error {
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "The console: %s%s\n%s", address, console.Root, login)
				return err
			})
		},
	}
	flags := cmd.Flags()
	s.databaseFlags(flags)
	s.tlsFlags(flags)
	s.accessFlags(flags)
	flags.StringVar(&s.listen, "listen", "127.0.0.1:8090", "address to serve on")
	s.probeFlag(flags)
	flags.DurationVar(&s.config.PurgeEvery, "purge-every", s.config.PurgeEvery,
		"how often expired keys are purged where pg_cron does not; 0: never")
	return cmd
}

// serveKeys runs payonce console until ctx ends. It calls ready once, just before it starts serving.
func (s *settings) serveKeys(ctx context.Context, log *slog.Logger, ready func(address, login string) error) error {
	hangups, stopHangups := notifyHangups()
	defer stopHangups()
	access, login, err := s.requireAccess()
	if err = errors.Join(err, s.config.Validate()); err != nil {
		return err
	}
	databaseURL, err := s.findDatabase(ctx)
	if err != nil {
		return err
	}
	pages, err := s.openConsolePool(ctx, databaseURL)
	if err != nil {
		return err
	}
	defer pages.Close()
	upkeep, err := s.openConsolePool(ctx, databaseURL) // so that slow searches cannot silence the alerts
	if err != nil {
		return err
	}
	defer upkeep.Close()
	handler, probes, err := routeKeys(ctx, console.Options{Access: access, Pool: pages, Log: log}, upkeep)
	if err != nil {
		return err
	}
	stopProbes, err := s.serveProbes(ctx, probes, log)
	if err != nil {
		return err
	}
	defer stopProbes()
	listener, err := s.openListener(ctx, log)
	if err != nil {
		return err
	}
	scheme := "http://"
	if s.tlsCert != "" {
		scheme = "https://"
	}
	if err := ready(scheme+listener.Addr().String(), login); err != nil {
		return errors.Join(err, listener.Close())
	}
	background, stopBackground := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() { guard.Purge(background, upkeep, s.config.PurgeEvery, log) })
	running.Go(func() { logHangups(background, hangups, log) })
	defer running.Wait()
	defer stopBackground()
	return s.run(ctx, listener, handler, shutdownHooks{drain: func() {}, halt: func() {}})
}

// requireAccess returns the console's authentication settings. If there are none, it makes a password, and a line
// that shows it. A deployment's output goes into logs, so it does that only for a loopback address.
func (s *settings) requireAccess() (access console.Access, login string, err error) {
	if access, err = s.console.access(); err != nil || access.Enabled() {
		return access, "", err
	}
	if host, _, _ := net.SplitHostPort(s.listen); host != "localhost" && !net.ParseIP(host).IsLoopback() {
		return access, "", fmt.Errorf("to listen on %s, set %s or --console-user-header", s.listen, consolePassword)
	}
	access.Password = rand.Text()
	return access, "Log in with your name and the password " + access.Password + "\n", nil
}

// routeKeys returns the handlers of --listen and of --probe-listen. Both have the health checks.
func routeKeys(
	ctx context.Context, options console.Options, upkeep *pgxpool.Pool,
) (routes, probes *http.ServeMux, err error) {
	options.KeysOnly, options.Respond = true, api.Stored
	options.Metrics = metrics.New(upkeep, options.Log, guard.KeyMetrics, guard.DoubtMetrics)
	pages, err := console.New(ctx, options)
	if err != nil {
		return nil, nil, err
	}
	routes, probes = http.NewServeMux(), http.NewServeMux()
	routes.Handle("/", pages)
	routes.Handle("GET /{$}", http.RedirectHandler(console.Root, http.StatusSeeOther))
	routes.Handle("GET /healthz", probes)
	routes.Handle("GET /readyz", probes)
	probes.Handle("GET /metrics", options.Metrics.Handler())
	probes.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	probes.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		bounded, cancel := context.WithTimeout(r.Context(), 5*time.Second)
		defer cancel()
		if err := guard.Ready(bounded, upkeep); err != nil {
			httpserver.FailDatabase(w, r, options.Log, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
	return routes, probes, nil
}
