package proxy

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"strings"
	"time"
	"uuid"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/httpserver"
)

// exchange is one claimed request and the upstream's response to it.
type exchange struct {
	proxy   *Proxy
	rule    *Rule
	attempt *guard.Attempt
	lease   *guard.Lease
	w       http.ResponseWriter
	r       *http.Request
	info    *httpserver.RequestInfo
	// body is the request's body. answer is the buffered part of the response's, or nil.
	body, answer *heldBody

	ctx   context.Context // ends at the timeout, not when the client disconnects
	stop  context.CancelCauseFunc
	timer *time.Timer
	sent  sentWatch
}

// These are the causes for which the proxy cancels an exchange.
var (
	errTimeout = errors.New("the upstream did not respond in time")
	errHalted  = errors.New("the proxy is stopping")
)

var errTruncated = errors.New("the connection ended before the response did")

// notStored is the outcome of an exchange whose response the database did not take in time.
const notStored = "not_stored"

// replacementResponse is sent in place of the upstream's response.
type replacementResponse struct {
	write func(w http.ResponseWriter)
}

func (replacementResponse) Error() string { return "another response than the upstream's" }

// run forwards the request and ends the claim according to the result.
func (x *exchange) run() {
	ctx, stop := context.WithCancelCause(context.WithoutCancel(x.r.Context()))
	defer stop(nil)
	x.ctx, x.stop = ctx, stop
	x.timer = time.AfterFunc(x.rule.Timeout, func() { stop(errTimeout) })
	defer x.timer.Stop()
	defer context.AfterFunc(x.proxy.halted, func() { stop(errHalted) })()
	defer x.abandonIfOpen()
	defer func() {
		if x.answer != nil {
			x.answer.drop()
		}
	}()
	reverse := &httputil.ReverseProxy{
		Rewrite:        x.rewrite,
		Transport:      x,
		ErrorLog:       x.proxy.reverseLog,
		BufferPool:     &x.proxy.buffers,
		ModifyResponse: x.handleResponse,
		ErrorHandler:   x.handleError,
	}
	disableSniffing(x.w.Header())
	reverse.ServeHTTP(x.w, withBody(x.r.WithContext(x.sent.watch(ctx)), x.body))
}

// RoundTrip sends the request, and moves it to another connection if it got a retired one. The transport would do so
// itself only if its first write ends before the body.
func (x *exchange) RoundTrip(r *http.Request) (*http.Response, error) {
	response, err := x.proxy.transport.RoundTrip(r)
	if errors.Is(err, errRetired) && x.sent.isUnsent(true) {
		return x.RoundTrip(withBody(r.WithContext(r.Context()), x.body))
	}
	return response, err
}

// withBody gives the request its buffered body back. It also drops the Expect and HTTP/2 upgrade headers, which
// concern only the connection between the client and the proxy.
func withBody(r *http.Request, body *heldBody) *http.Request {
	r.Header = r.Header.Clone()
	for _, name := range []string{"Upgrade", "Http2-Settings", "Expect"} {
		r.Header.Del(name)
	}
	r.Body = io.NopCloser(body.open())
	r.GetBody = func() (io.ReadCloser, error) { return io.NopCloser(body.open()), nil }
	r.ContentLength = int64(body.size)
	r.TransferEncoding = nil
	if len(r.Trailer) > 0 && body.size > 0 {
		r.ContentLength = -1 // only a chunked body can have trailers
	}
	return r
}

func (x *exchange) rewrite(pr *httputil.ProxyRequest) {
	x.proxy.rewrite(pr)
	// A service that de-duplicates keys itself would take "k, k" for a new one.
	if sent := pr.In.Header.Get(keyHeader); sent != x.attempt.Key && !strings.HasPrefix(sent, `"`) {
		pr.Out.Header[strings.ToLower(keyHeader)] = []string{x.attempt.Key} // see forwardKey
	}
	pr.Out.Header.Set(downstreamHeader, downstreamKey(x.attempt.Request))
	if x.attempt.CheckFirst {
		pr.Out.Header.Set(recoveredHeader, "true")
	}
}

// downstreamKey returns a UUID for the upstream's own calls to providers. It is the same for every retry of a
// request and differs for any other request. Providers remember it, so the formula must never change.
func downstreamKey(request guard.Request) string {
	name := digest(request.Scope, request.Key, request.Path, hex.EncodeToString(request.Hash))
	// This is RFC 9562's name-based UUID with SHA-256, in the namespace of the nil UUID.
	var namespace uuid.UUID
	hash := sha256.Sum256(append(namespace[:], name...))
	key := uuid.UUID(hash[:16])
	key[6], key[8] = key[6]&0x0f|0x80, key[8]&0x3f|0x80 // version 8, and the RFC's variant
	return key.String()
}

