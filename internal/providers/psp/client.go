package psp

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"net/http/httptrace"
	"net/url"
	"sync/atomic"
	"time"
)

// ErrUnsent marks a request that was certainly not sent, because no connection could be made.
var ErrUnsent = errors.New("no connection to the provider could be made")

// ErrAnswerTooLarge means that a response exceeded the size limit.
var ErrAnswerTooLarge = errors.New("the response is too large")

// maxResponseSize limits a response, in bytes. The largest expected response, an expanded Stripe object, has
// about 10 KB.
const maxResponseSize = 1 << 20

type responseLimitKey struct{}

// WithResponseLimit sets the most bytes that a response may have, for the requests under the returned context.
func WithResponseLimit(ctx context.Context, limit int) context.Context {
	return context.WithValue(ctx, responseLimitKey{}, limit)
}

// IsAddress reports whether text is an http or https URL. The scheme is required, because url.Parse finds no
// host without it.
func IsAddress(text string) bool {
	address, err := url.Parse(text)
	return err == nil && (address.Scheme == "https" || address.Scheme == "http") && address.Host != ""
}

// NewClient returns an adapter's HTTP client, which is a copy of base, or of http.DefaultClient if base is nil. The
// client limits response sizes, and adds ErrUnsent to the error of a request that was certainly not sent.
//
// The client does not follow redirects, for two reasons. A request's content should not go to another host. And a
// failure to connect to the second host would yield ErrUnsent, although the first host has received the request.
func NewClient(base *http.Client) *http.Client {
	client := *cmp.Or(base, http.DefaultClient)
	client.Transport = transport{cmp.Or(client.Transport, http.DefaultTransport)}
	client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return &client
}

// defaultConnectTimeout ends a connection attempt before the caller's deadline. The request then counts as unsent,
// whereas a request that hits the deadline is in doubt. The timeout is long enough for a resolver to fall back to its
// second name server.
const defaultConnectTimeout = 10 * time.Second

type connectTimeoutKey struct{}

// WithConnectTimeout limits how long the requests under the returned context wait for a connection, including
// name resolution and the TLS handshake.
func WithConnectTimeout(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, connectTimeoutKey{}, timeout)
}

var errConnectTimeout = errors.New("the connection attempt timed out")

type transport struct{ next http.RoundTripper }

// RoundTrip adds ErrUnsent to the error if connecting failed and no earlier try of this request got a connection.
// After any other error, the provider may have received the request.
//
// RoundTrip also applies the connect timeout. That works only if the next transport reports its connection attempts
// through httptrace.
func (t transport) RoundTrip(request *http.Request) (*http.Response, error) {
	ctx, cancel := context.WithCancelCause(request.Context())
	timeout, _ := ctx.Value(connectTimeoutKey{}).(time.Duration)
	timer := time.AfterFunc(math.MaxInt64, func() { cancel(errConnectTimeout) })
	defer timer.Stop()
	var attempted, connected atomic.Bool
	response, err := t.next.RoundTrip(request.WithContext(httptrace.WithClientTrace(ctx, &httptrace.ClientTrace{
		GetConn: func(string) {
			attempted.Store(true)
			timer.Reset(cmp.Or(timeout, defaultConnectTimeout))
		},
		GotConn: func(httptrace.GotConnInfo) {
			connected.Store(true)
			timer.Stop()
		},
	})))
	if err == nil {
		recordResponse(ctx, response)
		reportRetryAfter(ctx, response)
		limit, _ := ctx.Value(responseLimitKey{}).(int)
		response.Body = &boundedBody{releasingBody{response.Body, cancel}, cmp.Or(limit, maxResponseSize)}
		return response, nil
	}
	cancel(nil)
	var operation *net.OpError
	failedToConnect := errors.As(err, &operation) && operation.Op == "dial" || attempted.Load() && request.Context().Err() == nil
	if failedToConnect && !connected.Load() {
		err = fmt.Errorf("%w: %w", ErrUnsent, err)
	}
	return nil, err
}

// releasingBody cancels the request's context when the body is closed. Cancelling it earlier would abort the read.
type releasingBody struct {
	io.ReadCloser
	release context.CancelCauseFunc
}

func (b releasingBody) Close() error {
	defer b.release(nil)
	return b.ReadCloser.Close()
}

// boundedBody limits the size of a response body, including one that an SDK reads.
type boundedBody struct {
	io.ReadCloser
	left int
}

func (b *boundedBody) Read(into []byte) (int, error) {
	// Reading one extra byte distinguishes a body of exactly the limit from a longer one.
	n, err := b.ReadCloser.Read(into[:min(len(into), b.left+1)])
	if n > b.left {
		n, b.left = b.left, 0
		return n, ErrAnswerTooLarge
	}
	b.left -= n
	return n, err
}
