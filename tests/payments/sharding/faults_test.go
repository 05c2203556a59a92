//go:build citus

package sharding

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/replication"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

func TestRequestsStayOnOneWorker(t *testing.T) {
	p := newDistributed(t, 4)
	// Turn off Citus's periodic cleanup, so that every later two-phase commit leaves a row in pg_dist_transaction.
	for node := range p.Nodes {
		p.query(node, "ALTER SYSTEM SET citus.recover_2pc_interval = -1")
		p.query(node, "SELECT pg_reload_conf(), recover_prepared_transactions()")
	}
	listTwoPhase := func() (all string) {
		for node := range p.Nodes {
			all += p.query(node, "SELECT gid FROM pg_dist_transaction")
		}
		return all
	}
	servers := []*demoenv.Server{p.serve(0), p.serve(1)}
	for _, s := range p.shops {
		p.run("stock", "set", "tea", "100", "--merchant", s.name)
		for i := range 16 {
			order := fmt.Sprint("order-", i)
			if i >= 8 {
				s.insist(servers[i%2], request{"/v1/orders", order, `{"order_id":"` + order + `","amount":1000,"currency":"USD","items":[{"sku":"tea","quantity":1}]}`})
			}
			s.buy(servers[i%2], order)
		}
		p.await("the provider's webhooks", func() bool {
			return p.query(0, "SELECT count(DISTINCT order_id) FROM payments.journal WHERE merchant = '%s' AND event = 'notified'", s.name) == "16"
		})
		s.audit()
	}
	require.Empty(t, listTwoPhase())
	require.NotContains(t, p.readLog(0)+p.readLog(1), `"level":"ERROR"`)
	p.query(0, "UPDATE payments.inventory SET on_hand = on_hand")
	require.NotEmpty(t, listTwoPhase(), "a two-phase commit would be seen")

	s := p.shops[1]
	_, body := s.send(servers[1], refund("order-1", "back-order-0"))
	require.Contains(t, body, "refund_mismatch", "a refund ID is unique across orders")

	p.query(0, "SELECT payments.create_api_key(sha256('sk_unlisted'), 'unlisted')")
	_, body = (&shop{platform: p, name: "unlisted"}).send(servers[0], charge("order-0"))
	require.Contains(t, body, "not in the merchants file")

	_, err := p.connect(0, server).Exec(t.Context(),
		"BEGIN; SELECT payments.start_charge('shop', 'k', 'p', sha256(''), 'o', 'ch_1', 'stripe', 1, 'USD', 'o', 'o', true)")
	require.ErrorContains(t, err, "57P03", "a call that is not delegated is refused")

	_, err = p.connect(2, "").Exec(t.Context(), "BEGIN; SELECT 1 FROM payments.orders WHERE merchant = '"+s.name+"' FOR UPDATE")
	require.NoError(t, err)
	status, body := s.send(servers[0], refund("order-1", "locked"))
	require.Equal(t, http.StatusConflict, status, "lock_timeout applies on the worker: %s", body)
}

func TestCrashesAndMovesUnderTraffic(t *testing.T) {
	p := newDistributed(t, 4)
	healthy, hit := p.shops[0], p.shops[1]
	first := p.serve(0)
	stop := p.startTraffic(first, p.serve(1))
	hit.awaitProgress()

	t.Log("add a worker and move a merchant to it")
	require.NoError(t, p.StartNode(t.Context()))
	p.join(3)
	require.Contains(t, p.runDoctor(), "it has no recovery tables")
	p.run("migrate")
	require.NotContains(t, p.runDoctor(), "citus_")
	p.query(0, "%s", testenv.ShortenLostRefundWaitSQL)
	shard := p.query(0, "SELECT isolate_tenant_to_new_shard('payments.orders', '%s', 'CASCADE', 'block_writes')", hit.name)
	p.query(0, "SELECT citus_move_shard_placement(%s, %s, %s, 'force_logical')", shard, p.spell(2), p.spell(3))
	require.Equal(t, 3, p.findNode(hit.name))
	hit.awaitProgress()

	t.Log("kill that worker")
	p.Nodes[3].Kill()
	p.await("503", func() bool {
		status, _ := hit.send(first, refund("none", "none"))
		return status == http.StatusServiceUnavailable
	})
	healthy.awaitProgress()
	healthy.requireBackgroundWork(first)
	p.run("healthcheck", first.URL()+"/readyz")
	require.Contains(t, p.runDoctor(), "citus_node")
	output, err := p.try("reconcile")
	require.Error(t, err)
	require.Contains(t, output, "its merchants were left out")
	require.NoError(t, p.Nodes[3].Restart(t.Context()))
	hit.awaitProgress()

	t.Log("kill the coordinator")
	p.Nodes[0].Kill()
	require.NoError(t, p.Nodes[0].Restart(t.Context()))
	hit.awaitProgress()
	healthy.awaitProgress()

	stop()
	hit.audit()
	healthy.audit()
	require.EqualValues(t, 1, hit.countWebhooks("recovery_started"))
	require.Zero(t, healthy.countWebhooks("recovery_started"))
}

