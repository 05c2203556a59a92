package httpserver

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"log/slog"
	"net/http"
	"runtime/debug"
	"time"
	"uuid"

	"github.com/gorilla/mux"
	"go.opentelemetry.io/otel/attribute"
	"go.opentelemetry.io/otel/trace"

	"github.com/payonce/payonce/internal/telemetry/metrics"
	"github.com/payonce/payonce/internal/telemetry/tracing"
)

// RequestInfo is what handlers record for the access log. It must hold no secret, so it has only a hash of the idempotency
// key.
type RequestInfo struct {
	ID    string
	Scope string
	// APIKey is the ID of the API key that authenticated the request.
	APIKey  string
	OrderID string
	KeyHash string
	Outcome string
	// Route is the template of the route that matched.
	Route string
}

type requestInfoKey struct{}

// InfoOf returns the RequestInfo of the request that ctx belongs to.
func InfoOf(ctx context.Context) *RequestInfo {
	if info, ok := ctx.Value(requestInfoKey{}).(*RequestInfo); ok {
		return info
	}
	return &RequestInfo{}
}

// ShortHash identifies a key in the log without revealing it.
func ShortHash(key string) string {
	sum := sha256.Sum256([]byte(key))
	return hex.EncodeToString(sum[:6])
}

// describe names a recording span after its route and adds the request's identifiers and outcome.
func (info *RequestInfo) describe(span trace.Span, method string) {
	if !span.IsRecording() {
		return
	}
	if info.Route != "" {
		span.SetName(metrics.Method(method) + " " + info.Route)
		span.SetAttributes(attribute.String("http.route", info.Route))
	}
	for key, value := range map[attribute.Key]string{
		tracing.RequestID: info.ID, tracing.KeyHash: info.KeyHash, tracing.OrderID: info.OrderID, tracing.Outcome: info.Outcome,
	} {
		if value != "" {
			span.SetAttributes(key.String(value))
		}
	}
}

// responseRecorder records what was sent, for the access log and so that a recovered panic does not write a second response.
type responseRecorder struct {
	http.ResponseWriter
	status int
	bytes  int64
}

func (r *responseRecorder) WriteHeader(status int) {
	// A 1xx status precedes the final response, except for a protocol switch.
	if r.status == 0 && (status >= http.StatusOK || status == http.StatusSwitchingProtocols) {
		r.status = status
	}
	r.ResponseWriter.WriteHeader(status)
}

func (r *responseRecorder) Write(body []byte) (int, error) {
	if r.status == 0 {
		r.status = http.StatusOK
	}
	n, err := r.ResponseWriter.Write(body)
	r.bytes += int64(n)
	return n, err
}

// Unwrap lets http.ResponseController reach the connection.
func (r *responseRecorder) Unwrap() http.ResponseWriter { return r.ResponseWriter }

// Observed gives each request an ID, logs and counts it, and turns a panic into a 500. It wraps the router, because
// middleware inside a mux router does not run for 404 and 405 responses.
func Observed(log *slog.Logger, count *metrics.Metrics, next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		start := time.Now()
		info := &RequestInfo{ID: requestID(r)}
		ctx := context.WithValue(r.Context(), requestInfoKey{}, info)
		recorder := &responseRecorder{ResponseWriter: w}
		recorder.Header().Set("X-Request-Id", info.ID)
		defer func() {
			took := time.Since(start)
			count.Request(info.Route, r.Method, recorder.status, took)
			info.describe(trace.SpanFromContext(ctx), r.Method)
			log.InfoContext(ctx, "request", "method", Truncate(r.Method), "path", Truncate(r.URL.Path),
				"status", recorder.status,
				"bytes", recorder.bytes, "duration_ms", milliseconds(took), "scope", info.Scope, "api_key", info.APIKey, "outcome", info.Outcome)
		}()
		defer func() {
			thrown := recover()
			if thrown == nil {
				return
			}
			//nolint:errorlint // the panic value itself is compared, as net/http does
			if thrown == http.ErrAbortHandler {
				panic(thrown)
			}
			log.ErrorContext(ctx, "handler panicked", "panic", thrown, "stack", string(debug.Stack()))
			if recorder.status == 0 {
				WriteProblem(recorder, InternalError.Problem())
			}
		}()
		next.ServeHTTP(recorder, r.WithContext(ctx))
	})
}

// maxLogged bounds what a client can put into one field of the log, in bytes.
const maxLogged = 512

// Truncate shortens client-controlled text for the log.
func Truncate(text string) string {
	if len(text) <= maxLogged {
		return text
	}
	return fmt.Sprintf("%s… (%d bytes)", text[:maxLogged], len(text))
}

func milliseconds(d time.Duration) float64 { return float64(d.Microseconds()) / 1000 }

// requestID reuses the ID that a reverse proxy sent, if it is safe to log.
func requestID(r *http.Request) string {
	if id := r.Header.Get("X-Request-Id"); id != "" && len(id) <= 128 && Printable(id) {
		return id
	}
	return uuid.New().String()
}

// RecordRoute records the matched route for the access log and the metrics.
func RecordRoute(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if template, err := mux.CurrentRoute(r).GetPathTemplate(); err == nil {
			InfoOf(r.Context()).Route = template
		}
		next.ServeHTTP(w, r)
	})
}
