package proxy

import (
	"net/http"

	"github.com/payonce/payonce/internal/httpserver"
)

// These problems occur only in the proxy.
var (
	scopeMissing        = httpserver.NewKind("scope_missing", http.StatusBadRequest, "The request does not tell whose key it has", httpserver.RetryChanged)
	streamRefused       = httpserver.NewKind("stream_refused", http.StatusBadRequest, "A guarded path takes no upgrade, event stream or gRPC call", httpserver.RetryNever)
	upstreamUnavailable = httpserver.NewKind("upstream_unavailable", http.StatusServiceUnavailable, "The service cannot be reached, so nothing was done", httpserver.RetrySameKey).
				Says("Retry with the same key in a moment.")
	upstreamBroke = httpserver.NewKind("upstream_broke", http.StatusBadGateway, "The service did not answer to the end", httpserver.RetryNever)
	// These three report an unknown outcome. The request that was forwarded gets 502 or 504, and its retries get
	// 409.
	outcomeUnknownBroke   = httpserver.NewKind(codeOutcomeUnknown, http.StatusBadGateway, titleOutcomeUnknown, httpserver.RetrySameKey)
	outcomeUnknownTimeout = httpserver.NewKind(codeOutcomeUnknown, http.StatusGatewayTimeout, titleOutcomeUnknown, httpserver.RetrySameKey)
	outcomeUnknown        = httpserver.NewKind(codeOutcomeUnknown, http.StatusConflict, titleOutcomeUnknown, httpserver.RetrySameKey)
	answerNotStored       = httpserver.NewKind("answer_not_stored", http.StatusConflict, "The work was done; its answer was too large to be stored", httpserver.RetryNever)
)

const (
	codeOutcomeUnknown  = "outcome_unknown"
	titleOutcomeUnknown = "Whether the work was done is not known"
)

// Kinds lists the problems of this package.
func Kinds() []httpserver.Kind {
	return []httpserver.Kind{
		scopeMissing, streamRefused, upstreamUnavailable, upstreamBroke, outcomeUnknownBroke, outcomeUnknownTimeout,
		outcomeUnknown, answerNotStored, httpserver.KeyReused,
	}
}
