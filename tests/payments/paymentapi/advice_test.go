package paymentapi_test

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

func (p *purchase) desk() *operator.Desk {
	p.t.Helper()
	desk, err := operator.New(p.t.Context(), p.owner, api.Stored)
	require.NoError(p.t, err)
	return desk
}

func (p *purchase) readOrder() operator.Order {
	p.t.Helper()
	order, err := p.desk().Order(p.t.Context(), "", "order1")
	require.NoError(p.t, err)
	return order
}

// expectActions checks which action each open case advises, both in the operator's view and in the event feed. Each
// wanted string is a case kind and an action, such as "refund_failed refund_again". It returns the advice texts.
func (p *purchase) expectActions(want ...string) (texts string) {
	p.t.Helper()
	var shown, sent []string
	for _, c := range p.readOrder().Cases {
		if advice := c.Describe(i18n.Locale{}); c.ResolvedAt == nil {
			shown, texts = append(shown, c.Kind+" "+string(advice.Action)), texts+advice.Happened+" "+advice.ToDo+"\n"
		} else {
			require.Empty(p.t, advice.Action, "a closed case asks for nothing")
		}
	}
	require.ElementsMatch(p.t, want, shown, texts)
	var feed struct {
		Events []struct {
			Payload struct{ Kind, Action string }
		}
	}
	require.NoError(p.t, json.Unmarshal([]byte(p.expect(p.get("/v1/events"), http.StatusOK).body), &feed))
	for _, e := range feed.Events {
		if e.Payload.Action != "" {
			sent = append(sent, e.Payload.Kind+" "+e.Payload.Action)
		}
	}
	require.ElementsMatch(p.t, want, sent)
	return texts
}

// actAndReport performs each action in the simulator, and delivers the resulting webhooks.
func (p *purchase) actAndReport(steps string) {
	p.t.Helper()
	for step := range strings.FieldsSeq(steps) {
		p.act(step)
		p.deliver(p.takeWebhooks())
	}
}

func (p *purchase) startHangingRefund(amount int) {
	p.t.Helper()
	p.fail("refund", "pending", 1)
	p.expect(p.post("/v1/refunds", "hanging", refundBody("order1", "r1", amount)), http.StatusCreated, "status", "pending")
	p.deliver(p.takeWebhooks())
}

// failHangingRefund makes the provider fail the pending refund, delivers the webhooks, and
// advances time by two minutes.
func (p *purchase) failHangingRefund() {
	p.t.Helper()
	if open := p.simulator.Trades()[0].OpenRefunds; len(open) > 0 {
		require.NoError(p.t, p.simulator.EndWeChatRefund(open[0], "CLOSED"))
	} else {
		p.act("refund_fails")
	}
	p.deliver(p.takeWebhooks())
	p.advance(2 * time.Minute)
}

func (p *purchase) tradeNo() string { return p.simulator.Trades()[0].TradeNo }

func TestAdviceFollowsRefundsAndDisputes(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		method payMethod
		hangs  bool
		steps  string
		want   []string
	}{
		{stripeElement, true, "dispute refund_fails dispute_lost", nil},
		{stripeCheckout, true, "dispute dispute_lost refund_fails", nil},
		{stripeElement, true, "dispute refund_fails dispute_lost dispute_won", []string{"refund_failed refund_again"}},
		{stripeElement, false, "refund_fails dispute", []string{"refund_failed await_dispute", "dispute contest_or_accept"}},
		{stripeElement, false, "refund_fails dispute dispute_won", []string{"refund_failed refund_again"}},
		{stripeElement, true, "dispute", []string{"dispute contest"}},
		{stripeElement, true, "dispute refund_succeeds", []string{"dispute contest"}},
		{stripeElement, false, "dispute refund_fails", []string{"dispute contest_or_accept"}},
		{stripeElement, true, "dispute dispute_lost", nil},
		{stripeElement, false, "dispute dispute_lost", []string{"refunded_twice investigate"}},
		{stripeElement, true, "dispute dispute_lost refund_succeeds", []string{"refunded_twice investigate"}},
		{stripeElement, false, "dispute dispute_lost dispute_won", nil},
		{stripeElement, false, "dispute dispute_lost refund_fails", nil},
		{stripeElement, true, "fraud_warning", []string{"fraud_warning await_refund"}},
		{twoctwopHosted, true, "chargeback", []string{"dispute contest"}},
		{twoctwopHosted, true, "refund_fails chargeback", []string{"refund_failed await_dispute", "dispute contest_or_accept"}},
		{twoctwopHosted, true, "refund_fails chargeback chargeback_rejected", []string{"refund_failed refund_again"}},
	} {
		t.Run(test.method.name+"/"+test.steps, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, test.method)
			p.complete()
			if test.hangs {
				p.startHangingRefund(1000)
			} else {
				p.expect(p.post("/v1/refunds", "k1", refundBody("order1", "r1", 1000)), http.StatusCreated, "status", "succeeded")
			}
			p.actAndReport(test.steps)
			texts := p.expectActions(test.want...)
			require.Equal(t, strings.HasSuffix(strings.Join(test.want, ""), " contest"), strings.Contains(texts, ": send proof of the refund"), texts)
		})
	}
}

