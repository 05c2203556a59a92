package paymentapi_test

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// refundGateway records the refund requests that gatedRefunds receives. lose is how many of them, counted from the
// first, never reach the provider.
type refundGateway struct {
	mu       sync.Mutex
	lose     int
	verdict  psp.Verdict // of the lost requests; the zero value is InDoubt
	requests []string
}

type gatedRefunds struct {
	psp.Provider
	gateway *refundGateway
}

func (g gatedRefunds) Refund(ctx context.Context, request psp.RefundRequest) psp.RefundResult {
	g.gateway.mu.Lock()
	defer g.gateway.mu.Unlock()
	g.gateway.requests = append(g.gateway.requests, request.RefundID+" "+request.Reason)
	if len(g.gateway.requests) <= g.gateway.lose {
		return psp.Response{Verdict: g.gateway.verdict}.ForRefund()
	}
	return g.Provider.Refund(ctx, request)
}

// Policy removes the rate limit on failed refunds. The limit uses the real clock, so it would throttle two failures
// that these tests simulate as days apart.
func (g gatedRefunds) Policy() psp.Policy {
	policy := g.Provider.Policy()
	policy.FailedRefundsPerSecond = 0
	return policy
}

// forEachLostRefund runs a test at each provider, after a refund whose client got 504 and then gave up.
func forEachLostRefund(t *testing.T, lose int, test func(*testing.T, *purchase, *refundGateway)) {
	t.Helper()
	for _, method := range buyerMethods {
		t.Run(method.name, func(t *testing.T) {
			t.Parallel()
			gateway := &refundGateway{lose: lose}
			p := newPurchase(t, method, withProvider(func(p psp.Provider) psp.Provider { return gatedRefunds{p, gateway} }))
			p.complete()
			p.expect(p.post("/v1/refunds", "k1", refundWithReason), http.StatusGatewayTimeout)
			test(t, p, gateway)
		})
	}
}

const refundWithReason = `{"order_id":"order1","refund_id":"r1","amount":300,"reason":"broken cup"}`

func TestReconcilerResendsARefundThatItsClientLeft(t *testing.T) {
	t.Parallel()
	forEachLostRefund(t, 1, func(t *testing.T, p *purchase, gateway *refundGateway) {
		p.advance(3 * time.Second)
		p.expectLedger("charge 1000", "refund 300")
		require.Equal(t, []string{"r1 broken cup", "r1 broken cup"}, gateway.requests)
		require.True(t, p.expect(p.post("/v1/refunds", "k1", refundWithReason), http.StatusCreated).replayed())
		p.deliver(p.takeWebhooks())
		p.advance(2 * time.Minute)
		p.expectEvents("refund_notice", 1)
		p.expectCases()
	})
}

func TestRefundThatNeverGetsThroughEndsWithAnEventAndACase(t *testing.T) {
	t.Parallel()
	forEachLostRefund(t, 1000, func(t *testing.T, p *purchase, gateway *refundGateway) {
		p.advance(3 * time.Second)
		p.exec("UPDATE payments.movements SET inquiries = 35 WHERE kind = 'refund'")
		p.advance(time.Hour)
		p.expectCases()
		p.advance(25 * time.Hour)
		require.Len(t, gateway.requests, 3)
		p.expect(p.get("/v1/refunds/r1"), http.StatusOK, "status", "failed")
		p.expectEvents("refund_failed", 1)
		p.expectCases("refund_failed")
	})
}

func TestRefundThatIsDeclinedInTheBackgroundOpensACase(t *testing.T) {
	t.Parallel()
	forEachLostRefund(t, 1, func(_ *testing.T, p *purchase, _ *refundGateway) {
		p.fail("refund", "decline", 10)
		p.advance(25 * time.Hour)
		p.expectLedger("charge 1000")
		p.expectEvents("refund_failed", 1)
		p.expectCases("refund_failed")
	})
}

func TestRefundThatItsProviderDoesNotReportBecomesACase(t *testing.T) {
	t.Parallel()
	forEachLostRefund(t, 1, func(_ *testing.T, p *purchase, _ *refundGateway) {
		p.fail("query", "error_before", 1000)
		p.advance(time.Minute)
		p.expectCases()
		p.advance(25 * time.Hour)
		p.expectCases("refund_stuck")
		p.simulator.Disarm()
		p.advance(2 * time.Hour)
		p.expectLedger("charge 1000", "refund 300")
		p.expectCases()
	})
}

