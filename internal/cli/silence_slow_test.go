//go:build slow

package cli

import (
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/relay"
)

// When the primary database loses power, the connections to it stay open but never respond. New connections reach the
// new primary. Requests and all background jobs must resume without a restart of payonce.
func TestAllWorkResumesAfterConnectionsGoSilent(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	database, err := url.Parse(s.db.AppURL)
	require.NoError(t, err)
	link, err := relay.Start(t.Context(), database.Host)
	require.NoError(t, err)
	t.Cleanup(link.Close)
	database.Host = link.Address()
	query := database.Query()
	query.Set("pool_min_conns", "16")
	query.Set("pool_max_conns", "16")
	database.RawQuery = query.Encode()
	endpoint := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	t.Cleanup(endpoint.Close)
	_, err = s.serve("--database-url", database.String(), "--purge-every", "1s",
		"--outbox-url", endpoint.URL, "--outbox-secret", "whsec_"+strings.Repeat("abcd", 8))
	require.NoError(t, err)
	s.expect(http.StatusCreated, "/v1/charges", "polled", qrCharge("polled"))
	s.expect(http.StatusCreated, "/v1/orders", "expiring", `{"order_id":"expiring","amount":1000,"currency":"CNY"}`)
	conn := s.db.Conn(t)
	holds := func(condition string) func() bool {
		return func() bool { return one(t, conn, "SELECT ("+condition+")::text") == "true" }
	}
	require.Eventually(t, holds("SELECT count(*) = 16 FROM pg_stat_activity WHERE datname = current_database() AND usename = 'payonce_test_app' AND state = 'idle'"),
		2*time.Minute, 50*time.Millisecond)

	link.Silence()
	silenced := time.Now()
	s.payAsBuyer("polled")
	run(t, conn, `UPDATE payments.orders SET expires_at = now(), due_at = now() WHERE order_id = 'expiring';
		UPDATE payments.movements SET due_at = now();
		UPDATE guard.idempotency_keys SET expires_at = now() WHERE key = 'expiring'`)
	waiting := map[string]func() bool{
		"the reconciler": holds("SELECT status = 'paid' FROM payments.orders WHERE order_id = 'polled'"),
		"expiry":         holds("SELECT status = 'closed' FROM payments.orders WHERE order_id = 'expiring'"),
		"webhooks":       holds("SELECT count(delivered_at) > 0 FROM payments.outbox"),
		"the purge":      holds("SELECT count(*) = 0 FROM guard.idempotency_keys WHERE key = 'expiring'"),
		"charges": func() bool {
			status, _ := s.post("/v1/charges", "new", cardCharge("new"))
			return status == http.StatusCreated
		},
	}
	// The relay still acknowledges TCP keepalives, so they do not reveal the dead connections. Only payonce's own
	// deadlines on database calls can get the work going again.
	for giveUp := time.Now().Add(5 * time.Minute); len(waiting) > 0; time.Sleep(200 * time.Millisecond) {
		for work, resumed := range waiting {
			require.True(t, time.Now().Before(giveUp), "%s did not resume", work)
			if resumed() {
				t.Logf("%s resumed after %s", work, time.Since(silenced).Round(time.Second))
				delete(waiting, work)
			}
		}
	}
	require.Equal(t, "2", one(t, conn, "SELECT count(*)::text FROM payments.movements"))
}
