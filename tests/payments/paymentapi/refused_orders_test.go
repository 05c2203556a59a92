package paymentapi_test

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func (p *purchase) refuse() answer {
	p.t.Helper()
	got := p.post("/v1/orders/order1/refuse", "", "")
	return p.expect(got, http.StatusOK, "deliverable", false, "undeliverable_reason", "refused")
}

// advanceRefusal is advance for a refused order. It also delivers the provider's webhooks.
func (p *purchase) advanceRefusal(d time.Duration) {
	p.t.Helper()
	p.exec("UPDATE payments.returns SET " + pgtest.Backdate(d.String(), "due_at", "paused_until"))
	p.advance(d)
	p.deliver(p.takeWebhooks())
}

// exhaustRefusal lets more time pass than all tries of a refusal need.
func (p *purchase) exhaustRefusal() {
	p.t.Helper()
	for range 12 {
		p.advanceRefusal(20 * time.Hour)
	}
}

func (p *purchase) expectBlockedRefusal(cause, action string) {
	p.t.Helper()
	p.expectActions("refusal_blocked " + action)
	require.Equal(p.t, 1, p.sum("SELECT count(*) FROM payments.cases WHERE detail ->> 'cause' = $1", cause))
}

func TestRefusedOrderIsRefundedOnce(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.expect(p.refundAmount("k1", "r1", 300), http.StatusCreated)
		p.deliver(p.takeWebhooks())
		first := p.refuse()
		require.NotNil(t, first.field(t, "refused_at"))
		require.Equal(t, first.body, p.refuse().body)
		for range 3 {
			p.advanceRefusal(2 * time.Minute)
			p.refuse()
		}
		p.expectLedger("charge 1000", "refund 300", "refund 700")
		p.expectWithheld("refused", "status", "refunded", "refunding", 0)
		p.expectEvents("refund_notice", 2)
		p.expectCases()
		require.Zero(t, p.sum("SELECT count(*) FROM payments.returns WHERE due_at IS NOT NULL"))
	})
}

func TestRefusalOfAnUnknownOrder(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.expect(p.post("/v1/orders/order1/refuse", "", ""), http.StatusNotFound, "code", "order_unknown")
	p.complete()
	got, err := p.send(t.Context(), http.MethodPost, "/v1/orders/order1/refuse", "",
		http.Header{"Authorization": {"Bearer " + otherAPIKey}})
	require.NoError(t, err)
	p.expect(got, http.StatusNotFound, "code", "order_unknown")
	p.expectDeliverable(0)
}

func TestRefusalTakesNoAmount(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.expect(p.post("/v1/orders/order1/refuse", "", `{"amount":300}`), http.StatusBadRequest, "field", "amount")
	p.expect(p.post("/v1/orders/order1/refuse", "", "amount=300"), http.StatusBadRequest, "code", "body_malformed")
	p.expectDeliverable(0)
	p.expect(p.post("/v1/orders/order1/refuse", "", "{}"), http.StatusOK, "undeliverable_reason", "refused")
}

func TestConcurrentRefusalsAndReconcilersRefundOnce(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	var all sync.WaitGroup
	for range 6 {
		all.Go(func() {
			_, err := p.service.RefuseOrder(t.Context(), "merchant", "order1")
			assert.NoError(t, err)
			assert.NoError(t, p.service.RefundRefused(t.Context(), 2, api.Stored))
		})
	}
	all.Wait()
	p.advanceRefusal(time.Minute)
	p.expectLedger("charge 1000", "refund 1000")
}

func TestRefusalRetriesARejectedRefundSilently(t *testing.T) {
	t.Parallel()
	for _, fault := range []string{"decline", "rate_limit", "error_before", "error_after"} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			methods := buyerMethods
			if fault == "rate_limit" { // Stripe asks for a pause, which passes in real time.
				methods = withoutProvider(methods, "stripe")
			}
			forEachMethod(t, methods, func(t *testing.T, p *purchase) {
				p.complete()
				p.refuse()
				p.fail("refund", fault, 1)
				p.exhaustRefusal()
				p.expectLedger("charge 1000", "refund 1000")
				p.expectOrder("status", "refunded")
				p.expectEvents("refund_failed", 0)
				p.expectCases()
				require.Len(t, p.column("refunds", "refund_id"), 1)
			})
		})
	}
}

