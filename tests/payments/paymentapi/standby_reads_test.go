//go:build slow

package paymentapi_test

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/replication"
)

// listReadsThatNeverWait returns the routes that the manual names as exceptions to the wait for the standby.
func listReadsThatNeverWait(t *testing.T) (routes []string) {
	t.Helper()
	page, err := os.ReadFile("../../../docs/limits.md")
	require.NoError(t, err)
	exceptions := regexp.MustCompile(`(?s)\n## Synchronous standby\n.*?exceptions:\n\n(.*?)\n\n`).FindSubmatch(page)
	require.NotNil(t, exceptions, "the section on the synchronous standby has no list of exceptions")
	for _, match := range regexp.MustCompile("`GET (/[^`]*)`").FindAllSubmatch(exceptions[1], -1) {
		routes = append(routes, string(match[1]))
	}
	return routes
}

// No response may report a result that a failover could lose (fault pattern FF-34).
func TestEveryReadWaitsForTheStandby(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.Durable())
	db := server.New(t)
	h := setupOn(t, db.URL, db.AppURL)
	h.paidOrder("paid", 1000)
	h.expect(http.StatusCreated, h.post("/v1/refunds", "k1", refundBody("paid", "r1", 300)))
	h.putStock("tea", 1)
	h.expect(http.StatusOK, h.get("/v1/events")) // The first read numbers the events, and a write always waits.
	examples := strings.NewReplacer(
		"/orders/{id}", "/orders/paid", "/refunds/{id}", "/refunds/r1", "{sku}", "tea",
		"/charges/{id}", fmt.Sprint("/charges/", h.column("charges", "charge_id")[0]))
	described, err := description()
	require.NoError(t, err)
	waits := map[string]bool{"/v1/orders?status=paid": true, "/v1/orders?status=processing": true}
	for route, item := range described.model.Paths.Map() {
		if item.Get != nil {
			waits[examples.Replace(route)] = true
		}
	}
	for _, route := range listReadsThatNeverWait(t) {
		require.Contains(t, waits, examples.Replace(route), "the manual names a route that openapi.yaml lacks")
		waits[examples.Replace(route)] = false
	}
	for path := range waits {
		h.expect(http.StatusOK, h.get(path))
	}

	db.LoseStandby(t)
	// Otherwise the database cannot be dropped.
	t.Cleanup(func() { _ = replication.Await(context.Background(), server, "") })
	for path, mustWait := range waits {
		statuses := make(chan int, 1)
		go func() {
			got, _ := h.send(t.Context(), http.MethodGet, path, "", nil)
			statuses <- got.status
		}()
		// Cancelling each wait saves waiting for the server's timeout.
		for len(statuses) == 0 {
			h.exec("SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
			time.Sleep(10 * time.Millisecond)
		}
		require.Equal(t, map[bool]int{true: http.StatusServiceUnavailable, false: http.StatusOK}[mustWait], <-statuses, path)
	}
}
