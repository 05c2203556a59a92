package httpserver

import (
	"context"
	"log/slog"

	"go.opentelemetry.io/otel/trace"
)

// LogHandler adds request_id, trace_id, key_hash and order_id, as far as they are known, to each line that is logged during
// a request. It never overrides a field that the line already has.
func LogHandler(next slog.Handler) slog.Handler { return logHandler{next} }

type logHandler struct{ slog.Handler }

// Handle implements slog.Handler.
func (h logHandler) Handle(ctx context.Context, record slog.Record) error {
	info := InfoOf(ctx)
	traceID := ""
	if span := trace.SpanContextFromContext(ctx); span.HasTraceID() {
		traceID = span.TraceID().String()
	}
	for _, known := range [...]struct{ name, value string }{
		{"request_id", info.ID}, {"trace_id", traceID}, {"key_hash", info.KeyHash}, {"order_id", info.OrderID},
	} {
		if known.value != "" && !hasAttr(record, known.name) {
			record.AddAttrs(slog.String(known.name, known.value))
		}
	}
	return h.Handler.Handle(ctx, record)
}

func hasAttr(record slog.Record, name string) (found bool) {
	record.Attrs(func(attr slog.Attr) bool {
		found = attr.Key == name
		return !found
	})
	return found
}

// WithAttrs implements slog.Handler.
func (h logHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return logHandler{h.Handler.WithAttrs(attrs)}
}

// WithGroup implements slog.Handler.
func (h logHandler) WithGroup(name string) slog.Handler { return logHandler{h.Handler.WithGroup(name)} }