func TestOnlyTheLastFailureOfARefusalIsReported(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.refuse()
		p.fail("refund", "decline", 50)
		countTries := func() int {
			return p.sum("SELECT count(*) FROM payments.journal WHERE event = 'refund_started'")
		}
		p.advanceRefusal(0)
		for range 5 {
			p.advanceRefusal(20 * time.Hour)
		}
		p.advanceRefusal(30 * time.Minute)
		require.Equal(t, 6, countTries(), "the pause has grown to 40 minutes")
		p.expectEvents("refund_failed", 0)
		p.expectCases()

		p.exhaustRefusal()
		require.Equal(t, 10, countTries())
		p.expectEvents("refund_failed", 1)
		p.expectCases("refund_failed")

		p.simulator.Disarm()
		p.resolveCase("refund_failed") // The operator may have repaid the buyer by bank transfer.
		p.refuse()
		p.advanceRefusal(20 * time.Hour)
		p.expectLedger("charge 1000")
		p.expectCases()
	})
}

func TestRefusalEndsWhenItsRefundComesBack(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.refuse()
	p.fail("refund", "pending", 1)
	p.advanceRefusal(0)
	p.expectOrder("refunding", 1000)
	p.failHangingRefund()
	p.exhaustRefusal()
	p.expectActions("refund_failed refund_again")
	p.expectEvents("refund_failed", 1)
	require.Equal(t, 1, p.calls("refund"))
}

func TestRepaymentBetweenTwoTriesReducesTheRefund(t *testing.T) {
	t.Parallel()
	for repaid, ledger := range map[int64][]string{1000: {"charge 1000"}, 400: {"charge 1000", "refund 600"}} {
		p := newPurchase(t, stripeElement)
		p.complete()
		p.refuse()
		p.fail("refund", "decline", 1)
		p.advanceRefusal(0)
		require.Equal(t, "recorded", p.recordRepayment("transfer-1", repaid).Outcome)
		p.advanceRefusal(time.Minute)
		p.expectLedger(ledger...)
		p.expectOrder("status", "refunded")
	}
}

func TestRefusalWaitsForAnotherRefund(t *testing.T) {
	t.Parallel()
	start := func(t *testing.T) *purchase {
		p := newPurchase(t, stripeElement)
		p.complete()
		p.startHangingRefund(300)
		p.refuse()
		p.advanceRefusal(time.Minute)
		require.Equal(t, 1, p.calls("refund"))
		return p
	}
	t.Run("which succeeds", func(t *testing.T) {
		t.Parallel()
		p := start(t)
		p.completeHangingRefund()
		p.expectOrder("status", "refunded")
	})
	t.Run("which fails, and is repaid", func(t *testing.T) {
		t.Parallel()
		p := start(t)
		p.failHangingRefund()
		require.Equal(t, 1, p.calls("refund"), "an operator may be repaying the buyer")
		p.recordRepayment("transfer-1", 300)
		p.advanceRefusal(time.Minute)
		p.expectAccount("under_review", []int64{700}, "refund_failed")
	})
	t.Run("which fails, and whose case is closed", func(t *testing.T) {
		t.Parallel()
		p := start(t)
		p.failHangingRefund()
		p.resolveCase("refund_failed")
		p.advanceRefusal(time.Minute)
		p.expectAccount("resolved", nil)
		require.Equal(t, 1, p.calls("refund"))
	})
}

func TestRefusalWaitsForADispute(t *testing.T) {
	t.Parallel()
	for steps, refunds := range map[string]int{"dispute_won": 1, "dispute_lost": 0, "dispute_lost dispute_won": 1} {
		t.Run(steps, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, stripeElement)
			p.complete()
			p.actAndReport("dispute")
			p.refuse()
			for step := range strings.FieldsSeq(steps) {
				p.advanceRefusal(time.Hour)
				require.Zero(t, p.calls("refund"))
				p.actAndReport(step)
			}
			p.advanceRefusal(time.Hour)
			require.Equal(t, refunds, p.calls("refund"))
			p.expectCases()
			p.expectEvents("order_deliverable", 0)
		})
	}
}

// A dispute of the whole payment leaves nothing to refund. Here money is left, so only the open dispute stops the
// refusal from telling staff to repay the buyer.
func TestRefusalWaitsForAPartialDispute(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.reportDispute(string(psp.EventDisputeOpened), 400)
	p.refuse()
	p.advanceRefusal(time.Minute)
	require.Zero(t, p.calls("refund"))
	require.Zero(t, p.sum("SELECT count(*) FROM payments.cases WHERE kind = 'refusal_blocked'"))

	p.reportDispute(string(psp.EventDisputeWon), 400)
	p.advanceRefusal(time.Minute)
	p.expectLedger("charge 1000", "refund 1000")
}

