//go:build slow && unix

package conformance_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"
	"uuid"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/rig/apiclient"
)

var client = http.Client{
	Timeout:       5 * time.Minute,
	Transport:     &http.Transport{DisableKeepAlives: true},
	CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// request is a POST that the user Alice sends from a browser. id is both its idempotency key and its order ID.
type request struct {
	id, path, body string
	header         http.Header
	chunked        bool
}

// newRequest makes a request for a new order. The given fields are added to its JSON body, such as `"padding":100`.
func newRequest(path string, fields ...string) request {
	id := uuid.New().String()
	return request{
		id: id, path: path, body: "{" + strings.Join(append(fields, `"order_id":"`+id+`"`), ",") + "}",
		header: http.Header{"Idempotency-Key": {id}, "Authorization": {alice}, "Content-Type": {"application/json"}, "Origin": {"https://shop.example"}},
	}
}

func (r request) with(name string, values ...string) request {
	r.header = r.header.Clone()
	r.header[name] = values
	return r
}

func (r request) withBody(body string) request {
	r.body = body
	return r
}

func (r request) withPath(path string) request {
	r.path = path
	return r
}

func (r request) withFile(boundary, content string) request {
	return r.with("Content-Type", "multipart/form-data; boundary="+boundary).withBody(fmt.Sprintf(
		"--%s\r\nContent-Disposition: form-data; name=\"file\"; filename=\"a.txt\"\r\n\r\n%s\r\n--%[1]s--\r\n", boundary, content))
}

// response is an HTTP response. If the connection failed, its status is 0 and its body is the error.
type response struct {
	status  int
	header  http.Header
	body    string
	problem httpserver.Problem
}

// summary returns the status, the problem code and whether the response is a replay, such as "201 replay".
func (r response) summary() string {
	text := strings.TrimSpace(fmt.Sprint(r.status, " ", r.problem.Code))
	if r.header.Get("Idempotency-Replayed") == "true" {
		text += " replay"
	}
	return text
}

func (r response) expect(t *testing.T, summaries ...string) response {
	t.Helper()
	require.Contains(t, summaries, r.summary(), "%.300s", r.body)
	return r
}

// chunkedTransport sends a request's body in chunks, without a Content-Length.
type chunkedTransport struct{}

func (chunkedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.ContentLength, r.Body = -1, io.NopCloser(r.Body)
	return client.Transport.RoundTrip(r)
}

func (s *target) sendOnce(ctx context.Context, r request) response {
	sender := client
	if r.chunked {
		sender.Transport = chunkedTransport{}
	}
	incoming := apiclient.Client{URL: "http://" + s.Address, Header: r.header, HTTP: &sender}.Post(ctx, r.path, "", r.body)
	got, err := response{status: incoming.Status, header: incoming.Header, body: incoming.Body}, incoming.Err
	if err == nil && got.header.Get("Content-Type") == "application/problem+json" {
		err = json.Unmarshal([]byte(got.body), &got.problem)
	}
	if err != nil {
		return response{body: err.Error()}
	}
	if got.isOverloaded() {
		timedOut.Store(r.id, true)
	}
	return got
}

func (r response) isOverloaded() bool {
	return r.problem.Code == "database_unavailable" || r.problem.Code == "server_busy"
}

// timedOut has the ID of each request or job that found the server or database unavailable. On a busy machine any
// claim may time out and still commit. It then holds its key until the package has cancelled it in the background.
var timedOut sync.Map

func hasTimedOut(id string) bool {
	_, found := timedOut.Load(id)
	return found
}

// send sends a request whose key no attempt should hold. It retries 409 key_in_progress only if a claim of that key
// has timed out.
func (s *target) send(ctx context.Context, r request) response {
	return s.sendWithRetries(ctx, r, func() bool { return hasTimedOut(r.id) })
}

// sendWhileHeld is for a test that expects an earlier attempt to hold the key for a moment longer.
func (s *target) sendWhileHeld(ctx context.Context, r request) response {
	return s.sendWithRetries(ctx, r, func() bool { return true })
}

// sendDuplicate is for a test that expects 409 key_in_progress, so it never retries that response.
func (s *target) sendDuplicate(ctx context.Context, r request) response {
	return s.sendWithRetries(ctx, r, func() bool { return false })
}

// sendWithRetries retries while the server is overloaded, and retries 409 key_in_progress if mayBeHeld allows it.
func (s *target) sendWithRetries(ctx context.Context, r request, mayBeHeld func() bool) response {
	pause := 50 * time.Millisecond
	for began := time.Now(); ; time.Sleep(pause) {
		pause = min(pause*3/2, 3*time.Second) // fifty clients that never back off keep a busy server overloaded
		got := s.sendOnce(ctx, r)
		isHeld := got.problem.Code == "key_in_progress" && mayBeHeld() && time.Since(began) < lessThanLease
		if !isHeld && !got.isOverloaded() || time.Since(began) > patience {
			return got
		}
	}
}

// expect sends a request repeatedly, and checks the summary of each response. For example, expect(t, r, "201", "201
// replay") sends r twice. It returns the last response.
func (s *target) expect(t *testing.T, r request, summaries ...string) (got response) {
	t.Helper()
	for _, summary := range summaries {
		got = s.send(t.Context(), r).expect(t, summary)
	}
	return got
}

// sendPaused sends a request and returns once its handler is waiting for the provider. finish lets the handler
// continue.
func (s *target) sendPaused(ctx context.Context, t *testing.T, r request) (finish func() response) {
	t.Helper()
	resume, result := s.psp.pause(t, r.id), make(chan response, 1) //nolint:contextcheck // the pause must outlive a cancelled request
	go func() { result <- s.send(ctx, r) }()
	await(t, "the provider is called", func() bool {
		if len(result) > 0 {
			require.Fail(t, "the handler did not run", "%v", <-result)
		}
		return len(s.psp.charges(r.id)) > 0
	})
	return func() response {
		resume()
		return <-result
	}
}

// sendRaw opens a TCP connection, and writes the request line, the headers and then the rest of the request. That last
// part must include the empty line that ends the headers.
func (s *target) sendRaw(t *testing.T, r request, rest string) net.Conn {
	conn, err := (&net.Dialer{}).DialContext(t.Context(), "tcp", s.Address)
	require.NoError(t, err)
	t.Cleanup(func() { _ = conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(patience)))
	var head strings.Builder
	require.NoError(t, r.header.Write(&head))
	_, err = fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: shop\r\n%s%s", r.path, &head, rest)
	require.NoError(t, err)
	return conn
}
