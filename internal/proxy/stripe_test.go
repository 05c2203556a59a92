//go:build slow

package proxy_test

import (
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"
	stripe "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/psptest"
	"github.com/payonce/payonce/internal/testkit/relay"
)

// chance is a seeded source of random numbers that is safe for concurrent use.
type chance struct {
	mu     sync.Mutex
	source *rand.Rand
}

func (c *chance) oneIn(n int) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.source.IntN(n) == 0
}

// counted sits between the proxy and the service. It counts the requests by
// key, and cuts some connections once the service has done its work.
type counted struct {
	service http.Handler
	chance  *chance
	mu      sync.Mutex
	work    map[string]int
	cuts    int
}

func (c *counted) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	c.mu.Lock()
	c.work[r.Header.Get("Idempotency-Key")]++
	c.mu.Unlock()
	if c.chance.oneIn(8) {
		c.service.ServeHTTP(httptest.NewRecorder(), r)
		c.mu.Lock()
		c.cuts++
		c.mu.Unlock()
		panic(http.ErrAbortHandler)
	}
	c.service.ServeHTTP(w, r)
}

// badNetwork is a TCP relay in front of the proxy that loses one connection in
// four: half of them before the request gets through, half before the response.
func badNetwork(t *testing.T, target string, chance *chance) (address string, lost *atomic.Int64) {
	t.Helper()
	lost = &atomic.Int64{}
	cut := relay.Inspect(func() error { return net.ErrClosed })
	network, err := relay.Intercept(t.Context(), func() (requests, responses relay.Copier) {
		lose, early := chance.oneIn(4), chance.oneIn(2)
		if !lose {
			return io.Copy, io.Copy
		}
		lost.Add(1)
		if early {
			return cut, io.Copy
		}
		return io.Copy, cut
	}, target)
	require.NoError(t, err)
	t.Cleanup(network.Close)
	return network.Address(), lost
}

// Stripe's unmodified client talks to Stripe's unmodified mock through the proxy, on a network that loses requests
// and responses. However often the client retries, each operation reaches the mock once.
func TestStripeClientThroughTheProxy(t *testing.T) {
	t.Parallel()
	const seed = 20261207
	random := &chance{source: rand.New(rand.NewPCG(seed, 0))}
	toMock := httputil.NewSingleHostReverseProxy(psptest.StartStripeMock(t, "../.."))
	toMock.Transport = &http.Transport{} // the shared one may have stale connections to this port
	service := &counted{service: toMock, chance: random, work: map[string]int{}}
	upstream := httptest.NewServer(service)
	t.Cleanup(upstream.Close)
	s := &setup{t: t, db: pgtest.New(t)}
	s.serve(upstream.URL, "", slog.New(slog.DiscardHandler))
	address, lost := badNetwork(t, s.address, random)

	transport := &http.Transport{DisableKeepAlives: true}
	backends := stripe.NewBackendsWithConfig(&stripe.BackendConfig{
		URL: stripe.String("http://" + address), HTTPClient: &http.Client{Transport: transport, Timeout: patience},
		MaxNetworkRetries: stripe.Int64(8), LeveledLogger: &stripe.LeveledLogger{Level: stripe.LevelNull},
	})
	client := stripe.NewClient("sk_test_123", stripe.WithBackends(backends))

	const requests = 60
	var done, unknown atomic.Int64
	var clients sync.WaitGroup
	for range requests {
		clients.Go(func() {
			intent, err := client.V1PaymentIntents.Create(t.Context(), &stripe.PaymentIntentCreateParams{
				Amount: stripe.Int64(1000), Currency: stripe.String("usd"),
			})
			switch {
			case err == nil && strings.HasPrefix(intent.ID, "pi_"):
				done.Add(1)
			default:
				unknown.Add(1)
			}
		})
	}
	clients.Wait()
	require.Len(t, service.work, requests, "every request has a key of its own, and all arrived")
	for key, times := range service.work {
		require.Equal(t, 1, times, "work done under key %s", key)
	}
	t.Logf("%d requests, %d connections lost before the proxy and %d behind it", requests, lost.Load(), service.cuts)
	require.Positive(t, lost.Load())
	require.Positive(t, service.cuts)
	require.EqualValues(t, requests-service.cuts, done.Load(), "what was not cut behind the proxy has its answer")
	require.EqualValues(t, service.cuts, unknown.Load(), "and what was cut there is not done again")
}
