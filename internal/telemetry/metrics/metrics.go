// Package metrics exports payonce's counters and database backlogs to Prometheus. docs/reference/metrics.md lists
// each metric and how to respond to it.
//
// Clients cannot create label values: routes, outcomes, providers and statuses each come from a fixed list.
package metrics

import (
	"log/slog"
	"net/http"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/payonce/payonce/internal/version"
)

// seconds are the duration buckets, from the guard's overhead up to a provider's timeout.
var seconds = []float64{.001, .0025, .005, .01, .025, .05, .1, .25, .5, 1, 2.5, 5, 10, 30, 60}

// Work is the kind of request that an idempotency key is claimed for.
type Work string

// The kinds of work.
const (
	Order   Work = "order"
	Charge  Work = "charge"
	Refund  Work = "refund"
	Proxied Work = "proxied"
)

// By identifies who took over an attempt or queried its status.
type By string

// The values of By.
const (
	Request    By = "request"
	Reconciler By = "reconciler"
)

// Metrics is what one server counts.
type Metrics struct {
	registry *prometheus.Registry

	requests        *prometheus.CounterVec
	requestSeconds  *prometheus.HistogramVec
	claims          *prometheus.CounterVec
	takeovers       *prometheus.CounterVec
	attempts        *prometheus.CounterVec
	providerCalls   *prometheus.CounterVec
	accountRefusals *prometheus.CounterVec
	providerSeconds *prometheus.HistogramVec
	notifications   *prometheus.CounterVec
	findings        *prometheus.CounterVec
	unguardedKeys   *prometheus.CounterVec
	prevented       prometheus.Counter
}

// New creates a server's metrics. They include the pool's statistics, and the gauges of each Reading, which are
// queried from the database at every scrape.
func New(pool *pgxpool.Pool, log *slog.Logger, readings ...Reading) *Metrics {
	counter := func(name, help string, labels ...string) *prometheus.CounterVec {
		return prometheus.NewCounterVec(prometheus.CounterOpts{Name: "payonce_" + name, Help: help}, labels)
	}
	histogram := func(name, help string, labels ...string) *prometheus.HistogramVec {
		return prometheus.NewHistogramVec(
			prometheus.HistogramOpts{Name: "payonce_" + name, Help: help, Buckets: seconds}, labels)
	}
	m := &Metrics{
		registry: prometheus.NewRegistry(),
		requests: counter("http_requests_total",
			"HTTP requests served, by route template, method and status.", "route", "method", "status"),
		requestSeconds: histogram("http_request_duration_seconds",
			"Time from a request's headers to the end of its response, by route template.", "route"),
		claims: counter("claims_total",
			"Claims of idempotency keys, by work and what SQL decided.", "work", "outcome"),
		takeovers: counter("lease_takeovers_total",
			"Claims of work whose former holder had left it in doubt, by work and who took it over.", "work", "by"),
		attempts: counter("attempts_total",
			"Claimed work that ended, by work and how it ended.", "work", "end"),
		providerCalls: counter("provider_calls_total",
			"Calls of a payment provider, by provider, operation and the class of its response.",
			"provider", "operation", "class"),
		accountRefusals: counter("account_refusals_total",
			"Charges that a provider refused because of the merchant's account or settings, by provider.", "provider"),
		providerSeconds: histogram("provider_call_duration_seconds",
			"Time that a call of a payment provider took, by provider and operation.", "provider", "operation"),
		notifications: counter("webhooks_total",
			"Webhooks of payment providers, by provider and result.", "provider", "result"),
		findings: counter("reconciler_findings_total",
			"Status queries of the reconciler, by work and outcome.", "work", "finding"),
		unguardedKeys: counter("unguarded_keys_total",
			"Requests with an idempotency key that the proxy forwarded unguarded.", "route", "reason"),
		prevented: prometheus.NewCounter(prometheus.CounterOpts{
			Name: "payonce_double_charges_prevented_total",
			Help: "Requests that would have charged again had they been sent on to the provider.",
		}),
	}
	m.registry.MustRegister(
		m.requests, m.requestSeconds, m.claims, m.takeovers, m.attempts, m.providerCalls, m.providerSeconds,
		m.notifications, m.findings, m.unguardedKeys, m.prevented,
		newPoolCollector(pool), newReader(pool, log, append([]Reading{snapshotReading}, readings...)),
		collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}),
		collectors.NewBuildInfoCollector(), buildInfo(), m.accountRefusals,
	)
	return m
}

