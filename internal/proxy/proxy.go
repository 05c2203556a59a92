// Package proxy is the guard in front of any HTTP service: a reverse proxy
// that claims a request's idempotency key before it passes the request on, and
// stores what the service answered.
package proxy

import (
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"sync/atomic"
	"time"

	"github.com/gorilla/mux"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/telemetry/metrics"
	"github.com/payonce/payonce/internal/telemetry/tracing"
)

// The headers that the upstream gets besides the client's.
const (
	keyHeader = "Idempotency-Key"
	// recoveredHeader: an earlier request with this key may have done the work.
	recoveredHeader = "Idempotency-Recovered"
	// downstreamHeader is a key for the calls that the upstream makes in turn.
	downstreamHeader = "Idempotency-Downstream-Key"
)

const (
	// claimWithin bounds a claim, which holds up a client.
	claimWithin = 5 * time.Second
	// busyWait bounds the wait for a free connection before anything has begun.
	busyWait = time.Second
	// bodyWithin bounds how long a client may take to send a guarded body.
	bodyWithin = 30 * time.Second
	// closeWithin bounds what Close waits for.
	closeWithin = 10 * time.Second
	// resolveAfter is when a client should ask again for what an operator has to
	// find out first.
	resolveAfter = time.Minute
)

// Options are what a proxy is made of.
type Options struct {
	// Upstream is the service: scheme, host and perhaps a path that is put in
	// front of each request's.
	Upstream    *url.URL
	Config      Config
	Connections Connections
	Pool        *pgxpool.Pool
	Log         *slog.Logger
	// BatchSize is the size for postgres.NewBatcher.
	BatchSize int
	// MaxRequests bounds the guarded requests that run at once; 0: no bound.
	MaxRequests int
	// Tracing is nil when there is none.
	Tracing *tracing.Tracing
}

// Proxy is the handler in front of the upstream.
type Proxy struct {
	upstream *url.URL
	config   Config
	// claims fail early when every connection is in use; what has begun may wait
	// for one.
	claims, ends postgres.Queue
	probes       *postgres.Bounded
	metrics      *metrics.Metrics
	log          *slog.Logger
	transport    http.RoundTripper
	grpc         http.RoundTripper
	routes       *mux.Router
	handler      http.Handler
	reverseLog   *log.Logger
	buffers      buffers
	admission    httpserver.Admission
	draining     atomic.Bool
	// retries are the database calls that are being repeated in the background.
	retries sync.WaitGroup
	halted  context.Context
	halt    context.CancelFunc
}

// New makes a proxy.
func New(options Options) (*Proxy, error) {
	upstream := options.Upstream
	if (upstream.Scheme != "http" && upstream.Scheme != "https") || upstream.Host == "" {
		return nil, fmt.Errorf("upstream %q: it must be http://HOST or https://HOST", upstream.Redacted())
	}
	if upstream.User != nil || upstream.RawQuery != "" || upstream.Fragment != "" {
		return nil, errors.New("upstream: it must not have a user, query or fragment")
	}
	halted, halt := context.WithCancel(context.Background())
	batcher := postgres.NewBatcher(options.Pool, options.BatchSize)
	p := &Proxy{
		upstream: upstream, config: options.Config, log: options.Log,
		transport: options.Tracing.Transport(newTransport(options.Connections)),
		grpc:      options.Tracing.Transport(newGRPCTransport(options.Connections)),
		metrics:   metrics.New(options.Pool, options.Log, guard.KeyMetrics),
		probes:    postgres.NewBounded(options.Pool, busyWait),
		claims:    batcher.Queue(postgres.Starting, busyWait),
		ends:      batcher.Queue(postgres.Finishing, claimWithin), halted: halted, halt: halt,
		admission:  httpserver.Admission{Limit: options.MaxRequests, Backlog: batcher.Backlog},
		reverseLog: slog.NewLogLogger(options.Log.Handler(), slog.LevelWarn),
	}
	p.metrics.WatchBatcher(batcher)
	p.routes = mux.NewRouter().SkipClean(true)
	for i := range p.config.Routes {
		route := &p.config.Routes[i]
		matches, err := matcher(route)
		if err != nil {
			return nil, fmt.Errorf("route %s: %w", route.Path, err)
		}
		matched := p.routes.MatcherFunc(matches).Handler(p.under(route.Path, &route.Rule))
		if len(route.Methods) > 0 {
			matched.Methods(route.Methods...)
		}
	}
	p.routes.NotFoundHandler = p.under("default", &p.config.Defaults)
	p.routes.MethodNotAllowedHandler = p.routes.NotFoundHandler
	p.handler = httpserver.Observed(p.log, p.metrics, http.HandlerFunc(p.route))
	return p, nil
}

// ServeHTTP answers one request.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) { p.handler.ServeHTTP(w, r) }

// Drain makes /readyz of Probes say no, so that no new requests are sent here;
// those that come all the same are answered.
func (p *Proxy) Drain() { p.draining.Store(true) }

// Halt ends what still runs, so that the proxy can stop without waiting for it:
// the work of a guarded request is left in doubt, a stream breaks off.
func (p *Proxy) Halt() { p.halt() }

// Close waits for a moment until nothing is left to be told to the database. The
// pool can be closed then.
func (p *Proxy) Close() {
	done := make(chan struct{})
	go func() {
		defer close(done)
		p.retries.Wait()
	}()
	select {
	case <-done:
	case <-time.After(closeWithin):
	}
}

// Probes answers /healthz, /readyz and /metrics, on an address of its own: every path of
// the proxy's own address belongs to the upstream.
func (p *Proxy) Probes() http.Handler {
	probes := http.NewServeMux()
	probes.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	probes.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		bounded, cancel := context.WithTimeout(r.Context(), claimWithin)
		defer cancel()
		if p.draining.Load() {
			httpserver.RetryAfter(w, time.Second)
			httpserver.WriteProblem(w, httpserver.Stopping.Problem())
			return
		}
		if err := guard.Ready(bounded, p.probes); err != nil {
			httpserver.FailDatabase(w, r, p.log, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
	probes.Handle("GET /metrics", p.metrics.Handler())
	return probes
}