func TestRateLimitDoesNotEndARefundInTheBackground(t *testing.T) {
	t.Parallel()
	forEachLostRefund(t, 1, func(t *testing.T, p *purchase, _ *refundGateway) {
		p.fail("refund", "rate_limit", 1)
		p.advance(25 * time.Hour)
		p.expect(p.get("/v1/refunds/r1"), http.StatusOK, "status", "in_doubt")
		p.expectCases()
		require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.movements WHERE kind = 'refund' AND due_at < now() + interval '2 minutes'"))
	})
}

func TestReconcilerDoesNotResendARefundThatSupportHasMadeMeanwhile(t *testing.T) {
	t.Parallel()
	gateway := &refundGateway{lose: 1}
	p := newPurchase(t, stripeElement, withProvider(func(p psp.Provider) psp.Provider { return gatedRefunds{p, gateway} }))
	p.complete()
	p.expect(p.refund("k1", "r1"), http.StatusGatewayTimeout)
	require.NoError(t, p.simulator.RefundInCardDashboard("stripe", p.simulator.Trades()[0].TradeNo, 300))
	p.deliver(p.takeWebhooks())
	p.advance(25 * time.Hour)
	p.expectLedger("charge 1000", "refund 300")
	p.expectAccount("paid", nil)
}

func TestRefundThatAnOperatorReleasedIsNotResent(t *testing.T) {
	t.Parallel()
	forEachLostRefund(t, 1, func(t *testing.T, p *purchase, gateway *refundGateway) {
		desk, err := operator.New(t.Context(), p.owner, api.Stored)
		require.NoError(t, err)
		release := guard.Operation{Key: "k1", Actor: "support", Reason: "repaid by bank transfer"}
		require.NoError(t, p.owner.QueryRow(t.Context(), "SELECT scope FROM guard.idempotency_keys WHERE key = 'k1'").Scan(&release.Scope))
		ended, err := desk.Release(t.Context(), release)
		require.NoError(t, err)
		require.Equal(t, payments.Failed, ended.Status)
		p.advance(time.Minute)
		p.advance(25 * time.Hour)
		require.Len(t, gateway.requests, 1)
		p.expectLedger("charge 1000")
		p.expectEvents("refund_failed", 1)
	})
}

// Refund r2 is queued behind r1. Reconciler A claims r2 but is slow, so reconciler B claims it too. A's request then
// fails. That failure must not erase the record that B's request is in flight.
//
// The fencing token is no protection here, because A and B hold the same one. A token changes only when an idempotency
// key is taken over, and r2's key was already completed when the refund was queued.
func TestLateReconcilerDoesNotHideTheRequestOfItsSuccessor(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	p.expect(p.refund("k2", "r2"), http.StatusCreated, "status", "pending")
	claim := func() payments.Task {
		p.age(2 * time.Minute)
		due := payments.Due{OrderID: "order1", MovementID: "r2"}
		require.NoError(t, p.owner.QueryRow(t.Context(), "SELECT merchant FROM payments.orders").Scan(&due.Merchant))
		task, _, err := p.service.ClaimDue(t.Context(), due)
		require.NoError(t, err)
		require.NotNil(t, task)
		return task
	}
	late, successor := claim(), claim()
	p.fail("refund", "rate_limit", 1)
	_, err := late(t.Context(), api.Stored)
	require.NoError(t, err)
	require.Equal(t, 1, p.sum(`SELECT count(*) FROM payments.movements
		WHERE movement_id = 'r2' AND status = 'processing' AND request_state = 'in_flight' AND sent_at > earlier_sent_at`))
	_, err = successor(t.Context(), api.Stored)
	require.NoError(t, err)
	p.expectLedger("charge 1000", "refund 300", "refund 300")
}

func TestSecondAlipayRefundWaitsOutTheInterval(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	p.expect(p.refund("k1", "r1"), http.StatusCreated, "status", "succeeded")
	p.expect(p.refund("k2", "r2"), http.StatusCreated, "status", "succeeded")
	p.expectLedger("charge 1000", "refund 300", "refund 300")
	ledger := p.simulator.Ledger()
	require.GreaterOrEqual(t, ledger[2].At.Sub(ledger[1].At), 3*time.Second)
}

