package paymentapi_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func (p *purchase) listDebts() []operator.OrderLine {
	p.t.Helper()
	page, err := p.desk().Orders(p.t.Context(), operator.Query{State: operator.StateOwed, Limit: 10})
	require.NoError(p.t, err)
	return page.Rows
}

// expectAccount checks the order's payment_status and deliverable, the amounts on the owed list, and the open cases.
func (p *purchase) expectAccount(status string, owed []int64, cases ...string) {
	p.t.Helper()
	p.expectStatus(status)
	var listed []int64
	for _, debt := range p.listDebts() {
		listed = append(listed, debt.Amount)
	}
	require.ElementsMatch(p.t, owed, listed)
	p.expectCases(cases...)
}

func (p *purchase) rejectRefund(id string, amount int) {
	p.t.Helper()
	p.declineRefund(lowBalanceCodes[p.provider])
	p.expect(p.refundAmount("rejected-"+id, id, amount), http.StatusPaymentRequired)
	p.age(2 * time.Minute)
}

// reportRefund applies a provider's report about refund r1.
func (p *purchase) reportRefund(evidence string) {
	p.t.Helper()
	p.exec("SELECT payments.record_evidence('merchant', 'order1', 'r1', $1::text::jsonb)", evidence)
}

func (p *purchase) payExtra() {
	p.t.Helper()
	p.payElsewhereAndAgain()
	p.deliver(p.takeWebhooks())
}

func (p *purchase) reopenLastCase() {
	p.t.Helper()
	id := p.sum("SELECT max(case_id) FROM payments.cases WHERE written_off > 0")
	for _, want := range []operator.Resolved{operator.CaseReopened, "unchanged"} {
		outcome, err := p.desk().ReopenCase(p.t.Context(), int64(id), "Ben", "nobody has paid it")
		require.NoError(p.t, err)
		require.Equal(p.t, want, outcome)
	}
}

func (p *purchase) refundExtra() {
	p.t.Helper()
	open := p.readOrder().Cases[0]
	outcome, _, err := p.desk().RefundExtra(p.t.Context(), open, open.State.Returned, "Ann")
	require.NoError(p.t, err)
	require.Equal(p.t, operator.ExtraQueued, outcome)
	p.advance(2 * time.Minute)
	p.settleRefunds()
}

// Each way in which a full refund can miss the buyer leaves the same debt, and each way out of it ends that debt.
func TestFullRefundThatMissesTheBuyerIsOwed(t *testing.T) {
	t.Parallel()
	misses := map[string]struct {
		method payMethod
		miss   func(*purchase)
		kind   string
	}{
		"rejected": {alipayQR, func(p *purchase) { p.rejectRefund("r1", 1000) }, "refund_failed"},
		"failed later": {stripeElement, func(p *purchase) {
			p.startHangingRefund(1000)
			p.expectAccount("refunding", nil)
			p.failHangingRefund()
		}, "refund_failed"},
		"undelivered": {wechatQR, func(p *purchase) {
			p.startHangingRefund(1000)
			p.reportRefund(`{"result": "pending", "undelivered": true}`)
		}, "refund_undelivered"},
		"sent to the merchant": {wechatQR, func(p *purchase) {
			p.startHangingRefund(1000)
			p.reportRefund(`{"result": "pending", "undelivered": true}`)
			p.reportRefund(`{"result": "succeeded", "to_merchant": true}`)
			p.expectActions("refund_failed repay_outside")
			p.expectOrder("status", "paid", "refunded", 0)
			p.expectEvents("refund_notice", 0)
		}, "refund_failed"},
	}
	for name, test := range misses {
		for _, end := range []string{"refunded", "transferred", "written off", "delivered"} {
			if test.method.name == wechatQR.name && end == "refunded" || test.kind != "refund_failed" && end == "delivered" {
				continue // That money has left the shop's balance at the provider.
			}
			t.Run(name+"/"+end, func(t *testing.T) {
				t.Parallel()
				p := newPurchase(t, test.method)
				p.complete()
				test.miss(p)
				p.expectAccount("under_review", []int64{1000}, test.kind)
				p.expectEvents("order_deliverable", 0)
				switch end {
				case "refunded":
					p.expect(p.refundAmount("again", "r1", 1000), http.StatusCreated)
					p.expectAccount("refunded", nil)
				case "transferred":
					require.Equal(t, "recorded", p.recordRepayment("transfer-1", 1000).Outcome)
					if test.kind == "refund_undelivered" {
						p.reportRefund(`{"result": "succeeded", "to_merchant": true}`)
					}
					p.expectAccount("refunded", nil)
				case "written off":
					p.resolveCase(test.kind)
					p.expectAccount("resolved", nil)
					require.Zero(t, p.readOrder().Refundable)
					p.reopenLastCase()
					p.expectAccount("under_review", []int64{1000}, test.kind)
				case "delivered":
					require.Equal(t, operator.OrderDelivered, p.deliverHeld(p.readOrder().Hold))
					p.expectAccount("paid", nil)
					p.expectEvents("order_deliverable", 1)
				}
			})
		}
	}
}

