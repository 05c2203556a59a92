//go:build slow && manual

package upgrade

import (
	"context"
	"flag"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"
)

var largeOrders = flag.Int("orders", 10_000, "how many paid orders TestLargeInstallation migrates")

// fill stores paid orders as schema version 3 has them, each with its key and the
// response under it, its charge, journal and message. One in 20 was refunded, one in
// 100 waits for its buyer.
const fill = `
INSERT INTO guard.idempotency_keys (scope, key, request_path, request_hash, fence, response_status, response_headers, response_body,
    locked_at, lease_until, completed_at, created_at, expires_at)
SELECT 'shop', 'old-' || n, 'POST /v1/charges', sha256(n::text::bytea), 1, 201, '{"Content-Type": "application/json"}',
       convert_to(repeat(md5(n::text), 10), 'UTF8'), d.at, d.at, d.at, d.at, d.at + interval '90 days'
  FROM generate_series(1, $1::int) AS n, LATERAL (SELECT now() - n * interval '2 seconds') AS d (at);
INSERT INTO payments.orders (order_id, merchant, amount, currency, status, paid_charge_id, created_at, updated_at)
SELECT 'old-' || n, 'shop', 1000, 'CNY', CASE WHEN n % 100 = 0 THEN 'processing' WHEN n % 20 = 1 THEN 'partially_refunded' ELSE 'paid' END,
       CASE WHEN n % 100 > 0 THEN 'ch_' || md5(n::text) END, d.at, d.at
  FROM generate_series(1, $1::int) AS n, LATERAL (SELECT now() - n * interval '2 seconds') AS d (at);
INSERT INTO payments.charges (charge_id, order_id, merchant, idempotency_key, fence, provider, method, amount, currency, attempt, status,
    trade_no, next_action, due_at, created_at, updated_at)
SELECT 'ch_' || md5(n::text), 'old-' || n, 'shop', 'old-' || n, 1, 'wechat', '', 1000, 'CNY', 1,
       CASE WHEN n % 100 = 0 THEN 'pending' ELSE 'succeeded' END, 't' || n, '{"code_url": "weixin://wxpay/bizpayurl?pr=abcdefg"}',
       CASE WHEN n % 100 = 0 THEN now() + interval '1 hour' END, d.at, d.at
  FROM generate_series(1, $1::int) AS n, LATERAL (SELECT now() - n * interval '2 seconds') AS d (at);
INSERT INTO payments.refunds (refund_id, order_id, charge_id, merchant, idempotency_key, fence, amount, currency, status, trade_no,
    created_at, updated_at)
SELECT 'rf_' || md5(n::text), 'old-' || n, 'ch_' || md5(n::text), 'shop', 'refund-' || n, 0, 300, 'CNY', 'succeeded', 'r' || n, now(), now()
  FROM generate_series(1, $1::int, 20) AS n;
INSERT INTO payments.journal (order_id, charge_id, event, at)
SELECT 'old-' || n, 'ch_' || md5(n::text), e, now()
  FROM generate_series(1, $1::int) AS n, unnest('{charge_started,charge_pending,notified,charge_succeeded}'::text[]) AS e;
INSERT INTO payments.outbox (order_id, kind, created_at, due_at, delivered_at)
SELECT 'old-' || n, 'order_confirmation', now(), now(), now() FROM generate_series(1, $1::int) AS n;`

// TestLargeInstallation measures what an upgrade costs those who pay meanwhile:
//
//	go test -tags slow,manual ./internal/lab/upgrade -run TestLargeInstallation -orders 1000000 -timeout 1h -v
func TestLargeInstallation(t *testing.T) {
	r := startReleased(t, Releases[0])
	// What was at its provider when the tables changed may have to be asked about.
	r.again = append(r.again, http.StatusGatewayTimeout)
	conn := r.db.Conn(t)
	for _, statement := range statements(fill) {
		_, err := conn.Exec(t.Context(), statement, *largeOrders)
		require.NoError(t, err, statement)
	}
	_, err := conn.Exec(t.Context(), "VACUUM ANALYZE")
	require.NoError(t, err)

	shopping, close := context.WithCancel(t.Context())
	defer close()
	var everybody sync.WaitGroup
	for i := range *clients {
		everybody.Go(func() { r.shop(t.Context(), shopping, i) })
	}
	time.Sleep(*rollFor)
	usual := time.Duration(r.longest.Swap(0))
	migrating, migrated := context.WithCancel(t.Context())
	locked := make(chan time.Duration)
	go func() { locked <- longestRead(migrating, r.db.Pool(t)) }()
	began := time.Now()
	runCommand(t, r.db, r.newer, "migrate")
	took := time.Since(began)
	migrated()
	kept, held := 0, <-locked
	close()
	everybody.Wait()
	longest := time.Duration(r.longest.Load())
	require.Empty(t, r.faults)
	require.NoError(t, conn.QueryRow(t.Context(), "SELECT count(*) FROM payments.charges WHERE order_id LIKE 'old-%'").Scan(&kept))
	require.Equal(t, *largeOrders, kept)
	t.Logf("%d orders migrated in %s, of which the tables were locked for %s; the longest wait of a client was %s meanwhile and %s before; %d answers said: try again",
		*largeOrders, took.Round(10*time.Millisecond), held.Round(time.Millisecond), longest.Round(time.Millisecond), usual.Round(time.Millisecond), r.busy.Load())
}

// longestRead looks at an order again and again, and tells how long that took at most.
func longestRead(ctx context.Context, pool *pgxpool.Pool) (longest time.Duration) {
	for ctx.Err() == nil {
		began := time.Now()
		_, _ = pool.Exec(context.WithoutCancel(ctx), "SELECT FROM payments.orders WHERE order_id = 'old-1'")
		longest = max(longest, time.Since(began))
		time.Sleep(10 * time.Millisecond)
	}
	return longest
}

// statements are those of an SQL text without quoted semicolons.
func statements(sql string) []string {
	return strings.Split(strings.TrimSuffix(strings.TrimSpace(sql), ";"), ";")
}