func TestFurtherWeChatRefundsAreQueuedAndSentAMinuteApart(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.simulator.SetWalletRules(pspsim.WalletRules{PaceRefunds: true})
	p.complete()
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	for n := 2; n <= 3; n++ {
		p.expect(p.refund(fmt.Sprint("k", n), fmt.Sprint("r", n)), http.StatusCreated, "status", "pending")
	}
	p.expect(p.refund("k4", "r4"), http.StatusConflict, "code", "refund_exceeds_capture")
	p.expect(p.refund("k5", "r2"), http.StatusConflict, "code", "refund_exists")
	p.advance(0)
	require.Equal(t, 1, p.calls("refund"))
	p.advance(time.Hour) // Both are overdue, as after an outage.
	require.Equal(t, 2, p.calls("refund"))
	p.advance(61 * time.Second)
	require.Equal(t, 3, p.calls("refund"))
	p.expectLedger("charge 1000", "refund 300", "refund 300", "refund 300")
	p.deliver(p.takeWebhooks())
	p.expectOrder("refunded", 900)
	p.expectEvents("refund_notice", 3)
	p.expectCases()
}

func TestRetryOfAClosedWeChatRefundWaitsItsTurn(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.simulator.SetWalletRules(pspsim.WalletRules{PaceRefunds: true})
	p.complete()
	p.failRefund("k1")
	p.deliver(p.takeWebhooks())
	p.expect(p.refund("k2", "R1"), http.StatusCreated, "status", "pending")
	require.Equal(t, 1, p.calls("refund"))
	p.expectCases()
}

func TestQueuedRefundThatIsDeclinedHasAnEventAndACase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	p.expect(p.refund("k2", "r2"), http.StatusCreated, "status", "pending")
	p.fail("refund", "low_balance", 1)
	p.advance(61 * time.Second)
	p.expect(p.get("/v1/refunds/r2"), http.StatusOK, "status", "failed")
	p.expectEvents("refund_failed", 1)
	p.expectCases("refund_failed")

	p.expect(p.refund("k3", "r2"), http.StatusCreated)
	p.expectCases()
	p.advance(61 * time.Second)
	p.expectLedger("charge 1000", "refund 300", "refund 300")
}

// A declined refund keeps its reference, so a retry reuses the row of the same attempt. If the retry fails too, it
// must still produce another event and open another case.
func TestQueuedRefundThatFailsAgainHasAnotherEventAndCase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.expect(p.refund("k0", "r1"), http.StatusCreated)
	for n := 1; n <= 2; n++ {
		p.expect(p.refund(fmt.Sprint("k", n), "r2"), http.StatusCreated, "status", "pending")
		p.expectCases()
		p.fail("refund", "low_balance", 1)
		p.advance(61 * time.Second)
		p.expectEvents("refund_failed", n)
		p.expectCases("refund_failed")
	}
	require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.outbox WHERE kind = 'refund_failed' AND withdrawn_at IS NULL"))
}

func TestRetryThatGot504AndFailsAgainHasAnotherEvent(t *testing.T) {
	t.Parallel()
	forEachLostRefund(t, 1, func(_ *testing.T, p *purchase, gateway *refundGateway) {
		fault := "low_balance"
		if p.provider == "stripe" { // Stripe accepts such a refund and holds it.
			fault = "decline"
		}
		for n := 1; n <= 3; n++ {
			p.fail("refund", fault, 10)
			p.advance(25 * time.Hour)
			p.expectEvents("refund_failed", n)
			p.expectCases("refund_failed")
			p.exec("UPDATE payments.cases SET resolved_at = now() WHERE resolved_at IS NULL")
			p.simulator.Disarm()
			gateway.lose = len(gateway.requests) + 1
			p.expect(p.post("/v1/refunds", fmt.Sprint("retry", n), refundWithReason), http.StatusGatewayTimeout)
		}
		p.expectLedger("charge 1000")
	})
}

func TestErasureRemovesARefundsReason(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	p.expect(p.post("/v1/refunds", "k1", strings.Replace(refundWithReason, "broken cup", "for Mei", 1)), http.StatusCreated)
	const mentions = "SELECT count(*) FROM payments.movements AS m WHERE m::text LIKE '%for Mei%'"
	require.Equal(t, 1, p.sum(mentions))
	p.exec("SELECT payments.erase_order('merchant', 'order1')")
	require.Zero(t, p.sum(mentions))
}
