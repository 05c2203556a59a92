package proxy_test

import (
	"context"
	"log/slog"
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

const waitingRoutes = `
defaults: {wait: 50s, timeout: 50s}
routes:
  - {path: /brief, wait: 100ms}
  - {path: /open, guard: "off"}
`

// post sends a request in the background, with the given name as its idempotency key. Like a client, it retries
// after server_busy, which the proxy sends whenever the database stalls on a busy machine.
func (s *setup) post(ctx context.Context, name, path string) <-chan answer {
	result := make(chan answer, 1)
	go func() {
		for deadline := time.Now().Add(patience); ; time.Sleep(time.Second) {
			got, err := s.send(ctx, name, http.MethodPost, path, "{}", http.Header{"Idempotency-Key": {name}, "Authorization": {"alice"}})
			if ctx.Err() == nil {
				assert.NoError(s.t, err)
			}
			if got.code() != "server_busy" || time.Now().After(deadline) {
				result <- got
				return
			}
		}
	}()
	return result
}

// hold sends the first request with the given name as its key, and returns once the upstream has received it. The
// upstream holds that request until the test calls letGo, and then responds with the given status.
func (s *setup) hold(name, path string, status int) <-chan answer {
	s.upstream.plan(name, []reaction{{raw: http11(status, "", "first"), hold: true}, {raw: http11(201, "", "second")}})
	first := s.post(s.t.Context(), name, path)
	<-s.upstream.arrive[name]
	return first
}

// awaitWaiters sends the given number of duplicates, and returns when all of them wait.
func (s *setup) awaitWaiters(ctx context.Context, name string, count int) (results []<-chan answer) {
	for i := range count {
		results = append(results, s.post(ctx, name, "/pay"))
		s.expectWaiters(i + 1)
	}
	return results
}

func (s *setup) expectWaiters(count int) {
	require.Eventually(s.t, func() bool { return s.handler.CountWaiting() == count }, patience, time.Millisecond)
}

func TestDuplicateWaitsForTheFirstRequest(t *testing.T) {
	t.Parallel()
	s := newSetup(t, waitingRoutes)
	for name, c := range map[string]struct {
		first, status int
		body          string
		forwarded     int
	}{
		"stored":   {303, 303, "first", 1},
		"released": {429, 201, "second", 2},
		"in doubt": {502, 409, "outcome_unknown", 1},
	} {
		first := s.hold(name, "/pay", c.first)
		duplicates := s.awaitWaiters(t.Context(), name, 3)
		s.upstream.letGo(name)
		require.Equal(t, c.first, (<-first).status, name)
		for _, duplicate := range duplicates {
			got := <-duplicate
			require.Equal(t, c.status, got.status, name)
			require.Contains(t, got.body, c.body, name)
		}
		require.Len(t, s.upstream.requests(name), c.forwarded, name)
		s.expectWaiters(0)
	}
}

func TestWaitEnds(t *testing.T) {
	t.Parallel()
	s := newSetup(t, waitingRoutes)
	first := s.hold("time", "/brief", 201)
	require.Equal(t, "key_in_progress", (<-s.post(t.Context(), "time", "/brief")).code())
	s.upstream.letGo("time")
	<-first

	first = s.hold("client", "/pay", 429)
	ctx, leave := context.WithCancel(t.Context())
	s.awaitWaiters(ctx, "client", 1)
	leave()
	s.expectWaiters(0)
	s.upstream.letGo("client")
	<-first
	require.Len(t, s.upstream.requests("client"), 1, "a client that left does not run the request")
}

func TestWaitersStarveNobody(t *testing.T) {
	t.Parallel()
	s := newService(t)
	s.tune = func(config *pgxpool.Config) { config.MaxConns = 5 }
	s.serve(s.upstream.server.URL, waitingRoutes, slog.New(slog.DiscardHandler))
	first := s.hold("key", "/pay", 201)
	duplicates := s.awaitWaiters(t.Context(), "key", 256)
	require.Equal(t, "key_in_progress", (<-s.post(t.Context(), "key", "/pay")).code(), "one more is refused at once")
	for _, path := range []string{"/open", "/pay"} {
		s.upstream.plan(path, []reaction{{raw: http11(201, "", "other")}})
		require.Equal(t, "other", (<-s.post(t.Context(), path, path)).body)
	}
	s.upstream.letGo("key")
	for _, result := range append(duplicates, first) {
		require.Equal(t, "first", (<-result).body)
	}
	require.Len(t, s.upstream.requests("key"), 1)
}
