// Package tracing sends OpenTelemetry traces of requests, SQL calls and provider calls to the collector at
// OTEL_EXPORTER_OTLP_ENDPOINT. docs/reference/metrics.md lists the spans.
//
// If no endpoint is set, *Tracing is nil. Its methods then leave handlers, transports and pools unwrapped, so disabled
// tracing costs nothing.
package tracing

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/exaring/otelpgx"
	"github.com/jackc/pgx/v5/pgxpool"
	"go.opentelemetry.io/contrib/instrumentation/net/http/otelhttp"
	"go.opentelemetry.io/otel"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/codes"
	"go.opentelemetry.io/otel/exporters/otlp/otlptrace/otlptracehttp"
	metricnoop "go.opentelemetry.io/otel/metric/noop"
	"go.opentelemetry.io/otel/propagation"
	"go.opentelemetry.io/otel/sdk/resource"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/trace"
	"go.opentelemetry.io/otel/trace/noop"

	"github.com/payonce/payonce/internal/httpclient"
	"github.com/payonce/payonce/internal/version"
)

// scope is the instrumentation scope of payonce's own spans.
const scope = "github.com/payonce/payonce"

// flushTime limits how long a program that is stopping waits for its last spans to be sent.
const flushTime = 5 * time.Second

// Tracing makes spans and sends them.
type Tracing struct {
	provider *sdktrace.TracerProvider
	http     []otelhttp.Option
}

// FromEnvironment starts tracing if the standard variables enable it, and otherwise returns nil
// (opentelemetry.io/docs/specs/otel/configuration/sdk-environment-variables).
func FromEnvironment(ctx context.Context, log *slog.Logger) (*Tracing, error) {
	const endpoint = "OTEL_EXPORTER_OTLP_ENDPOINT"
	address := os.Getenv(endpoint)
	if address == "" || strings.EqualFold(os.Getenv("OTEL_SDK_DISABLED"), "true") ||
		os.Getenv("OTEL_TRACES_EXPORTER") == "none" {
		return nil, nil
	}
	if to, err := url.Parse(address); err != nil || (to.Scheme != "http" && to.Scheme != "https") || to.Host == "" {
		return nil, fmt.Errorf("%s: it must be the URL of an OTLP collector, such as http://127.0.0.1:4318", endpoint)
	}
	for _, name := range []string{"OTEL_EXPORTER_OTLP_PROTOCOL", "OTEL_EXPORTER_OTLP_TRACES_PROTOCOL"} {
		if protocol := os.Getenv(name); protocol != "" && protocol != "http/protobuf" {
			return nil, fmt.Errorf("%s: %q is not supported; set http/protobuf and the collector's port for it, usually 4318",
				name, protocol)
		}
	}
	exporter, err := otlptracehttp.New(ctx)
	if err != nil {
		return nil, fmt.Errorf("make the exporter of traces: %w", err)
	}
	otel.SetErrorHandler(otel.ErrorHandlerFunc(func(err error) {
		log.Warn("could not send traces; some are lost", "error", err)
	}))
	return New(ctx, exporter)
}

// New creates a Tracing that exports in the background. It samples every trace unless OTEL_TRACES_SAMPLER
// says otherwise.
func New(ctx context.Context, exporter sdktrace.SpanExporter) (*Tracing, error) {
	// Do not add OpenTelemetry's process detectors: they export the command line, which may contain a secret.
	described, err := resource.New(ctx,
		resource.WithAttributes(attribute.String("service.name", "payonce"), attribute.String("service.version", version.Get().Version)),
		resource.WithTelemetrySDK(), resource.WithFromEnv())
	if err != nil {
		return nil, fmt.Errorf("OTEL_RESOURCE_ATTRIBUTES: %w", err)
	}
	provider := sdktrace.NewTracerProvider(sdktrace.WithResource(described), sdktrace.WithBatcher(discreet{exporter}))
	return &Tracing{provider: provider, http: []otelhttp.Option{
		otelhttp.WithTracerProvider(provider),
		otelhttp.WithMeterProvider(metricnoop.NewMeterProvider()), // /metrics already has the HTTP metrics
		// Baggage is not propagated, because a client's values must not reach a provider.
		otelhttp.WithPropagators(propagation.TraceContext{}),
	}}, nil
}

// Stop exports the remaining spans, even if ctx is done.
func (t *Tracing) Stop(ctx context.Context, log *slog.Logger) {
	if t == nil {
		return
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), flushTime)
	defer cancel()
	if err := t.provider.Shutdown(ctx); err != nil {
		log.WarnContext(ctx, "could not send the last traces", "error", err)
	}
}

