//go:build slow

package paymentapi_test

import (
	"context"
	"fmt"
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/replication"
)

// Fault pattern FF-33: a commit that waits for an unavailable standby keeps its locks. A request that needs one of
// those locks must be told that the database is unavailable, not that the order is busy.
func TestFF33_LockedByACommitThatWaits(t *testing.T) {
	t.Parallel()
	server := pgtest.Server(t, pgtest.Durable())
	db := server.New(t)
	h := setupOn(t, db.URL, db.AppURL+"&pool_max_conns=20&pool_min_conns=12") // enough connections that each first call commits by itself
	plain := func(id string) string { return fmt.Sprintf(`{"order_id":%q,"amount":1000,"currency":"CNY"}`, id) }
	for _, id := range []string{"charged", "clicked", "ended"} {
		require.Equal(t, http.StatusCreated, h.post("/v1/orders", id, plain(id)).status)
	}
	h.paidOrder("paid", 1000)
	type call struct{ path, key, body string }
	tests := map[string]struct{ first, second call }{
		"another charge":        {call{"/v1/charges", "c1", chargeBody("charged", 1000)}, call{"/v1/charges", "c2", chargeBody("charged", 1000)}},
		"the same charge again": {call{"/v1/charges", "d1", chargeBody("clicked", 1000)}, call{"/v1/charges", "d1", chargeBody("clicked", 1000)}},
		"another refund":        {call{"/v1/refunds", "r1", refundBody("paid", "", 300)}, call{"/v1/refunds", "r2", refundBody("paid", "", 200)}},
		"the same order again":  {call{"/v1/orders", "o1", plain("new")}, call{"/v1/orders", "o1", plain("new")}},
		"the order's end":       {call{"/v1/charges", "e1", chargeBody("ended", 1000)}, call{"/v1/orders/ended/cancel", "", ""}},
	}
	waiting := func() int { return h.sum("SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'") }
	// Wait until the pool's connections are open. A request waits only one second for a connection, and opening one
	// can take longer on a busy machine.
	require.Eventually(t, func() bool { return h.pool.Stat().IdleConns() >= 12 }, time.Minute, time.Millisecond)
	db.LoseStandby(t)
	// Stop waiting for the standby, so that the database can be dropped.
	t.Cleanup(func() { _ = replication.Await(context.Background(), server, "") })

	var running sync.WaitGroup
	defer running.Wait()
	for _, test := range tests {
		running.Go(func() {
			got, err := h.send(context.WithoutCancel(t.Context()), http.MethodPost, test.first.path, test.first.body, key(test.first.key))
			t.Logf("first call %s: %d %s %v", test.first.key, got.status, got.body, err)
		})
	}
	require.Eventually(t, func() bool { return waiting() == len(tests) }, time.Minute, time.Millisecond)
	for name, test := range tests {
		running.Go(func() {
			got, err := h.send(context.WithoutCancel(t.Context()), http.MethodPost, test.second.path, test.second.body, key(test.second.key))
			if err != nil || got.status != http.StatusServiceUnavailable || got.header.Get("Retry-After") == "" {
				t.Errorf("%s: %d %s %v", name, got.status, got.body, err)
			}
		})
	}
}
