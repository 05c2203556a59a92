package proxy_test

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// step is one action in a test case. It sends a request, unless operator, letGo or collect is set. By default the
// request is POST /pay, with the case's name as its idempotency key.
type step struct {
	method, path, body string
	// header has additional headers. An "Idempotency-Key" entry without a value
	// sends no key.
	header http.Header
	// raw, if set, is written to the socket as the whole request. KEY in it is replaced with the case's name.
	raw string
	// done makes the client close its sending half of the connection after it has written the `raw` request.
	done bool

	// background sends the request without waiting for the response. A later step that sets `collect` checks that
	// response.
	background, collect bool
	// hangup makes the client disconnect once the upstream has the request.
	hangup bool
	// letGo releases the upstream's held response.
	letGo bool
	// operator names an operator's action on the key.
	operator string

	want want
}

// want is the expected result of a step.
type want struct {
	status int
	// code is the expected problem code.
	code string
	// body is the expected body. If it is "", the body is not checked. To expect an empty body, use the constant
	// `none`.
	body     string
	replayed bool
	header   map[string]string
	absent   []string
	trailer  map[string]string
	early    []int
	broken   bool
}

const none = "\x00none"

// conformance is one case.
type conformance struct {
	upstream []reaction
	steps    []step
	// runs is how often the upstream must have got a request.
	runs int
	// check looks at what the upstream got.
	check func(t *testing.T, got []seen)
}

func (s *setup) run(t *testing.T, name string, c conformance) {
	t.Helper()
	s.upstream.plan(name, c.upstream)
	defer s.upstream.letGo(name)
	pending := make(chan answer, 1)
	for number, step := range c.steps {
		switch {
		case step.letGo:
			s.upstream.letGo(name)
			continue
		case step.operator != "":
			s.operate(name, step.operator)
			continue
		case step.collect:
			select {
			case got := <-pending:
				step.want.check(t, number, got)
			case <-time.After(patience):
				t.Fatalf("step %d: no answer", number)
			}
			continue
		case step.background, step.hangup:
			ctx, cancel := context.WithCancel(t.Context())
			arrived := s.upstream.arrived(name)
			for len(arrived) > 0 {
				<-arrived
			}
			go func() {
				got, _ := s.perform(ctx, name, step)
				pending <- got
			}()
			select {
			case <-arrived:
			case <-time.After(patience):
				t.Fatalf("step %d: the upstream got no request", number)
			}
			if step.hangup {
				cancel()
				<-pending
			}
			t.Cleanup(cancel)
			continue
		}
		got, err := s.performed(t.Context(), name, step)
		require.NoError(t, err, "step %d", number)
		step.want.check(t, number, got)
	}
	got := s.upstream.requests(name)
	require.Len(t, got, c.runs, "requests at the upstream")
	if c.check != nil {
		c.check(t, got)
	}
}

func (u *upstream) arrived(name string) chan struct{} {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.arrive[name]
}

// performed sends a step's request. Like a real client, it retries while the response is key_in_progress, unless the
// step expects that response.
func (s *setup) performed(ctx context.Context, name string, step step) (answer, error) {
	got, err := s.perform(ctx, name, step)
	for until := time.Now().Add(patience); got.code() == "key_in_progress" && step.want.code != "key_in_progress" &&
		time.Now().Before(until); time.Sleep(20 * time.Millisecond) {
		got, err = s.perform(ctx, name, step)
	}
	return got, err
}

func (s *setup) perform(ctx context.Context, name string, step step) (answer, error) {
	if step.raw != "" {
		text := strings.ReplaceAll(step.raw, "KEY", name)
		method, _, _ := strings.Cut(text, " ")
		return s.rawRequest(ctx, text, method, step.done)
	}
	method, path := step.method, step.path
	if method == "" {
		method = http.MethodPost
	}
	if path == "" {
		path = "/pay"
	}
	header := http.Header{"Idempotency-Key": {name}}
	maps.Copy(header, step.header)
	if len(header["Idempotency-Key"]) == 0 {
		delete(header, "Idempotency-Key")
	}
	return s.send(ctx, name, method, path, step.body, header)
}

