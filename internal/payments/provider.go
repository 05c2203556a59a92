package payments

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"go.opentelemetry.io/otel/codes"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/telemetry/metrics"
	"github.com/payonce/payonce/internal/telemetry/tracing"
)

// instrumented is a provider whose calls are throttled, counted and traced.
type instrumented struct {
	psp.Provider

	metrics  *metrics.Metrics
	throttle *throttle
}

func (s *Service) instrument(account string, adapters []psp.Provider) map[string]psp.Provider {
	byName := make(map[string]psp.Provider, len(adapters))
	for _, provider := range adapters {
		s.metrics.AccountRefusals(provider.Name()) // The series starts at zero, so that an alert sees the first refusal.
		log := s.log.With("provider", provider.Name(), "account", account)
		byName[provider.Name()] = instrumented{provider, s.metrics, newThrottle(provider.Policy(), log)}
	}
	return byName
}

// call makes a provider call, unless the throttle forbids it. The call stores its result, and common points to the
// Response in that result.
func (c instrumented) call(ctx context.Context, operation string, common *psp.Response, call func(context.Context)) {
	*common = c.throttle.call(operation, func() psp.Response { return c.count(ctx, operation, common, call) })
}

func (c instrumented) count(
	ctx context.Context, operation string, result *psp.Response, call func(context.Context),
) psp.Response {
	start := time.Now()
	ctx, span := tracing.Start(ctx, c.Name(), operation)
	defer span.End()
	call(ctx)
	if span.IsRecording() {
		span.SetAttributes(tracing.Verdict.String(result.Verdict.String()), tracing.Code.String(result.Code))
		if result.Err != nil {
			span.SetStatus(codes.Error, "")
		}
	}
	if result.HasWrongSignature() {
		c.metrics.AccountRefusals(c.Name()).Inc()
	}
	c.metrics.ProviderCall(c.Name(), operation, result.Verdict.String(), time.Since(start))
	return *result
}

// Charge implements psp.Provider.
func (c instrumented) Charge(ctx context.Context, request psp.ChargeRequest) (result psp.ChargeResult) {
	c.call(ctx, "charge", &result.Response, func(ctx context.Context) {
		result = providers.Describe(c.Name()).AssignBlame(c.Provider.Charge(ctx, request), request)
		result.Message = maskFields(result.Message, request.Options.JoinFields(request.Fields))
		if result.MerchantFault {
			c.metrics.AccountRefusals(c.Name()).Inc()
		}
	})
	return result
}

// shortestMasked is the length in bytes below which a value would match ordinary words and numbers.
const shortestMasked = 4

// maskFields replaces the values of a request's provider fields with their names, because a provider's message may
// quote a payment code or an address.
func maskFields(message string, fields map[string]string) string {
	if message == "" {
		return ""
	}
	var pairs []string
	for _, name := range slices.SortedFunc(maps.Keys(fields), func(a, b string) int {
		return cmp.Or(cmp.Compare(len(fields[b]), len(fields[a])), cmp.Compare(a, b)) // One value may contain another.
	}) {
		if len(fields[name]) >= shortestMasked {
			pairs = append(pairs, fields[name], "["+name+"]")
		}
	}
	return strings.NewReplacer(pairs...).Replace(message)
}

// Query implements psp.Provider.
func (c instrumented) Query(ctx context.Context, trade psp.Trade) (result psp.ChargeResult) {
	c.call(ctx, "query", &result.Response, func(ctx context.Context) { result = c.Provider.Query(ctx, trade) })
	return result
}

// Close implements psp.Provider.
func (c instrumented) Close(ctx context.Context, trade psp.Trade) (result psp.CloseResult) {
	c.call(ctx, "close", &result.Response, func(ctx context.Context) { result = c.Provider.Close(ctx, trade) })
	return result
}

// Refund implements psp.Provider.
func (c instrumented) Refund(ctx context.Context, request psp.RefundRequest) (result psp.RefundResult) {
	c.call(ctx, "refund", &result.Response, func(ctx context.Context) { result = c.Provider.Refund(ctx, request) })
	return result
}

// QueryRefund implements psp.Provider.
func (c instrumented) QueryRefund(ctx context.Context, request psp.RefundRequest) (result psp.RefundResult) {
	c.call(ctx, "query_refund", &result.Response, func(ctx context.Context) { result = c.Provider.QueryRefund(ctx, request) })
	return result
}
