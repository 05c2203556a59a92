// Package proxy is a reverse proxy that guards any HTTP service. It claims a request's idempotency key, forwards
// the request and stores the response.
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
	"github.com/payonce/payonce/internal/timeouts"
)

// The upstream gets these headers in addition to the client's.
const (
	keyHeader = "Idempotency-Key"
	// recoveredHeader tells the upstream that an earlier request with this key may have done the work.
	recoveredHeader = "Idempotency-Recovered"
	// downstreamHeader carries an idempotency key that the upstream can use when it calls other services.
	downstreamHeader = "Idempotency-Downstream-Key"
)

const (
	// claimWithin bounds how long a client waits for a claim.
	claimWithin = 5 * time.Second
	// busyWait bounds how long a new claim or a readiness probe waits for a free database connection.
	busyWait = time.Second
	// closeWithin bounds how long Close waits for the database calls in the background.
	closeWithin = 10 * time.Second
	// resolveAfter is the Retry-After for a key that an operator must resolve.
	resolveAfter = time.Minute
)

// Options configure a Proxy.
type Options struct {
	// Upstream is the service's scheme and host, with an optional path prefix.
	Upstream    *url.URL
	Config      Config
	Connections Connections
	Pool        *pgxpool.Pool
	Log         *slog.Logger
	// BatchSize is the most database calls that are sent in one batch; see postgres.NewBatcher.
	BatchSize int
	// MaxRequests bounds the guarded requests that run at once; 0: no bound.
	MaxRequests int
	// Tracing is nil if tracing is off.
	Tracing *tracing.Tracing
}

// Proxy is the handler in front of the upstream.
type Proxy struct {
	upstream *url.URL
	config   Config
	// claims and ends are queues of database calls. claims takes new claims, which give up after busyWait if every
	// connection is in use. ends takes the calls that record a request's result, which may wait longer.
	claims, ends postgres.Queue
	lookups      *postgres.Bounded
	metrics      *metrics.Metrics
	log          *slog.Logger
	transport    http.RoundTripper
	grpc         http.RoundTripper
	routes       *mux.Router
	handler      http.Handler
	reverseLog   *log.Logger
	buffers      buffers
	memory       memory
	admission    httpserver.Admission
	draining     atomic.Bool
	// waiters has one element for each duplicate request that is waiting for the first request to finish.
	waiters chan struct{}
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
		upstream: upstream, config: options.Config, log: options.Log, memory: newMemory(options.Config),
		transport: options.Tracing.Transport(newTransport(options.Connections)),
		grpc:      options.Tracing.Transport(newGRPCTransport(options.Connections)),
		metrics:   metrics.New(options.Pool, options.Log, guard.KeyMetrics),
		lookups:   postgres.NewBounded(options.Pool, busyWait),
		claims:    batcher.Queue(postgres.Starting, busyWait),
		ends:      batcher.Queue(postgres.Finishing, claimWithin), halted: halted, halt: halt,
		admission:  httpserver.Admission{Limit: options.MaxRequests, Backlog: batcher.Backlog},
		waiters:    make(chan struct{}, countWaiters(options.MaxRequests)),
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
		matched := p.routes.MatcherFunc(matches).Handler(p.newRuleHandler(route.Path, &route.Rule))
		if len(route.Methods) > 0 {
			matched.Methods(route.Methods...)
		}
	}
	p.routes.NotFoundHandler = p.newRuleHandler("default", &p.config.Defaults)
	p.routes.MethodNotAllowedHandler = p.routes.NotFoundHandler
	p.handler = httpserver.Observed(p.log, p.metrics, http.HandlerFunc(p.route))
	return p, nil
}

// ServeHTTP implements http.Handler.
func (p *Proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) { p.handler.ServeHTTP(w, r) }

// Drain makes /readyz fail, so that load balancers send no new requests. Requests that still arrive are served.
func (p *Proxy) Drain() { p.draining.Store(true) }

// Halt cancels all running requests. Guarded ones are left in doubt, and streams break off.
func (p *Proxy) Halt() { p.halt() }

// Close waits briefly for the database calls in the background. The pool can be closed afterwards.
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

// Probes serves /healthz, /readyz and /metrics. It needs its own address, because every path of the proxy's
// address belongs to the upstream.
func (p *Proxy) Probes() http.Handler {
	probes := http.NewServeMux()
	probes.HandleFunc("GET /healthz", func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusNoContent) })
	probes.HandleFunc("GET /readyz", func(w http.ResponseWriter, r *http.Request) {
		bounded, cancel := context.WithTimeout(r.Context(), timeouts.Scale(claimWithin))
		defer cancel()
		if p.draining.Load() {
			httpserver.RetryAfter(w, time.Second)
			httpserver.WriteProblem(w, httpserver.Stopping.Problem())
			return
		}
		if err := guard.Ready(bounded, p.lookups); err != nil {
			httpserver.FailDatabase(w, r, p.log, err)
			return
		}
		w.WriteHeader(http.StatusNoContent)
	})
	probes.Handle("GET /metrics", p.metrics.Handler())
	return probes
}