func TestUndeliveredRefundThatArrivesReplacesItsWriteOff(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.startHangingRefund(1000)
	p.reportRefund(`{"result": "pending", "undelivered": true}`)
	p.resolveCase("refund_undelivered")
	p.reportRefund(`{"result": "succeeded"}`)
	p.reportRefund(`{"result": "succeeded", "to_merchant": true}`) // A refund that has succeeded stays returned.
	p.expectAccount("refunded", nil)
}

func TestUndeliveredRefundCountsOnceAfterStaffHaveSettledIt(t *testing.T) {
	t.Parallel()
	for _, isRecorded := range []bool{false, true} {
		p := newPurchase(t, wechatQR)
		p.complete()
		p.startHangingRefund(600)
		p.reportRefund(`{"result": "pending", "undelivered": true}`)
		p.expectAccount("paid", []int64{600}, "refund_undelivered")
		if isRecorded {
			p.recordRepayment("transfer-1", 600)
		}
		p.resolveCase("refund_undelivered")
		p.expectAccount("paid", nil)
		require.EqualValues(t, 400, p.readOrder().Refundable)
	}
}

func TestUndeliveredRefundIsNotSentToABuyerWhoWasRepaid(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.startHangingRefund(300)
	p.reportRefund(`{"result": "pending", "undelivered": true}`)
	p.recordRepayment("transfer-1", 100)
	require.Regexp(t, `pay the buyer \D*2\.00`, p.readOrder().Cases[0].Describe(i18n.Locale{}).ToDo)
	p.recordRepayment("transfer-2", 200)
	require.Contains(t, p.readOrder().Cases[0].Describe(i18n.Locale{}).ToDo, "Send the buyer nothing more")
	p.reportRefund(`{"result": "succeeded", "to_merchant": true}`)
	p.expectAccount("paid", nil)
}

func TestPartialRefundThatWentToTheMerchantIsRepaidOutside(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.startHangingRefund(300)
	p.reportRefund(`{"result": "succeeded", "to_merchant": true}`)
	p.expectActions("refund_failed repay_outside")
}

// Staff record the transfer for which they have written the debt off, and undo the write-off only afterwards.
func TestWriteOffThatIsUndoneAfterItsTransferAdvisesNoRefund(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	p.rejectRefund("r1", 300)
	p.resolveCase("refund_failed")
	p.recordRepayment("transfer-1", 300)
	p.reopenLastCase()
	p.expectAccount("paid", nil)
	require.EqualValues(t, 700, p.readOrder().Refundable)
}

func TestTransferBelongsToTheExtraPaymentThatWasWrittenOff(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.payExtra()
	p.resolveCase("second_payment")
	require.Equal(t, p.readOrder().Payments[1].ChargeID, p.recordRepayment("transfer-1", 1000).ChargeID)
	p.expectOrder("status", "paid", "deliverable", true)
	p.expectAccount("paid", nil)
	p.reopenLastCase()
	p.expectAccount("paid", nil)
}

func TestRejectedPartialRefundIsOwed(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.rejectRefund("r1", 300)
		p.expectAccount("paid", []int64{300}, "refund_failed")
		p.rejectRefund("r2", 200)
		p.expectAccount("paid", []int64{500}, "refund_failed")
		p.resolveCase("refund_failed")
		p.expect(p.refund("again", "r1"), http.StatusConflict, "code", "refund_exists")
		p.expect(p.refundAmount("more", "r3", 501), http.StatusConflict, "code", "refund_exceeds_capture")
		p.reopenLastCase()
		p.expect(p.refund("again", "r1"), http.StatusCreated)
		p.expectAccount("paid", []int64{200}, "refund_failed")
		p.age(2 * time.Minute)
		p.expect(p.refundAmount("without an ID", "", 250), http.StatusCreated)
		p.expectAccount("paid", nil)
		require.EqualValues(t, 550, p.readOrder().Payments[0].Promised)
	})
}