func TestRefusalOpensACaseInsteadOfAnUnsafeRefund(t *testing.T) {
	t.Parallel()
	for cause, test := range map[string]struct {
		prepare func(*purchase)
		action  string
	}{
		"unmarked":     {func(p *purchase) { p.exec("UPDATE payments.movements SET unmarked = true") }, "investigate"},
		"lost_commits": {func(p *purchase) { p.loseRefunds() }, "investigate"},
		"lost_dispute": {func(p *purchase) { p.reportDispute(string(psp.EventDisputeLost), 400) }, "repay_outside"},
	} {
		t.Run(cause, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, stripeElement)
			p.complete()
			test.prepare(p)
			p.refuse()
			p.advanceRefusal(time.Minute)
			p.advanceRefusal(time.Minute)
			p.expectBlockedRefusal(cause, test.action)
			require.Zero(t, p.calls("refund"))
			owed := p.sum("SELECT (detail ->> 'amount')::int FROM payments.cases WHERE kind = 'refusal_blocked'")
			p.recordRepayment("transfer-1", int64(owed))
			p.expectCases()
		})
	}
}

func TestPaymentOfARefusedUnpaidOrderGoesBack(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.start()
		p.act("pay") // After a mere cancel, this earlier payment would still pay the order.
		p.age(time.Minute)
		require.NotNil(t, p.refuse().field(t, "cancelled_at"))
		p.deliver(p.takeWebhooks())
		p.advanceRefusal(time.Minute)
		p.advanceRefusal(2 * time.Minute)
		p.expectLedger("charge 1000", "refund 1000")
		p.expectWithheld("refused", "status", "closed")
		p.expectEvents("order_confirmation", 0)
		p.expectEvents("payment_not_taken", 1)
		p.expectCases()
		p.expect(p.tap("again"), http.StatusConflict, "code", "order_closed")
	})
}

func TestBothPaymentsOfARefusedOrderGoBack(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.start()
	p.fail("close", "error_before", 1)
	p.expect(p.chargeBy("page", stripeElement), http.StatusCreated)
	for _, trade := range slices.Backward(p.simulator.Trades()) {
		require.NoError(t, p.simulator.Act(trade.Provider, trade.TradeNo, "pay"))
		p.deliver(p.takeWebhooks())
		p.refuse()
	}
	p.advanceRefusal(time.Minute)
	p.advanceRefusal(2 * time.Minute)
	p.expectLedger("charge 1000", "charge 1000", "refund 1000", "refund 1000")
	p.expectCases()
}

// The refund of a refused order is in doubt when its server dies. The next server must not make a second one.
func TestRefusalSurvivesACrashAfterItsRefundWasSent(t *testing.T) {
	t.Parallel()
	var then atomic.Pointer[func()]
	p := newPurchase(t, alipayQR, withInterception(&then))
	p.complete()
	p.refuse()
	then.Store(new(func() {
		p.holderDies()
		p.advanceRefusal(time.Hour)
	}))
	p.advanceRefusal(0)
	p.advanceRefusal(time.Hour)
	p.expectLedger("charge 1000", "refund 1000")
	p.expectEvents("refund_notice", 1)
	require.Equal(t, 1, p.calls("refund"))
}

// A receiver that was written for version 0.7.0 knows nothing of refusals, and ships on every order_confirmation.
func TestEarlierReceiverGetsNoConfirmationAfterARefusal(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.refuse()
	p.advanceRefusal(time.Minute)
	require.Equal(t, []string{"refund_notice"}, p.deliverEvents())

	var page struct{ Events []outbox.Event }
	require.NoError(t, json.Unmarshal([]byte(p.expect(p.get("/v1/events"), http.StatusOK).body), &page))
	require.Equal(t, "order_confirmation", page.Events[0].Kind)
	require.NotZero(t, page.Events[0].WithdrawnAt, "a shop that polls skips it")
}

func TestRefusalKeepsADeliveredConfirmation(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	require.Equal(t, []string{"order_confirmation"}, p.deliverEvents())
	p.actAndReport("dispute dispute_won")
	p.refuse()
	require.NotContains(t, p.deliverEvents(), "order_deliverable")
	require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.outbox WHERE withdrawn_at IS NOT NULL"))
}

func TestLostRefusalIsNoticed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	const hasRefusal = `SELECT payments.has_commits(
		'[{"merchant": "merchant", "order_id": "order1", "refused": true}]')::int`
	require.Zero(t, p.sum(hasRefusal))
	p.refuse()
	require.Equal(t, 1, p.sum(hasRefusal))
}
