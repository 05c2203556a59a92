package tracers

import (
	"context"
	"crypto/rand"
	"database/sql"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/DataDog/dd-trace-go/v2/ddtrace/mocktracer"
	datadog "github.com/DataDog/dd-trace-go/v2/ddtrace/tracer"
	"github.com/XSAM/otelsql"
	"github.com/exaring/otelpgx"
	"github.com/getsentry/sentry-go"
	sentryhttp "github.com/getsentry/sentry-go/http"
	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/multitracer"
	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/jackc/pgx/v5/stdlib"
	"github.com/jackc/pgx/v5/tracelog"
	sdktrace "go.opentelemetry.io/otel/sdk/trace"
	"go.opentelemetry.io/otel/sdk/trace/tracetest"
	"gorm.io/driver/postgres"
	"gorm.io/gorm"

	"github.com/payonce/payonce/clients/go/guard"
	"github.com/payonce/payonce/clients/go/guardgorm"
)

const insertOrder = "INSERT INTO orders VALUES ($1)"

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// recordEverything gives Sentry and Datadog a span for each event of pgx, with the statement and its arguments.
func recordEverything(ctx context.Context, _ tracelog.LogLevel, event string, data map[string]any) {
	text := fmt.Sprint(data)
	sentry.StartSpan(ctx, event, sentry.WithDescription(text)).Finish()
	span, _ := datadog.StartSpanFromContext(ctx, event, datadog.ResourceName(text))
	span.Finish()
}

// startTracers returns the tracers' hooks, and a function that returns what each has exported.
func startTracers(t *testing.T) (*sdktrace.TracerProvider, pgx.QueryTracer, func() map[string]string) {
	t.Setenv("DD_INSTRUMENTATION_TELEMETRY_ENABLED", "false")
	spans, events, mock := tracetest.NewInMemoryExporter(), &sentry.MockTransport{}, mocktracer.Start()
	t.Cleanup(mock.Stop)
	if err := sentry.Init(sentry.ClientOptions{Dsn: "http://key@127.0.0.1/1", Transport: events, EnableTracing: true, TracesSampleRate: 1}); err != nil {
		t.Fatal(err)
	}
	provider := sdktrace.NewTracerProvider(sdktrace.WithSyncer(spans))
	hooks := multitracer.New(
		otelpgx.NewTracer(otelpgx.WithTracerProvider(provider), otelpgx.WithIncludeQueryParameters()),
		&tracelog.TraceLog{Logger: tracelog.LoggerFunc(recordEverything), LogLevel: tracelog.LogLevelTrace})
	return provider, hooks, func() map[string]string {
		sentry.Flush(time.Minute)
		return map[string]string{
			"OpenTelemetry": string(must(json.Marshal(spans.GetSpans()))),
			"Sentry":        string(must(json.Marshal(events.Events()))),
			"Datadog":       fmt.Sprint(mock.FinishedSpans()),
		}
	}
}

// listEncodings returns the forms in which a text could appear in a trace: plain, hexadecimal, as Go prints bytes, and
// in base64 at each alignment.
func listEncodings(text string) []string {
	found := []string{text, hex.EncodeToString([]byte(text)), strings.Trim(fmt.Sprintf("%d", []byte(text)), "[]")}
	for start := range 3 {
		found = append(found, base64.StdEncoding.EncodeToString([]byte(text[start:start+18])))
	}
	return found
}

func TestNoSpanHoldsAResponse(t *testing.T) {
	provider, hooks, export := startTracers(t)
	config := must(pgxpool.ParseConfig(os.Getenv("DATABASE_URL")))
	config.ConnConfig.Tracer = hooks
	g, pool := must(guard.NewWithConfig(t.Context(), config, "guard")), must(pgxpool.NewWithConfig(t.Context(), config))
	defer g.Close()
	defer pool.Close()
	g.SetClaimTimeout(time.Minute)
	db := sql.OpenDB(stdlib.GetConnector(*config.ConnConfig))
	// otelsql wraps the driver, so the guard cannot reach the pgx connection underneath. otelsql records the text of
	// statements, but not their arguments.
	wrapped := must(otelsql.Open("pgx", os.Getenv("DATABASE_URL"), otelsql.WithTracerProvider(provider), otelsql.WithSQLCommenter(true)))
	defer func() { _, _ = db.Close(), wrapped.Close() }()
	orm := must(gorm.Open(postgres.New(postgres.Config{Conn: db})))

	secret := rand.Text()
	withSQL := func(ctx context.Context, claim *guard.Claim) {
		must(claim.SQL.ExecContext(ctx, insertOrder, claim.Key))
	}
	for name, app := range map[string]struct {
		join  guard.Option
		write func(context.Context, *guard.Claim)
	}{
		"no transaction": {guard.Recovers(), func(ctx context.Context, claim *guard.Claim) { must(pool.Exec(ctx, insertOrder, claim.Key)) }},
		"pgx":            {guard.JoinPool(pool), func(ctx context.Context, claim *guard.Claim) { must(claim.Tx.Exec(ctx, insertOrder, claim.Key)) }},
		"database/sql":   {guard.JoinDB(db), withSQL},
		"otelsql":        {guard.JoinDB(wrapped), withSQL},
		"GORM": {guardgorm.Join(orm), func(ctx context.Context, claim *guard.Claim) {
			must(0, orm.WithContext(ctx).Exec("INSERT INTO orders VALUES (?)", claim.Key).Error)
		}},
	} {
		for _, status := range []int{http.StatusCreated, http.StatusPaymentRequired} {
			key, calls := rand.Text(), 0
			handler := sentryhttp.New(sentryhttp.Options{Repanic: true}).Handle(g.Middleware(func(*http.Request) string { return "alice" }, app.join)(
				http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
					calls++
					app.write(r.Context(), guard.Of(r))
					w.WriteHeader(status)
					must(fmt.Fprint(w, secret))
				})))
			for range 2 {
				ctx, span := provider.Tracer("app").Start(t.Context(), "request")
				request, response := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", nil), httptest.NewRecorder()
				request.Header.Set("Idempotency-Key", key)
				guard.StoreResponses(handler).ServeHTTP(response, request)
				span.End()
				if response.Code != status || response.Body.String() != secret || calls != 1 {
					t.Errorf("%s: got %d %s after %d calls", name, response.Code, response.Body, calls)
				}
			}
		}
	}

	// As a control, run an ordinary query. Every tracer must record its argument, or the search below would prove
	// nothing.
	control := rand.Text()
	ctx, span := provider.Tracer("app").Start(t.Context(), "control")
	must(pool.Exec(ctx, "SELECT $1::bytea", []byte(control)))
	span.End()
	for name, exported := range export() {
		holds := func(text string) bool {
			for _, encoded := range listEncodings(text) {
				if strings.Contains(strings.ToLower(exported), strings.ToLower(encoded)) {
					return true
				}
			}
			return false
		}
		if !holds(control) || holds(secret) {
			t.Errorf("%s has the application's argument: %t, and the response: %t", name, holds(control), holds(secret))
		}
	}
}