func TestRetryOfOneRefundLeavesAnotherOwed(t *testing.T) {
	t.Parallel()
	for failed, owed := range map[int]int64{400: 400, 1000: 700} {
		t.Run(strconv.Itoa(failed), func(t *testing.T) {
			t.Parallel()
			gateway := &refundGateway{lose: 1, verdict: psp.Transient}
			p := newPurchase(t, stripeElement,
				withProvider(func(p psp.Provider) psp.Provider { return gatedRefunds{p, gateway} }))
			p.complete()
			p.expect(p.refund("k1", "older"), http.StatusBadGateway)
			p.expect(p.refundAmount("k2", "newer", failed), http.StatusCreated)
			p.actAndReport("refund_fails")
			p.expect(p.refund("k1", "older"), http.StatusCreated)
			p.expectActions("refund_failed refund_again")
			require.Equal(t, owed, p.readOrder().SumOwed())
		})
	}
}

func TestAdviceNamesTheRefundThatMayHaveReplacedAFailedOne(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	p.actAndReport("refund_fails")
	p.expectActions("refund_failed refund_again")
	p.expect(p.refund("k2", "r2"), http.StatusCreated)
	require.Contains(t, p.expectActions("refund_failed compare_refunds"), "(r2)")
	require.Equal(t, operator.OrderDelivered, p.deliverHeld(p.readOrder().Hold))
	p.expectAccount("paid", nil)
	p.expectDeliverable(0)
	p.expect(p.refund("k3", "r1"), http.StatusConflict, "code", "refund_exists")
}

func TestDisputeOfAnExtraPaymentWithdrawsItsRefund(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.start()
	p.simulator.SetBuyer(pspsim.BuyerAtOnce)
	p.expect(p.chargeBy("card", stripeVisa), http.StatusCreated, "status", "succeeded")
	require.NoError(t, p.simulator.Act("2c2p", p.tradeNo(), "pay"))
	require.NoError(t, p.simulator.Act("2c2p", p.tradeNo(), "chargeback"))
	p.deliver(p.takeWebhooks())
	p.expectActions("second_payment await_dispute", "dispute contest_or_accept")
}

func TestPendingDashboardRefundCounts(t *testing.T) {
	t.Parallel()
	for name, version := range map[string]string{"current": "", "without refund events": "2023-10-16"} {
		for end, refundable := range map[string]int{"refund_succeeds": 700, "refund_fails": 1000} {
			t.Run(name+"/"+end, func(t *testing.T) {
				t.Parallel()
				p := newPurchase(t, stripeElement, func(o *setupOptions) { o.sim.StripeVersion = version })
				p.complete()
				require.NoError(t, p.simulator.StartRefundInCardDashboard("stripe", p.tradeNo(), 300))
				created := p.takeWebhooks()
				p.deliver(created)
				require.Contains(t, p.get("/v1/refunds?order_id=order1").body, `"status":"pending","amount":300`)
				require.EqualValues(t, 700, p.readOrder().Refundable)
				p.expect(p.post("/v1/refunds", "k1", refundBody("order1", "", 800)), http.StatusConflict, "code", "refund_exceeds_capture")
				require.Zero(t, p.calls("refund"))

				p.act(end) // its webhooks are lost
				p.advance(2 * time.Minute)
				p.deliver(created)
				order := p.readOrder()
				require.Len(t, order.Refunds, 1)
				require.EqualValues(t, refundable, order.Refundable)
				require.EqualValues(t, 1000-refundable, order.Refunded)
			})
		}
	}
}

