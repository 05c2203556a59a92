//go:build citus

package sharding

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/demoenv"
	"github.com/payonce/payonce/tests/upgrade"
)

const publicFunctions = `SELECT proname FROM pg_proc
	WHERE pronamespace::regnamespace::text IN ('guard', 'payments') AND has_function_privilege('public', oid, 'EXECUTE')`

func (p *platform) digestTables() map[string]string {
	digests := map[string]string{}
	for table := range strings.SplitSeq(p.query(0, `SELECT schemaname || '.' || tablename FROM pg_tables
		WHERE schemaname IN ('guard', 'payments') AND tablename !~ '_\d+$'`), ",") {
		digests[table] = p.query(0, "SELECT count(*) || ' ' || sum(hashtext(t::text)) FROM %s AS t", table)
	}
	return digests
}

func TestReleasedDumpIsUpgradedDistributedAndUsed(t *testing.T) {
	p := newPlatform(t, 4)
	release := upgrade.Releases[slices.IndexFunc(upgrade.Releases, func(r upgrade.Release) bool { return r.Schema == 7 })]
	restoring := p.connect(0, owner)
	_, err := restoring.Exec(t.Context(), "SET citus.enable_ddl_propagation = off")
	require.NoError(t, err)
	require.NoError(t, release.Restore(t.Context(), restoring))
	output, err := p.try("migrate", "--distribute", "--database-url", p.urlOf(1, owner))
	require.Error(t, err)
	require.Contains(t, output, "this database is a Citus worker")
	output, err = p.try("migrate", "--distribute")
	require.Error(t, err)
	require.Contains(t, output, `merchant "shop" has an API key but is not in the --merchants file`)
	s := p.addShop("shop")
	for name := range strings.FieldsSeq(p.query(0, "SELECT string_agg(DISTINCT merchant, ' ') FROM payments.api_keys WHERE merchant <> 'shop'")) {
		p.addShop(name)
	}
	before, cases := p.digestTables(), p.run("cases", "list", "--json")

	t.Log("interrupt the distribution after its first tables")
	_, err = restoring.Exec(t.Context(), "BEGIN; LOCK payments.order_lookups")
	require.NoError(t, err)
	interrupted := make(chan error, 1)
	go func() {
		_, err := p.try("migrate", "--distribute")
		interrupted <- err
	}()
	p.await("the distribution to block", func() bool {
		return len(interrupted) > 0 ||
			p.query(0, "SELECT pg_terminate_backend(pid) FROM pg_locks WHERE relation = 'payments.order_lookups'::regclass AND NOT granted") == "t"
	})
	require.Error(t, <-interrupted)
	require.NoError(t, restoring.Close(t.Context()))
	require.Equal(t, "f", p.query(0, "SELECT guard.is_distributed()"))

	for range 2 {
		require.Contains(t, p.run("migrate", "--distribute"), "distributed by merchant")
	}
	require.Equal(t, before, p.digestTables())
	require.Equal(t, cases, p.run("cases", "list", "--json"))
	require.Empty(t, p.query(1, publicFunctions))
	require.NotRegexp(t, "citus_|check_failed", p.runDoctor())
	_, err = p.connect(0, owner).Exec(t.Context(), "DELETE FROM payments.journal")
	require.ErrorContains(t, err, "IK102")

	for _, order := range []string{"in-doubt", "parted"} {
		_, err := p.shared.Pay(pspsim.Payment{Provider: "wechat", OutTradeNo: order, Amount: 1000, Currency: "CNY"})
		require.NoError(t, err)
	}
	to := p.serve(0)
	t.Logf("%d tables unchanged, %d recorded responses repeated", len(before), s.replayRecorded(to))
	s.buy(to, "on-the-cluster")
	require.Len(t, s.simulator.Ledger(), 2)

	t.Log("continue old orders on the shared account")
	s.insist(to, refund("parted", "after-the-move"))
	require.Regexp(t, "^rf_", p.query(0, "SELECT number FROM payments.movements WHERE movement_id = 'after-the-move'"))
	const webhookKeys = "SELECT key FROM guard.idempotency_keys WHERE scope = '%s' AND request_path = 'POST /webhooks/wechat' AND response_headers ->> 'order_id' = 'in-doubt'"
	p.await("the webhook's key on the merchant's worker", func() bool {
		require.NoError(t, p.shared.Notify(t.Context(), "wechat", "in-doubt", "paid", 1))
		return p.query(0, webhookKeys, "shop") != ""
	})
	require.Empty(t, p.query(0, webhookKeys, "webhook"))
	require.Equal(t, "paid", p.query(0, "SELECT status FROM payments.orders WHERE order_id = 'in-doubt'"))
	require.Contains(t, p.run("orders", "show", "parted"), "after-the-move")
	require.Contains(t, p.run("orders", "find", "PARTED"), "parted")
}

// replayRecorded resends the requests that got 201 from the released version, and checks that each gets the same body
// again.
func (s *shop) replayRecorded(to *demoenv.Server) (count int) {
	content, err := upgrade.Releases[1].ReadRecord("json")
	require.NoError(s.t, err)
	var calls []struct {
		request

		Answer struct {
			Status int
			Body   string
		}
	}
	require.NoError(s.t, json.Unmarshal(content, &calls))
	for _, call := range calls {
		if call.Answer.Status == http.StatusCreated {
			var body string
			s.await("a response other than 503", func() bool {
				var status int
				status, body = s.send(to, call.request)
				return status != http.StatusServiceUnavailable
			})
			require.Equal(s.t, call.Answer.Body, body)
			count++
		}
	}
	require.Positive(s.t, count)
	return count
}

func TestOnlyTheGuardDistributed(t *testing.T) {
	p := newPlatform(t, 2)
	p.run("migrate")
	require.NotContains(t, p.runDoctor(), "citus_")
	for _, by := range []string{"key", "scope"} {
		p.query(0, "SELECT guard.distribute('%s')", by)
		require.Empty(t, p.query(1, publicFunctions))
		p.run("migrate")
		for _, key := range []string{"released", "resolved"} {
			p.query(0, "SELECT guard.claim('app', '%s', 'POST /', sha256(''), '1 ms')", key)
		}
		require.Contains(t, p.run("keys", "list", "--scope", "app"), "released")
		require.NotContains(t, p.run("keys", "list", "--prefix", "res"), "released")
		require.Contains(t, p.run("keys", "show", "app", "released"), "POST /")
		require.Contains(t, p.run("orders", "find", "resolved"), "app")
		p.run("keys", "release", "app", "released", "--reason", "test", "--yes", "--recent")
		p.run("keys", "resolve", "app", "resolved", "--reason", "test", "--yes", "--status", "204")
		p.query(0, "CALL guard.purge()")
		require.Equal(t, "resolved", p.query(0, "UPDATE guard.idempotency_keys SET expires_at = now() RETURNING key"))
		p.query(0, "CALL guard.purge()")
		require.Empty(t, p.query(0, "SELECT key FROM guard.idempotency_keys"))
		require.Contains(t, p.runDoctor(), "citus_layout")
		if by == "key" {
			output, _ := p.try("migrate", "--distribute")
			require.Contains(t, output, "undistribute_table")
			p.query(0, "SELECT undistribute_table('guard.idempotency_keys')")
		}
	}
	p.serve(0).Kill()
	require.Contains(t, p.readLog(0), "unsafe Citus layout")

	p.run("migrate", "--distribute")
	require.NotContains(t, p.runDoctor(), "citus_")
	p.addShop("shop").buy(p.serve(1), "order")
}