func TestWriteOffIsRefusedIfTheDebtHasGrown(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	p.rejectRefund("r1", 300)
	seen := p.readOrder().Cases[0]
	p.rejectRefund("r2", 200)
	outcome, err := p.desk().Expecting(seen.State.Version).ResolveCase(t.Context(), seen.ID, "Ann", "transferred 3.00")
	require.NoError(t, err)
	require.Equal(t, operator.CaseChanged, outcome)
	p.expectAccount("paid", []int64{500}, "refund_failed")
}

func TestDeliveringUndoesOnlyTheLatestWriteOff(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	p.rejectRefund("r1", 300)
	p.resolveCase("refund_failed")
	p.rejectRefund("r2", 700)
	require.Equal(t, "checked", p.readOrder().Cases[0].State.Earlier[0].Reason)
	p.resolveCase("refund_failed")
	p.expectAccount("resolved", nil)
	require.Equal(t, operator.OrderDelivered, p.deliverHeld(p.readOrder().Hold))
	p.expectAccount("paid", nil)
	require.EqualValues(t, 700, p.readOrder().Refundable)
}

func TestUnsentRefundGetsItsCaseOnlyIfNobodyRetries(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	p.fail("refund", "rate_limit", 1)
	p.expect(p.refundAmount("k1", "r1", 1000), http.StatusBadGateway)
	p.advanceRefusal(4 * time.Minute)
	p.expectAccount("refunding", []int64{1000})
	p.expectNext("retry")
	p.advanceRefusal(time.Minute)
	p.expectAccount("under_review", []int64{1000}, "refund_failed")
	p.expectLedger("charge 1000")
}

func TestRejectionThatSaysRefundedIsRecorded(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	require.NoError(t, p.simulator.RefundInWalletDashboard("alipay", "order1", 1000))
	p.takeWebhooks()
	p.expect(p.refundAmount("k1", "r1", 1000), http.StatusPaymentRequired, "provider_code", "ACQ.TRADE_HAS_CLOSE")
	p.expectAccount("refunded", nil)
	p.expectEvents("order_deliverable", 0)
	require.Zero(t, p.sum("SELECT count(*) FROM payments.cases"))
}

func TestRejectionThatHintsAtARefundHoldsTheOrder(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	p.declineRefund(repaidCodes["alipay"])
	p.expect(p.refund("k1", "r1"), http.StatusPaymentRequired)
	p.expectAccount("under_review", nil, "refunded_at_provider")
	p.expectNoAmountInOpenCases()
	require.EqualValues(t, 300, p.readOrder().Hold.Owed, "staff see the promise that delivering withdraws")
}

func TestTransferIsRecordedBesideARefundInDoubt(t *testing.T) {
	t.Parallel()
	for fault, cases := range map[string][]string{"error_before": nil, "error_after": {"refunded_twice"}} {
		t.Run(fault, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, alipayQR)
			p.complete()
			p.fail("refund", fault, 1)
			p.fail("query", "error_before", 50)
			p.expect(p.refundAmount("k1", "r1", 400), http.StatusGatewayTimeout)
			require.EqualValues(t, 400, p.recordRepayment("transfer-1", 400).Pending)
			p.simulator.Disarm()
			calls := p.calls("refund")
			p.advance(time.Minute)
			p.advance(time.Hour)
			require.Equal(t, calls, p.calls("refund"), "the refund is not sent again")
			p.expectAccount("paid", nil, cases...)
		})
	}
}

// Staff have made a transfer, and close the case just after the shop has retried.
func TestWriteOffStopsARetryThatIsInDoubt(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	p.rejectRefund("r1", 300)
	p.fail("refund", "error_before", 1)
	p.expect(p.refund("again", "r1"), http.StatusGatewayTimeout)
	p.expectActions("refund_failed await_retry")
	p.resolveCase("refund_failed")
	p.advance(time.Minute)
	p.advance(time.Hour)
	p.expectLedger("charge 1000")
	p.expectAccount("paid", nil)
}

func TestExtraPaymentHasItsOwnAccount(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.payExtra()
	extra := p.readOrder().Payments[1].ChargeID
	require.Equal(t, extra, p.recordRepayment("transfer-1", 400).ChargeID)
	p.expectAccount("paid", []int64{600}, "second_payment")
	require.Equal(t, []string{extra, "alipay"}, []string{p.listDebts()[0].ChargeID, *p.listDebts()[0].Provider})

	p.resolveCase("second_payment")
	p.expectAccount("paid", nil)
	closed := p.readOrder().Cases[0].Describe(i18n.Locale{})
	require.Regexp(t, `wrote off \D*6\.00`, closed.ToDo)
	require.NotRegexp(t, `owed|still`, closed.Happened)
	p.reopenLastCase()

	p.refundExtra()
	p.expectLedger("charge 1000", "charge 1000", "refund 600")
	p.expectAccount("paid", nil)
	p.expectOrder("status", "paid")
	p.expectEvents("refund_notice", 0)
}

