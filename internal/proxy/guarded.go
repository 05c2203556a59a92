package proxy

import (
	"context"
	"net/http"
	"strings"

	"golang.org/x/net/http/httpguts"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/telemetry/metrics"
	"github.com/payonce/payonce/internal/timeouts"
)

// guarded claims a request's key, and forwards the request if the claim succeeds.
func (p *Proxy) guarded(w http.ResponseWriter, r *http.Request, rule *Rule) {
	request, body, refused := p.read(w, r, rule)
	if refused != nil {
		httpserver.WriteProblem(w, *refused)
		return
	}
	// A response can take as long as its client likes, so every path drops the body before it writes one.
	defer body.drop()
	info := httpserver.InfoOf(r.Context())
	info.Scope = request.Scope
	var err error
	if request.Key, err = p.resolveKey(r, request); err != nil {
		body.drop()
		httpserver.FailDatabase(w, r, p.log, err)
		return
	}
	info.KeyHash = httpserver.ShortHash(request.Key)
	hashes, err := p.hashRequest(r, rule, body.data)
	if err != nil {
		body.drop()
		httpserver.WriteProblem(w, *rejectForMemory(w, r))
		return
	}

	// A client's disconnect must not cancel the database call, because the key could end up claimed with no request
	// working on it.
	ctx := context.WithoutCancel(r.Context())
	attempt := &guard.Attempt{Request: request, Recovers: rule.UpstreamIdempotent, Lease: rule.Lease, TTL: rule.KeyTTL}
	claim, err := p.claimOrWait(r, rule.Wait, func() (claim guard.Result, err error) {
		bounded, cancel := context.WithTimeout(ctx, timeouts.Scale(claimWithin))
		defer cancel()
		// Each hash gets its own call, because downstreamKey needs attempt.Hash to be the one that matched.
		for _, attempt.Hash = range hashes {
			if claim, err = p.claim(bounded, attempt); err != nil || claim.Outcome != guard.Mismatch {
				break
			}
		}
		return claim, err
	})
	if err != nil || claim.Outcome != guard.Claimed {
		body.drop()
	}
	if err != nil {
		httpserver.FailDatabase(w, r, p.log, err)
		return
	}
	info.Outcome = string(claim.Outcome)
	if claim.Outcome != guard.Claimed && claim.Outcome != guard.InDoubt {
		p.metrics.Claim(metrics.Proxied, info.Outcome)
		if claim.Outcome != guard.Mismatch || !p.redirectToStoredPath(w, r, request, hashes) {
			p.respondWithoutClaim(w, r, rule, claim)
		}
		return
	}
	// The outcome is Claimed or InDoubt. The metrics count InDoubt as a claim that takes the key over and then ends
	// immediately.
	p.metrics.Claim(metrics.Proxied, string(guard.Claimed))
	if claim.Recovered {
		p.metrics.TakeOver(metrics.Proxied, metrics.Request)
	}
	defer func() { p.metrics.Ended(metrics.Proxied, info.Outcome) }() // also if the client's download breaks
	if claim.Outcome == guard.InDoubt {
		p.logKey(ctx, "refused a retry, because its key is in doubt", attempt.Request)
		httpserver.RetryAfter(w, resolveAfter)
		httpserver.WriteProblem(w, outcomeUnknown.Detail(rule.describeNextStep()))
		return
	}
	x := &exchange{
		proxy: p, rule: rule, attempt: attempt, w: w, r: r, info: info, body: body,
		sent:  sentWatch{avoidsRetired: true},
		lease: guard.KeepLease(ctx, p.ends.For(attempt.Key), attempt.Holder(), rule.Lease, p.log),
	}
	x.run()
}

// respondWithoutClaim responds to a request that does not hold its key.
func (p *Proxy) respondWithoutClaim(w http.ResponseWriter, r *http.Request, rule *Rule, claim guard.Result) {
	switch claim.Outcome {
	case guard.Replay:
		p.replay(w, r, rule, claim.Response)
	case guard.Mismatch:
		httpserver.WriteProblem(w, httpserver.KeyReused.Problem())
	default:
		httpserver.RetryAfter(w, claim.RetryAfter)
		httpserver.WriteProblem(w, httpserver.KeyInProgress.Problem())
	}
}

// read validates a request and reads its body. An invalid request never claims its key.
func (p *Proxy) read(
	w http.ResponseWriter, r *http.Request, rule *Rule,
) (guard.Request, *heldBody, *httpserver.Problem) {
	if refused := rejectStream(r); refused != nil {
		return guard.Request{}, nil, refused
	}
	key, refused := httpserver.Key(r.Header)
	if refused != nil {
		return guard.Request{}, nil, refused
	}
	scope, err := rule.scope(p.config.Service, r.Header)
	if err != nil {
		refused := scopeMissing.Detail(err.Error() + ".")
		return guard.Request{}, nil, &refused
	}
	body, refused := p.readBody(w, r, rule)
	if refused != nil {
		return guard.Request{}, nil, refused
	}
	return guard.Request{Scope: scope, Key: key, Path: requestPath(r.Method, r.URL.EscapedPath())}, body, nil
}

// rejectStream rejects streaming protocols, which cannot be replayed.
func rejectStream(r *http.Request) *httpserver.Problem {
	var detail string
	upgrade := r.Header.Get("Upgrade")
	switch {
	case httpguts.HeaderValuesContainsToken(r.Header["Connection"], "Upgrade") && !strings.EqualFold(upgrade, "h2c"):
		detail = "This path is guarded, and cannot change to another protocol."
	case acceptsOnlyEventStream(r.Header.Values("Accept")):
		detail = "This path is guarded, and cannot send an event stream."
	case strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc"):
		detail = "This path is guarded, and cannot take gRPC calls."
	default:
		return nil
	}
	refused := streamRefused.Detail(detail)
	return &refused
}

// acceptsOnlyEventStream reports whether a client accepts nothing but server-sent events. A client that also accepts
// other types is not refused. If the upstream sends it a stream anyway, the stream is buffered and stored like any
// other response.
func acceptsOnlyEventStream(accept []string) bool {
	streams := 0
	types := strings.Split(strings.Join(accept, ","), ",")
	for _, one := range types {
		name, _, _ := strings.Cut(one, ";")
		if strings.EqualFold(strings.TrimSpace(name), "text/event-stream") {
			streams++
		}
	}
	return streams > 0 && streams == len(types)
}
