package payments

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

// busyLister calls a provider that always refuses. Its value is the provider's URL.
type busyLister string

func (url busyLister) ListRefunds(ctx context.Context, _ psp.Trade) ([]psp.Notification, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, string(url), nil)
	if err != nil {
		return nil, err
	}
	response, err := psp.NewClient(http.DefaultClient).Do(request)
	if err != nil {
		return nil, err
	}
	return nil, errors.Join(errors.New(response.Status), response.Body.Close())
}

func TestListOfRefundsWaitsForRetryAfter(t *testing.T) {
	t.Parallel()
	for retryAfter, want := range map[string]int64{"": 2, "3600": 1} {
		var calls atomic.Int64
		provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			calls.Add(1)
			w.Header().Set("Retry-After", retryAfter)
			w.WriteHeader(http.StatusTooManyRequests)
		}))
		t.Cleanup(provider.Close)
		lister := throttledLister{busyLister(provider.URL), newThrottle(psp.Policy{}, slog.New(slog.DiscardHandler))}
		for range 2 {
			_, err := lister.ListRefunds(t.Context(), psp.Trade{})
			require.Error(t, err, "a list that was not read must not look empty")
		}
		require.Equal(t, want, calls.Load(), "Retry-After: %q", retryAfter)
	}
}

func TestASlowdownAndAPauseAreEachLoggedOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var log strings.Builder
		limited := newThrottle(psp.Policy{QueriesPerSecond: 10}, slog.New(slog.NewTextHandler(&log, nil)))
		for _, retryAfter := range []time.Duration{0, 0, 2 * time.Hour, time.Minute} {
			limited.call("close", func() psp.Response { return psp.Response{IsRateLimited: true, RetryAfter: retryAfter} })
		}
		require.Equal(t, 2, strings.Count(log.String(), "level=WARN"))
		require.Contains(t, log.String(), `slows down" operation=query tasks_per_second=5`)
		require.Contains(t, log.String(), `paused" operation=query pause=1h0m0s`)
	})
}