func TestTransferNamesItsPaymentIfTwoAreOwed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.payExtra()
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	require.NoError(t, p.simulator.Act("stripe", p.simulator.Trades()[1].TradeNo, "refund_fails"))
	p.deliver(p.takeWebhooks())
	p.expectAccount("paid", []int64{300, 1000}, "refund_failed", "second_payment")
	require.Equal(t, "charge_needed", p.recordRepayment("transfer-1", 1000).Outcome)
	order := p.readOrder()
	for _, step := range [][2]string{{"r1", "charge_unknown"}, {order.Payments[1].ChargeID, "recorded"}} {
		result, err := p.desk().RecordRepayment(t.Context(), order,
			operator.Repayment{Reference: "transfer-1", ChargeID: step[0], Amount: 1000, Actor: "Ann", Reason: "paid twice"})
		require.NoError(t, err)
		require.Equal(t, step[1], result.Outcome)
	}
	p.expectAccount("paid", []int64{300}, "refund_failed")
	p.expectOrder("status", "paid")
}

func TestCorrectedTransferPromisesOnlyItsNewAmount(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.oweByMistake("transfer-1")
	p.recordRepayment("transfer-1", 100)
	p.expectAccount("paid", nil)
}

func TestChargebackOfARefundedExtraPaymentCountsAgainstTheOrder(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.payExtra()
	p.refundExtra()
	p.reportDispute("dispute_opened", 1000)
	p.expectAccount("under_review", nil, "dispute")
	p.reportDispute("dispute_lost", 1000)
	p.expectAccount("refunded", nil, "refunded_twice")
	require.Zero(t, p.readOrder().Refundable)
	p.reportDispute("dispute_won", 1000)
	p.expectAccount("paid", nil)
	p.expectEvents("order_deliverable", 1)
}

func TestPaymentAfterACancelIsOwed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.start()
	p.cancel()
	p.expectAccount("closed", nil)
	p.age(time.Minute)
	p.actAndReport("pay")
	p.expectAccount("under_review", []int64{1000}, "paid_after_close")
	require.Equal(t, "recorded", p.recordRepayment("transfer-1", 1000).Outcome)
	p.expectAccount("refunded", nil)
}

func TestExpiredKeyDoesNotRefundAgain(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		first := p.expect(p.refund("k1", ""), http.StatusCreated)
		p.settleRefunds()
		p.exec("UPDATE guard.idempotency_keys SET " + pgtest.Backdate("25 hours", "expires_at"))
		p.expect(p.refund("k1", ""), http.StatusCreated, "refund_id", first.field(t, "refund_id"))
		p.expectLedger("charge 1000", "refund 300")
	})
}

// The database has lost the order, and the provider's payment has no mark.
func TestUnprovenPaymentCountsForItsOrderOnceThatExists(t *testing.T) {
	t.Parallel()
	for name, report := range map[string]string{
		"found by recovery": `SELECT payments.adopt_payment('{"result": "succeeded", "provider": "alipay", "number": "order1",
			"order_id": "order1", "trade_no": "t1", "amount": 1000, "currency": "CNY"}', 'merchant')`,
		"filed under the account": `SELECT payments.open_case('', 'unknown_order', 'order1', NULL, 't1', '{}')`,
	} {
		if pgtest.OnCitus() && name != "found by recovery" {
			continue // Merchants share no account there.
		}
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, alipayQR)
			p.exec(report)
			p.expect(p.post("/v1/orders", "again", `{"order_id":"order1","amount":1000,"currency":"CNY"}`), http.StatusCreated)
			p.expectStatus("under_review")
			p.cancel()
			p.expectStatus("under_review")
			require.Empty(t, p.listDebts())
		})
	}
}

func TestRefundThatOnlyAStatementShowsAsFailedIsOwed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.expect(p.refundAmount("k1", "r1", 1000), http.StatusCreated)
	p.act("refund_fails")
	p.importStatements(time.Now())
	p.reviewStatementsLater()
	p.expectAccount("under_review", []int64{1000}, "refund_failed")
	p.expectActions("refund_failed repay_outside")
	p.resolveCase("refund_failed")
	p.expectAccount("resolved", nil)
	require.Equal(t, operator.OrderDelivered, p.deliverHeld(p.readOrder().Hold))
	p.expectAccount("paid", nil)
}