func (p *purchase) recordRepayment(reference string, amount int64) operator.RepaymentResult {
	p.t.Helper()
	result, err := p.desk().RecordRepayment(p.t.Context(), p.readOrder(), operator.Repayment{Reference: reference, Amount: amount, Actor: "Ann", Reason: "card closed"})
	require.NoError(p.t, err)
	return result
}

func TestRecordedRepaymentCompletesAFailedRefund(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeElement, wechatQR, twoctwopHosted}, func(t *testing.T, p *purchase) {
		p.complete()
		p.startHangingRefund(300)
		p.failHangingRefund()
		p.expectActions("refund_failed " + string(casetext.RefundAgain))
		calls := p.calls("refund")

		require.Equal(t, operator.RepaymentResult{Outcome: "recorded", RefundID: "r1", ChargeID: *p.readOrder().PaidChargeID},
			p.recordRepayment("r1", 300))
		require.Equal(t, operator.RepaymentResult{Outcome: "exists", RefundID: "r1", ChargeID: *p.readOrder().PaidChargeID},
			p.recordRepayment("r1", 300))
		require.Equal(t, "reference_used", p.recordRepayment("r1", 200).Outcome)
		require.Equal(t, "exceeds_payment", p.recordRepayment("other", 1001).Outcome)
		p.expectActions()
		p.expectOrder("status", "partially_refunded", "refunded", 300)
		p.expectEvents("refund_notice", 1)
		p.expect(p.get("/v1/refunds/r1"), http.StatusOK, "status", "succeeded", "manual", true)
		p.expect(p.refund("k2", "r1"), http.StatusConflict, "code", "refund_exists")
		p.expect(p.post("/v1/refunds", "k3", refundBody("order1", "r2", 701)), http.StatusConflict, "code", "refund_exceeds_capture")
		p.advance(72 * time.Hour)
		require.Equal(t, calls, p.calls("refund"))
		require.Zero(t, p.sum("SELECT count(*) FROM payments.movements WHERE due_at IS NOT NULL"))

		for _, outcome := range []string{"recorded", "exists"} {
			result, err := p.desk().ReverseRepayment(t.Context(), p.readOrder(), operator.Repayment{Reference: "r1", Actor: "Ann", Reason: "it came back"})
			require.NoError(t, err)
			require.Equal(t, outcome, result.Outcome)
		}
		p.expectActions("refund_failed refund_again")
		p.expectOrder("status", "paid")
		p.expect(p.refund("k4", "r1"), http.StatusCreated)
		p.expectActions()
	})
}

func TestRecordedRepaymentCompletesTheRefundThatTheShopStillRetries(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeElement}, func(t *testing.T, p *purchase) {
		p.complete()
		for _, id := range []string{"r1", "r2"} {
			p.fail("refund", "pending", 1)
			p.expect(p.refund("first-"+id, id), http.StatusCreated, "status", "pending")
			p.deliver(p.takeWebhooks())
			p.failHangingRefund()
		}
		require.Equal(t, "r2", p.recordRepayment("transfer-1", 300).RefundID)
		p.expect(p.refund("retry", "r2"), http.StatusConflict, "code", "refund_exists")
		p.expectActions("refund_failed compare_refunds")
	})
}

func TestRecordedRepaymentReplacesAQueuedRefund(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	p.deliver(p.takeWebhooks())
	rest := refundBody("order1", "r2", 700)
	p.expect(p.post("/v1/refunds", "k2", rest), http.StatusCreated, "status", "pending")

	require.Equal(t, operator.RepaymentResult{Outcome: "recorded", RefundID: "r2", ChargeID: *p.readOrder().PaidChargeID},
		p.recordRepayment("transfer-1", 700))
	p.advance(61 * time.Second)
	p.expect(p.get("/v1/refunds/r2"), http.StatusOK, "status", "succeeded", "manual", true)
	p.expect(p.post("/v1/refunds", "k3", rest), http.StatusConflict, "code", "refund_exists")
	p.expectLedger("charge 1000", "refund 300")
	p.expectOrder("status", "refunded")
	p.expectEvents("refund_failed", 0)
	p.expectCases()
	require.Zero(t, p.sum("SELECT count(*) FROM payments.movements WHERE kind = 'refund' AND due_at IS NOT NULL AND status = 'failed'"))
}