// Flush exports the finished spans.
func (t *Tracing) Flush(ctx context.Context) error {
	if err := t.provider.ForceFlush(ctx); err != nil {
		return fmt.Errorf("send the spans: %w", err)
	}
	return nil
}

// Handler creates a span for each request whose path is not among the given exceptions. If the request has a
// traceparent header (www.w3.org/TR/trace-context), the span is a child of the span that the header names.
func (t *Tracing) Handler(next http.Handler, except ...string) http.Handler {
	if t == nil {
		return next
	}
	return otelhttp.NewHandler(next, "", append(slices.Clone(t.http),
		otelhttp.WithFilter(func(r *http.Request) bool { return !slices.Contains(except, r.URL.Path) }))...)
}

// Transport creates a span for each outgoing request and sends a traceparent header. If the given transport is nil, it
// uses httpclient.Transport. Protocol upgrades such as WebSocket are not traced, because otelhttp wraps the response
// body in a type that cannot half-close the connection.
func (t *Tracing) Transport(next http.RoundTripper) http.RoundTripper {
	if next == nil {
		next = httpclient.Transport
	}
	if t == nil {
		return next
	}
	return otelhttp.NewTransport(next, append(slices.Clone(t.http),
		otelhttp.WithFilter(func(r *http.Request) bool { return r.Header.Get("Upgrade") == "" }))...)
}

// Client returns a traced HTTP client for calling providers.
func (t *Tracing) Client() *http.Client {
	return &http.Client{Transport: t.Transport(nil)}
}

// Pool configures a pool to create a span for each SQL call whose context already has a span. The new span is named
// after the SQL function that is called.
func (t *Tracing) Pool(config *pgxpool.Config) {
	if t == nil {
		return
	}
	config.ConnConfig.Tracer = otelpgx.NewTracer(
		otelpgx.WithTracerProvider(t.provider), otelpgx.WithMeterProvider(metricnoop.NewMeterProvider()),
		otelpgx.WithSpanNameFunc(statementName), otelpgx.WithDisableSQLStatementInAttributes(),
		// Set the connection attributes once here. otelpgx would otherwise copy the whole connection configuration on
		// every call to read them.
		otelpgx.WithDisableConnectionDetailsInAttributes(), otelpgx.WithTracerAttributes(
			attribute.String("db.namespace", config.ConnConfig.Database),
			attribute.String("server.address", config.ConnConfig.Host)))
}

// Tracer starts traces for background work.
func (t *Tracing) Tracer() trace.Tracer {
	if t == nil {
		return noop.Tracer{}
	}
	return t.provider.Tracer(scope)
}

var called = regexp.MustCompile(`\b(?:guard|payments)\.[a-z_]+`)

// spanNames keeps the names under which dashboards know a request's two calls.
var spanNames = map[string]string{
	"guard.open_request_with_note": "guard.open_request",
	"guard.complete_request":       "guard.close_request",
}

// statementName is the payonce function that a statement calls, or else its first word.
func statementName(sql string) string {
	if name := called.FindString(sql); name != "" {
		return cmp.Or(spanNames[name], name)
	}
	return otelpgx.SQLOperationName(context.Background(), sql)
}

// Start begins a child span named after the provider and operation. It does nothing if ctx has no recording
// span.
func Start(ctx context.Context, provider, operation string) (context.Context, trace.Span) {
	parent := trace.SpanFromContext(ctx)
	if !parent.IsRecording() {
		return ctx, noop.Span{}
	}
	return parent.TracerProvider().Tracer(scope).Start(ctx, provider+" "+operation)
}

// RecordBatchedCall adds the span of a batched SQL call that has just ended. size is the number of calls in its batch.
func RecordBatchedCall(ctx context.Context, sql string, queuedAt time.Time, size int, err error) {
	parent := trace.SpanFromContext(ctx)
	if !parent.IsRecording() {
		return
	}
	_, span := parent.TracerProvider().Tracer(scope).Start(ctx, statementName(sql), //nolint:contextcheck // only parses the text
		trace.WithTimestamp(queuedAt), trace.WithSpanKind(trace.SpanKindClient),
		trace.WithAttributes(attribute.String("db.system.name", "postgresql"), attribute.Int("db.operation.batch.size", size)))
	if err != nil {
		span.SetStatus(codes.Error, "")
	}
	span.End()
}
