package cli

import (
	"crypto/sha256"
	"encoding/hex"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/pspsim"
)

// reconcile makes all unresolved attempts due, and runs payonce reconcile without any of the server's flags. It passes
// the providers' settings in environment variables, so the calling test cannot be parallel.
func (s *shop) reconcile() string {
	s.t.Helper()
	for name, value := range s.providers {
		s.t.Setenv(name, value)
	}
	run(s.t, s.db.Conn(s.t), `UPDATE payments.movements SET due_at = now() WHERE due_at IS NOT NULL`)
	text, code := command(s.t, "", "reconcile", "--database-url", s.db.URL)
	require.Zero(s.t, code, text)
	return text
}

func TestReconcileReportsDisputes(t *testing.T) {
	s := newShop(t, pspsim.BuyerAtOnce)
	stop, err := s.serve()
	require.NoError(t, err)
	s.expect(http.StatusCreated, "/v1/charges", "charge", cardCharge("order1"))
	require.NoError(t, stop())
	dispute := `{"provider":"stripe","action":"dispute","out_trade_no":"` + s.simulator.Ledger()[0].OutTradeNo + `"}`
	s.simulator.Handler().ServeHTTP(httptest.NewRecorder(),
		httptest.NewRequestWithContext(t.Context(), http.MethodPost, "/buyer", strings.NewReader(dispute)))
	require.Regexp(t, `^refund and dispute events recorded: [12]\n$`, s.reconcile())
	require.Equal(t, "nothing is due\n", s.reconcile())

	require.NoError(t, s.simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "query", Fault: "rate_limit"}))
	text, code := command(t, "", "reconcile", "--database-url", s.db.URL)
	require.Equal(t, exitFailed, code, text)
	require.Contains(t, text, "the dispute check is incomplete: stripe")
	require.NotContains(t, text, "nothing is due")
}

func TestReconcileKeepsTheTTLOfAKey(t *testing.T) {
	s := newShop(t, pspsim.BuyerAtOnce)
	stop, err := s.serve("--key-ttl", "168h")
	require.NoError(t, err)
	s.expect(http.StatusCreated, "/v1/charges", "charge", cardCharge("order1"))
	require.NoError(t, s.simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "refund", Fault: "drop_after", Times: 100}))
	require.NoError(t, s.simulator.Arm(pspsim.Fault{Provider: "stripe", Op: "query", Fault: "error_before", Times: 100}))
	const refund = `{"order_id":"order1","amount":300}`
	s.expect(http.StatusGatewayTimeout, "/v1/refunds", "refund", refund)
	require.NoError(t, stop())
	s.simulator.Disarm()
	stop, err = s.serve("--key-ttl", "1h") // A later server's shorter TTL must not apply to the existing key.
	require.NoError(t, err)
	require.NoError(t, stop())

	s.reconcile()
	conn := s.db.Conn(t)
	require.Equal(t, "168", one(t, conn, `SELECT round(extract(epoch FROM expires_at - completed_at) / 3600)::text FROM guard.idempotency_keys WHERE key = 'refund'`))
	run(t, conn, `UPDATE guard.idempotency_keys SET expires_at = expires_at - interval '25 hours'`)
	_, err = s.serve()
	require.NoError(t, err)
	s.expect(http.StatusCreated, "/v1/refunds", "refund", refund)
	require.Equal(t, 1, s.countLedger("refund"))
}

func TestReconcileFollowsTheSecondPaymentPolicy(t *testing.T) {
	for policy, want := range map[string]struct {
		refunds int
		cases   string
	}{"refund": {1, ""}, "case": {0, "paid_after_close"}, "refund variable": {1, ""}} {
		t.Run(policy, func(t *testing.T) {
			policy, isVariable := strings.CutSuffix(policy, " variable")
			s := newShop(t, pspsim.BuyerWaits)
			stop, err := s.serve("--second-payment", policy)
			require.NoError(t, err)
			s.expect(http.StatusCreated, "/v1/charges", "charge", qrCharge("order1"))
			require.NoError(t, stop())
			conn := s.db.Conn(t)
			run(t, conn, `SELECT payments.cancel_order('shop', 'order1');
				UPDATE payments.orders SET cancelled_at = cancelled_at - interval '2 seconds'`) // Providers report whole seconds.
			s.payAsBuyer("order1")
			if isVariable { // Simulate servers of an older release, which record no policy.
				run(t, conn, "UPDATE payments.installation SET policy = NULL")
				t.Setenv("PAYONCE_SECOND_PAYMENT", policy)
			}

			s.reconcile()
			s.reconcile()
			require.Equal(t, want.refunds, s.countLedger("refund"))
			require.Equal(t, want.cases, one(t, conn, `SELECT coalesce(string_agg(kind, ','), '') FROM payments.cases WHERE resolved_at IS NULL`))
		})
	}
}