func buildInfo() prometheus.Collector {
	this := version.Get()
	return prometheus.NewGaugeFunc(prometheus.GaugeOpts{
		Name: "payonce_build_info", Help: "1, with the version of payonce, its commit and its Go as labels.",
		ConstLabels: prometheus.Labels{"version": this.Version, "revision": this.Revision, "go_version": this.Go},
	}, func() float64 { return 1 })
}

// Handler is /metrics.
func (m *Metrics) Handler() http.Handler {
	return promhttp.HandlerFor(m.registry, promhttp.HandlerOpts{Registry: m.registry, EnableOpenMetrics: true})
}

// Gatherer returns the metrics that Handler serves.
func (m *Metrics) Gatherer() prometheus.Gatherer { return m.registry }

// methods are the HTTP methods that may appear as a label value.
var methods = map[string]bool{
	http.MethodGet: true, http.MethodHead: true, http.MethodPost: true, http.MethodPut: true, http.MethodPatch: true,
	http.MethodDelete: true, http.MethodOptions: true,
}

// Method maps unknown HTTP methods to "other", so that clients cannot create label values.
func Method(method string) string {
	if methods[method] {
		return method
	}
	return "other"
}

// Request counts a completed request. route is the route's template, or empty if none matched.
func (m *Metrics) Request(route, method string, status int, took time.Duration) {
	if route == "" {
		route = "none"
	}
	answered := "none" // the connection was cut without a response
	if status != 0 {
		answered = strconv.Itoa(status)
	}
	m.requests.WithLabelValues(route, Method(method), answered).Inc()
	m.requestSeconds.WithLabelValues(route).Observe(took.Seconds())
}

// Claim counts a request to claim an idempotency key. Its outcome, such as a replay, becomes a label.
func (m *Metrics) Claim(work Work, outcome string) {
	m.claims.WithLabelValues(string(work), outcome).Inc()
}

// TakeOver counts a takeover of a key whose work was left in doubt.
func (m *Metrics) TakeOver(work Work, by By) {
	m.takeovers.WithLabelValues(string(work), string(by)).Inc()
}

// Ended counts a finished attempt, such as a charge. Its result, such as "succeeded", becomes a label.
func (m *Metrics) Ended(work Work, end string) { m.attempts.WithLabelValues(string(work), end).Inc() }

// Found counts a status query of the reconciler, by what the query found.
func (m *Metrics) Found(work Work, finding string) {
	m.findings.WithLabelValues(string(work), finding).Inc()
}

// UnguardedKey counts a request with an idempotency key that the proxy forwarded unguarded.
func (m *Metrics) UnguardedKey(route, reason string) {
	m.unguardedKeys.WithLabelValues(route, reason).Inc()
}

// Prevented counts a request that would have charged again without the guard.
func (m *Metrics) Prevented() { m.prevented.Inc() }

// ProviderCall counts a call of a provider.
func (m *Metrics) ProviderCall(provider, operation, class string, took time.Duration) {
	m.providerCalls.WithLabelValues(provider, operation, class).Inc()
	m.providerSeconds.WithLabelValues(provider, operation).Observe(took.Seconds())
}

// AccountRefusals returns the counter of the charges that a provider refused because of the merchant's account.
func (m *Metrics) AccountRefusals(provider string) prometheus.Counter {
	return m.accountRefusals.WithLabelValues(provider)
}

// Notification counts a provider webhook.
func (m *Metrics) Notification(provider, result string) {
	m.notifications.WithLabelValues(provider, result).Inc()
}