func (w want) check(t *testing.T, number int, got answer) {
	t.Helper()
	require.Equal(t, w.status, got.status, "status of step %d: %.300q", number, got.body)
	require.Equal(t, w.code, got.code(), "code of step %d", number)
	require.Equal(t, w.broken, got.broken, "cut in step %d", number)
	switch w.body {
	case "":
	case none:
		require.Empty(t, got.body, "body of step %d", number)
	default:
		require.True(t, w.body == got.body, "body of step %d: %.200q, not %.200q", number, got.body, w.body)
	}
	if w.replayed {
		require.Equal(t, "true", got.header.Get("Idempotency-Replayed"), "step %d", number)
	} else {
		require.NotContains(t, got.header, "Idempotency-Replayed", "step %d", number)
	}
	for name, value := range w.header {
		require.Equal(t, value, strings.Join(got.header.Values(name), ", "), "%s in step %d", name, number)
	}
	for _, name := range w.absent {
		require.NotContains(t, got.header, name, "step %d", number)
	}
	for name, value := range w.trailer {
		require.Equal(t, value, got.trailer.Get(name), "trailer %s in step %d", name, number)
	}
	require.Equal(t, w.early, got.early, "informational answers of step %d", number)
	require.LessOrEqual(t, len(got.header.Values("X-Request-Id")), 1, "step %d", number)
}

const routes = `
service: shop
defaults:
  scope: header:X-Merchant
  anonymous: true
  timeout: 15s
routes:
  - {path: /optional, guard: optional}
  - {path: /optional/known, guard: optional, anonymous: false}
  - {path: /optional/jwt, guard: optional, anonymous: false, scope: "jwt:X-Verified"}
  - {path: /tenants, anonymous: false, scope: [header:X-Merchant, optional-header:X-Org-Id]}
  - {path: /off, guard: off}
  - {path: /post-only, methods: [post], guard: off}
  - {path: /json, fingerprint: json}
  - {path: /fields, fingerprint: fields, fingerprint_fields: [/amount, /to/account]}
  - {path: /fast, timeout: 1s}
  - {path: /fast/idempotent, timeout: 1s, upstream_idempotent: true}
  - {path: /idempotent, upstream_idempotent: true}
  - {path: /small, answer_limit: 1000}
  - {path: /tiny, request_limit: 10}
  - {path: /known, anonymous: false}
  - {path: /jwt, anonymous: false, scope: "jwt:X-Verified"}
  - {path: /fixed, scope: "fixed:all"}
  - {path: /headers, store_headers: [x-cost, Cache-Control, Digest]}
  - {path: /short, lease: 3s}
  - {path: /strict/pay}
  - {path: "/strict/{rest:.*}", guard: off}
  - {path: /ends/idempotent, upstream_idempotent: true, ends: {cut: release}}
  - path: /ends
    timeout: 1s
    ends: {"500": store, 4xx: release, "404": store, "503": store, cut: release, timeout: release}
`

// This test runs the conformance cases with tracing on, because tracing must not change what the proxy forwards.
// TestCommand covers the proxy with tracing off.
func TestConformance(t *testing.T) {
	t.Parallel()
	s := newService(t)
	traced(t, s)
	s.serve(s.upstream.server.URL, routes, slog.New(slog.DiscardHandler))
	s.conform(t)
}

func (s *setup) conform(t *testing.T) {
	t.Helper()
	for _, cases := range []map[string]conformance{
		keyCases(), scopeCases(), fingerprintCases(), codingCases(), replayCases(), endCases(), doubtCases(), sizeCases(), protocolCases(),
	} {
		for name, c := range cases {
			t.Run(name, func(t *testing.T) {
				t.Parallel()
				s.run(t, name, c)
			})
		}
	}
}