func TestServeRecordsItsPolicy(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	_, err := s.serve()
	require.NoError(t, err)
	stored, err := payments.ReadPolicy(t.Context(), s.db.AppConn(t))
	require.NoError(t, err)
	want := payments.StoredPolicy{Policy: payments.DefaultConfig().Policy, Recorded: true}
	want.AccountPrefixes = map[string]string{"": ""}
	keyHash := sha256.Sum256([]byte(s.providers["PAYONCE_STRIPE_SECRET_KEY"]))
	stripeID := "key hash " + hex.EncodeToString(keyHash[:6])
	want.AccountIDs = map[string]string{
		"2c2p/": "JT01", "alipay/": "2021000000000001", "stripe/": stripeID, "wechat/": "1900000001",
	}
	require.Equal(t, want, stored)

	// A server without the flags keeps what they chose, except the limits of its own requests.
	_, err = s.serve("--number-prefix", "t", "--second-payment", "case", "--key-ttl", "168h", "--event-ttl", "1000h",
		"--checkout-time", "0", "--lease", "2m")
	require.NoError(t, err)
	_, err = s.serveOnly()
	require.NoError(t, err)
	require.JSONEq(t, `{"lease_ns": 60e9, "key_ttl_ns": 604800e9, "event_ttl_ns": 3600000e9, "provider_deadline_ns": 30e9,
		"checkout_time_ns": 0, "number_prefix": "t", "account_prefixes": {"": "t"}, "auto_refund": false,
		"account_ids": {"2c2p/": "JT01", "alipay/": "2021000000000001", "stripe/": "`+stripeID+`", "wechat/": "1900000001"},
		"simulated": false}`, one(t, s.db.Conn(t), "SELECT policy::text FROM payments.installation"))
}

func TestAnInvalidPrefixIsRejectedUnlessItIsInUse(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	_, err := s.serve("--number-prefix", "shop.eu/")
	require.ErrorContains(t, err, "--number-prefix")

	// Simulate an upgrade from a version that accepted any prefix: there are orders, but no server has stored a prefix
	// in payments.installation yet. The first server to start stores its prefix, even though it is invalid. The stored
	// prefix is still accepted after a restart, but a different invalid prefix is rejected.
	run(t, s.db.Conn(t), `INSERT INTO payments.orders (merchant, order_id, amount, currency, status, created_at, updated_at)
		VALUES ('shop', '1', 100, 'CNY', 'pending', now(), now())`)
	for range 2 {
		_, err = s.serve("--number-prefix", "shop_eu")
		require.NoError(t, err)
	}
	_, err = s.serve("--number-prefix", "shop.eu/")
	require.ErrorContains(t, err, "--number-prefix")
}

func TestAFullDiskGives503(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerAtOnce)
	_, err := s.serve()
	require.NoError(t, err)
	conn := s.db.Conn(t)
	run(t, conn, `CREATE FUNCTION public.fill_disk() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN RAISE disk_full; END $$;
		CREATE TRIGGER fill_disk BEFORE INSERT ON guard.idempotency_keys FOR EACH ROW EXECUTE FUNCTION public.fill_disk()`)
	require.Contains(t, s.expect(http.StatusServiceUnavailable, "/v1/charges", "k", cardCharge("order1")), `"database_unavailable"`)
	run(t, conn, "DROP TRIGGER fill_disk ON guard.idempotency_keys")
	s.expect(http.StatusCreated, "/v1/charges", "k", cardCharge("order1"))
	require.Equal(t, 1, s.countLedger("charge"))
}