func TestReplacedRefundThatLostCommitsHadSentOpensACase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	p.exec("UPDATE payments.movements SET status = 'pending', request_state = 'unsent', trade_no = NULL, due_at = now() WHERE kind = 'refund'")

	require.Equal(t, "r1", p.recordRepayment("transfer-1", 300).RefundID)
	p.advance(61 * time.Second)
	p.expectCases("refunded_twice")
}

// The shop repays 300 by bank transfer and records that. Somebody then refunds another 300 in Alipay's dashboard.
// Alipay's webhook reports only its refunded total, 300. payonce must not mistake that for the bank transfer: the
// buyer has got back 600.
func TestRecordedRepaymentHidesNoRefundAtTheProvider(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	require.Equal(t, "recorded", p.recordRepayment("transfer-1", 300).Outcome)
	require.NoError(t, p.simulator.RefundInWalletDashboard("alipay", "order1", 300))
	p.deliver(p.takeWebhooks())
	p.expectOrder("refunded", 600)
}

func TestReversedRecordAdvisesNoRefundThatNobodyPromised(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeElement, wechatQR, twoctwopHosted}, func(t *testing.T, p *purchase) {
		p.complete()
		id := p.recordRepayment("transfer-1", 300).RefundID
		_, err := p.desk().ReverseRepayment(t.Context(), p.readOrder(), operator.Repayment{Reference: "transfer-1", Actor: "Ann", Reason: "wrong order"})
		require.NoError(t, err)
		require.Contains(t, p.expectActions("refund_failed check_repayment"), "If the record was a mistake, record")

		p.fail("refund", "pending", 1)
		p.expect(p.post("/v1/refunds", "owed", refundBody("order1", id, 300)), http.StatusCreated, "status", "pending")
		p.expectActions()
		p.failHangingRefund()
		p.expectActions("refund_failed refund_again")
	})
}

func TestDashboardRefundOfMoneyThatWasRepaidOpensACase(t *testing.T) {
	t.Parallel()
	for repaid, want := range map[int64][]string{700: nil, 701: {"refunded_twice investigate"}} {
		p := newPurchase(t, alipayQR)
		p.complete()
		require.Equal(t, "recorded", p.recordRepayment("transfer-1", repaid).Outcome)
		require.NoError(t, p.simulator.RefundInWalletDashboard("alipay", "order1", 300))
		p.deliver(p.takeWebhooks())
		p.expectActions(want...)
	}
}

func TestRefundAfterTheRefundPeriodIsRepaidInAnotherWay(t *testing.T) {
	t.Parallel()
	forEachMethod(t, walletMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.age(370 * 24 * time.Hour)
		p.expect(p.refund("k1", "r1"), http.StatusPaymentRequired)
		require.Contains(t, p.expectActions("refund_failed repay_outside"), "in another way")
		require.Equal(t, "r1", p.recordRepayment("transfer-1", 300).RefundID)
		p.expectAccount("paid", nil)
	})
}

func TestRefundedAtProviderClosesOnceAllIsKnownToBeBack(t *testing.T) {
	t.Parallel()
	for event, status := range map[string]string{"refund_full": "refunded", "refund_failed": "paid"} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, wechatQR)
			p.start()
			p.act("pay")
			require.NoError(t, p.simulator.RefundInWalletDashboard("wechat", "order1", 1000))
			p.advance(time.Minute)
			p.expectActions("refunded_at_provider decide_hold")
			p.exec(`SELECT payments.apply_webhook('event-1', $1, jsonb_build_object(
				'provider', 'wechat', 'number', 'order1', 'refund_number', 'portal-1', 'refund_amount', 1000))`, event)
			p.expectOrder("status", status)
			// The refund that failed need not be the one that the provider had reported.
			p.expectCases(map[string][]string{"refund_failed": {"refunded_at_provider"}}[event]...)
		})
	}
}