// handleResponse stores the upstream's response, releases the key or leaves the key in doubt. It runs before any part
// of the response reaches the client.
func (x *exchange) handleResponse(response *http.Response) error {
	keepOwnRequestID(x.w, response)
	x.sent.retireAfter(response)
	if response.StatusCode < http.StatusOK || response.StatusCode > 599 {
		return fmt.Errorf("the upstream responded with status %d", response.StatusCode)
	}
	body, whole, err := capture(response.Body, response.ContentLength, x.rule.AnswerLimit)
	if err != nil {
		return err
	}
	if whole && isTruncated(response, body) {
		return errTruncated
	}
	switch x.rule.classifyResponse(response) {
	case Store:
		err = x.store(response, body, whole)
	case Release:
		x.release()
	case InDoubt:
		x.abandon()
		return replacementResponse{x.unknown(response.StatusCode == http.StatusGatewayTimeout)}
	}
	if err != nil {
		return err
	}
	x.proxy.relocateResponse(x.r, x.rule, response)
	if whole {
		x.body.drop()
	} else {
		x.body.dropAfterRead() // the upstream may still be reading
	}
	if whole && x.info.Outcome != notStored {
		x.answer = x.proxy.memory.downloads.hold(body)
	} else {
		x.answer = holdBody(body, func() {}) // no retry could get this response, so its download is never broken off
	}
	x.answer.dropAfterRead()
	restoreBody(response, x.answer, whole)
	if !whole {
		// The response is too large to buffer, so the rest is streamed to the client. A ContentLength of -1 makes
		// ReverseProxy flush each part immediately, so the client gets all that arrived even if the upstream breaks
		// off. This does not remove the Content-Length header.
		response.ContentLength = -1
		x.timer.Stop()
		context.AfterFunc(x.r.Context(), func() { x.stop(x.r.Context().Err()) })
	}
	return nil
}

// store stores the response for replay. If the response is too large, it stores an error response instead.
func (x *exchange) store(response *http.Response, body []byte, whole bool) error {
	stored := x.rule.stored(response, body)
	if !whole {
		var err error
		if stored, err = x.rule.tombstone(response); err != nil {
			return err
		}
	}
	result, err := x.complete(stored)
	if err != nil {
		// The database failed, but the upstream has done the work. So the client still gets the upstream's response.
		x.log(slog.LevelError, "could not store the response yet, will retry; until then its key is in doubt", err)
		x.info.Outcome = notStored
		return nil
	}
	x.info.Outcome = string(result.Outcome)
	if result.Outcome != guard.Completed {
		return replacementResponse{func(w http.ResponseWriter) { x.proxy.respondWithoutClaim(w, x.r, x.rule, result) }}
	}
	return nil
}

// handleError ends the claim if there is no response to forward.
func (x *exchange) handleError(w http.ResponseWriter, _ *http.Request, err error) {
	x.body.drop()
	if other, ok := errors.AsType[replacementResponse](err); ok {
		other.write(w)
		return
	}
	x.log(slog.LevelWarn, "upstream failed", err)
	name := cut
	late := errors.Is(context.Cause(x.ctx), errTimeout)
	switch {
	case x.sent.isUnsent(x.ctx.Err() == nil):
		name = notSent
	case late:
		name = timeout
	}
	if x.rule.classifyFailure(name) == Release && !x.attempt.Recovered {
		x.release()
		httpserver.RetryAfter(w, time.Second)
		httpserver.WriteProblem(w, upstreamUnavailable.Problem())
		return
	}
	x.abandon()
	x.unknown(late)(w)
}

// unknown returns a function that writes the outcome_unknown response. The flag "late" means that the cause was a
// timeout.
func (x *exchange) unknown(late bool) func(w http.ResponseWriter) {
	kind := outcomeUnknownBroke
	if late {
		kind = outcomeUnknownTimeout
	}
	return func(w http.ResponseWriter) {
		httpserver.RetryAfter(w, time.Second)
		httpserver.WriteProblem(w, kind.Detail(x.rule.describeNextStep()))
	}
}

func (r *Rule) describeNextStep() string {
	if r.UpstreamIdempotent {
		return "Send the request again with the same key: the service finds out what happened."
	}
	return "The work is not done again for this key until an operator has found out what happened."
}

func (x *exchange) log(level slog.Level, message string, err error) {
	x.proxy.log.Log(x.ctx, level, message, "error", err)
}

// logKey warns about a request that may have charged. Its downstream key finds it at the provider and in the console.
func (p *Proxy) logKey(ctx context.Context, message string, request guard.Request) {
	p.log.WarnContext(ctx, message, "scope", request.Scope, "downstream_key", downstreamKey(request))
}