// requireBackgroundWork checks that three background tasks still run: order expiry, the reconciler and the purge. It
// makes one row due for each task, and checks that the row gets processed.
func (s *shop) requireBackgroundWork(to *demoenv.Server) {
	s.t.Helper()
	s.insist(to, request{"/v1/orders", "expiring", `{"order_id":"expiring","amount":1000,"currency":"USD"}`})
	s.query(0, `UPDATE payments.orders SET expires_at = now(), due_at = now() WHERE merchant = '%s' AND order_id = 'expiring';
		UPDATE payments.movements SET due_at = now(), rechecks = 1 WHERE merchant = '%[1]s' AND order_id = 'order-0-0' AND kind = 'charge';
		UPDATE guard.idempotency_keys SET expires_at = now() WHERE scope = '%[1]s' AND key = 'expiring'`, s.name)
	s.await("expiry", func() bool { return s.countWebhooks("order_closed") == 1 })
	s.await("the reconciler", func() bool {
		return s.query(0, "SELECT max(rechecks) FROM payments.movements WHERE merchant = '%s' AND order_id = 'order-0-0'", s.name) == "0"
	})
	s.query(1, "CALL guard.purge()")
	require.Empty(s.t, s.query(0, "SELECT state FROM guard.inspect('%s', 'expiring')", s.name))
}

func TestWorkerWithoutItsSynchronousStandby(t *testing.T) {
	p := newDistributed(t, 2)
	healthy, hit := p.shops[0], p.shops[1]
	servers := []*demoenv.Server{p.serve(0), p.serve(1), p.serve(2)}
	hit.buy(servers[0], "before")
	hit.audit()
	(&pgtest.DB{URL: p.urlOf(2, "")}).LoseStandby(t)

	// If a commit's wait for the standby is cancelled, the commit succeeds with only a warning. Citus must pass that
	// warning on, so that payonce responds 503.
	ctx, stopCancelling := context.WithCancel(t.Context())
	defer stopCancelling()
	admin := p.connect(2, "")
	var cancelling, sending sync.WaitGroup
	cancelling.Go(func() {
		for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
			_, _ = admin.Exec(ctx, "SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
		}
	})
	for i, to := range servers {
		id := fmt.Sprint("away-", i)
		for _, r := range []request{charge(id), charge("before"), refund("before", "away"),
			{"/v1/orders", id, `{"order_id":"unpaid-` + id + `","amount":1,"currency":"USD"}`}} {
			sending.Go(func() {
				status, body := hit.send(to, r)
				assert.Equal(t, http.StatusServiceUnavailable, status, "%s through node %d: %s", r.Key, i, body)
			})
		}
	}
	sending.Wait()
	stopCancelling()
	cancelling.Wait()
	status, body := hit.send(servers[0], charge("waiting"))
	require.Equal(t, http.StatusServiceUnavailable, status, body)
	healthy.buy(servers[0], "meanwhile")
	healthy.audit()
	require.Len(t, hit.simulator.Ledger(), 2, "no money moved")

	require.NoError(t, replication.Await(t.Context(), p.Nodes[2], ""))
	hit.buy(servers[0], "away-0")
	hit.audit()
}

func TestPromotedWorkerRecoversLostCommits(t *testing.T) {
	p := newDistributed(t, 2)
	healthy, hit := p.shops[0], p.shops[1]
	to := p.serve(1) // this server gets no webhooks, so only loss detection can prevent a second payment
	hit.buy(to, "kept")
	require.NoError(t, p.StartStandby(t.Context(), p.Nodes[2], "standby"))
	require.NoError(t, replication.Promote(t.Context(), p.Nodes[3]))
	hit.buy(to, "lost")
	p.Nodes[2].Kill()
	p.query(0, "SELECT citus_update_node(nodeid, %s) FROM pg_dist_node WHERE (nodename, nodeport) = (%s)", p.spell(3), p.spell(2))

	again := charge("lost")
	again.Key = "another key"
	var body string
	p.await("a decision", func() bool {
		_, body = hit.send(to, again)
		return !strings.Contains(body, `"same_key"`)
	})
	require.Contains(t, body, "order_paid")
	hit.insist(to, charge("lost"))
	hit.insist(to, refund("lost", "back-lost"))
	hit.audit()
	healthy.buy(to, "meanwhile")
	require.Equal(t, "lost", p.query(0, "SELECT order_id FROM payments.journal WHERE event = 'charge_adopted'"))
	require.Contains(t, p.runDoctor(), "recovery_open")
	require.Contains(t, p.run("recover"), "lost")

	const countOpen = "SELECT count(*) FROM payments.recoveries WHERE ended_at IS NULL"
	require.Equal(t, "01", p.query(1, countOpen)+p.query(3, countOpen), "only the promoted worker has a window")
	p.query(0, "SELECT payments.open_recovery(now())")
	require.Equal(t, "11", p.query(1, countOpen)+p.query(3, countOpen))
	p.query(0, "SELECT payments.end_recovery()")
	require.Equal(t, "00", p.query(1, countOpen)+p.query(3, countOpen))
}
