package paymentapi_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/timeline"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// payShort pays 7.00 of the order's 10.00 at Stripe, and returns the request.
func (p *purchase) payShort() answer {
	p.t.Helper()
	charge := p.start()
	p.actAndReport("pay_less")
	p.expectAccount("under_review", []int64{700}, "amount_mismatch")
	return charge
}

// expectUnpaid checks that nothing has ever treated the order as paid.
func (p *purchase) expectUnpaid() {
	p.t.Helper()
	p.expectWithheld("unpaid")
	p.expectEvents("order_confirmation", 0)
	require.Zero(p.t, p.sum("SELECT count(*) FROM payments.movements WHERE origin = 'client' AND status = 'succeeded'"))
}

func TestChargebackOfAPartPaymentPaysNoOrder(t *testing.T) {
	t.Parallel()
	for _, action := range []string{"pay_part", "pay_less", "pay_more"} {
		for _, isClosed := range []bool{false, true} {
			t.Run(fmt.Sprint(action, "/closed ", isClosed), func(t *testing.T) {
				t.Parallel()
				p := newPurchase(t, twoctwopHosted)
				p.start()
				p.actAndReport(action)
				p.expectAccount("under_review", nil, "amount_mismatch")
				if isClosed {
					p.resolveCase("amount_mismatch")
				}
				p.actAndReport("chargeback")
				require.Len(t, p.column("disputes", "dispute_id"), 1)
				p.actAndReport("chargeback_rejected")
				p.advance(time.Hour)
				p.expectUnpaid()
				if !isClosed {
					p.expectAccount("under_review", nil, "amount_mismatch")
				}
			})
		}
	}
}

// The chargeback has the invoice's amount, so it pays the order until the late webhook says otherwise.
func TestChargebackThatOvertakesAPartPaymentDeliversNothing(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.start()
	p.act("pay_part")
	late := p.takeWebhooks()
	p.actAndReport("chargeback")
	p.deliver(late)
	p.actAndReport("chargeback_rejected")
	p.expectWithheld("unconfirmed")
	p.expectAccount("under_review", nil, "order_held")
	p.expectEvents("order_confirmation", 0)
}

func TestDisputeOfAShortPaymentIsBooked(t *testing.T) {
	t.Parallel()
	for result, check := range map[string]func(*purchase){
		"dispute_lost": func(p *purchase) { p.expectAccount("unpaid", nil) },
		"dispute_won":  func(p *purchase) { p.expectAccount("under_review", []int64{700}, "amount_mismatch") },
	} {
		t.Run(result, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, stripeElement)
			p.payShort()
			p.actAndReport("dispute")
			require.Equal(t, []any{700.0}, p.column("disputes", "amount"))
			require.NotNil(t, p.column("disputes", "respond_by")[0])
			p.expectAccount("under_review", nil, "amount_mismatch", "dispute")
			advice := p.expectActions("amount_mismatch await_dispute", "dispute contest_or_accept")
			require.Contains(t, advice, "This payment has paid no order")
			p.actAndReport(result)
			check(p)
			p.expectUnpaid()
		})
	}
}

func TestDisputeOpensACaseAfterTheHoldWasClosed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.payShort()
	p.resolveCase("amount_mismatch")
	p.actAndReport("dispute")
	p.expectAccount("under_review", nil, "dispute")
}

func TestShortPaymentIsReturnedInEachWay(t *testing.T) {
	t.Parallel()
	for name, giveBack := range map[string]func(*purchase){
		"in the dashboard": func(p *purchase) {
			p.refundInDashboard(200)
			p.deliver(p.takeWebhooks())
			p.expectAccount("under_review", []int64{500}, "amount_mismatch")
			p.refundInDashboard(500)
			p.deliver(p.takeWebhooks())
			p.expectLedger("charge 700", "refund 200", "refund 500")
		},
		"by the case's button": func(p *purchase) {
			p.refundExtra()
			p.expectLedger("charge 700", "refund 700")
		},
		"by a transfer": func(p *purchase) {
			require.Equal(p.t, "recorded", p.recordRepayment("transfer-1", 700).Outcome)
			p.expectLedger("charge 700")
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			began := time.Now()
			p := newPurchase(t, stripeElement, withAutoRefund)
			p.payShort()
			p.advance(time.Hour)
			p.expectLedger("charge 700")
			require.Regexp(t, `Refund \D*7\.00`, p.readOrder().Cases[0].Describe(i18n.Locale{}).ToDo)
			giveBack(p)
			p.expectAccount("unpaid", nil)
			p.importStatements(began)
			p.expectAccount("unpaid", nil)
			p.expectUnpaid()

			summary := timeline.Summarize(i18n.Locale{}, p.readOrder()).Text
			require.Regexp(t, `7\.00.*has gone back to the buyer`, summary)
			require.NotContains(t, summary, "did not go through")
			require.Contains(t, p.search(p.tradeNo()), "charge order1 stripe")
		})
	}
}

func TestOrderWithAShortPaymentIsPaidOnANewPage(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement, withAutoRefund)
	used := p.payShort()
	p.expect(p.reread(used), http.StatusOK, "status", "failed", "next_action", nil)
	fresh := p.expect(p.tap("again"), http.StatusCreated, "status", "pending")
	require.NotEqual(t, used.field(t, "next_action"), fresh.field(t, "next_action"))
	p.actAndReport("pay")
	p.advance(time.Hour)
	p.expectAccount("paid", []int64{700}, "amount_mismatch")
	p.expectLedger("charge 700", "charge 1000")
	require.Equal(t, []any{1000.0}, p.column("orders", "amount", "status=paid"))
}

func TestNobodyIsToldThatAHeldDebitPaidNothing(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	_, err := p.simulator.Pay(pspsim.Payment{
		Provider: "wechat", OutTradeNo: "order1", Amount: 1000, Currency: "CNY", At: time.Now().Add(-time.Hour),
	})
	require.NoError(t, err)
	p.expect(p.tap("k1"), http.StatusGatewayTimeout)
	p.cancel()
	p.advance(time.Minute)
	refused := p.expect(p.tap("k1"), http.StatusPaymentRequired, "provider_code", "earlier_payment")
	require.Contains(t, refused.field(t, "detail"), "That money did move")
}

func TestOrderThatComesAfterItsPaymentIsNotCalledUntried(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.told("alipay", psp.Notification{
		Event: psp.EventPaid, Key: "paid", Number: "order1", TradeNo: "T1", Money: fen(1000),
	})
	p.createOrder(time.Hour)
	p.expectStatus("under_review")
	require.Equal(t, "The order does not count as paid.", timeline.Summarize(i18n.Locale{}, p.readOrder()).Text)
}

func TestOrderWithAHeldPaymentCanBeCancelled(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement, withAutoRefund)
	p.payShort()
	p.cancel()
	p.advance(time.Hour)
	p.expectOrder("status", "closed")
	p.expectAccount("under_review", []int64{700}, "amount_mismatch")
	p.expectLedger("charge 700")
	p.refundExtra()
	p.expectAccount("refunded", nil)
}

// No provider's simulator pays in another currency, so the test gives payonce the webhook.
func TestPaymentInAnotherCurrencyIsNeverAddedToTheOrders(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	charge := p.start()
	report := psp.Notification{
		Event: psp.EventPaid, Key: "paid", Number: "order1", TradeNo: "T1",
		Mark: psp.ParseMark(fmt.Sprint(charge.field(t, "charge_id"))), Money: money.Money{Amount: 5000, Currency: "JPY"},
	}
	p.told("alipay", report)
	p.expectAccount("under_review", []int64{5000}, "amount_mismatch")
	require.Equal(t, "JPY", p.listDebts()[0].Currency)

	p.simulator.SetBuyer(pspsim.BuyerAtOnce)
	p.expect(p.chargeBy("card", stripeVisa), http.StatusCreated, "status", "succeeded")
	report.Event, report.Key, report.DisputeID = psp.EventDisputeLost, "lost", "D1"
	report.Disputed = money.Money{Amount: 9000, Currency: "JPY"}
	p.told("alipay", report)
	p.expectOrder("deliverable", true)
	require.EqualValues(t, 1000, p.readOrder().Refundable)
}

func TestRefundOfAnUnknownOrdersPaymentEndsItsCase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	report := psp.Notification{Event: psp.EventPaid, Key: "paid", Number: "order1", TradeNo: "T1", Money: fen(1000)}
	p.told("alipay", report)
	p.expectCases("unknown_order")
	require.Empty(t, p.listDebts(), "nothing proves that the payment is our buyer's")

	report.Event, report.Key, report.RefundID = psp.EventRefundFull, "refunded", "R1"
	report.Refunded, report.RefundedTotal = fen(1000), fen(1000)
	p.told("alipay", report)
	p.expectCases()
	require.Equal(t, 2, p.sum("SELECT count(*) FROM payments.movements"))
	require.Zero(t, p.sum("SELECT count(*) FROM payments.orders"), "no order is invented")
}

// 2C2P's webhook about a refund has no ID of the payment.
func TestPaymentThatItsRefundHasRevealedIsBookedOnce(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted, func(o *setupOptions) { o.config.NumberPrefix = "shop" })
	p.told("2c2p", psp.Notification{
		Event: psp.EventRefundPartial, Key: "refunded", Number: "shoporder1", RefundTradeNo: "R1",
		Money: fen(1000), Refunded: fen(300),
	})
	p.told("2c2p", psp.Notification{
		Event: psp.EventPaid, Key: "paid", Number: "shoporder1", TradeNo: "T1", Money: fen(1000),
	})
	require.Equal(t, 1000, p.sum("SELECT sum(amount) FROM payments.movements WHERE kind = 'charge'"))
	require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.movements WHERE trade_no = 'T1'"))
	p.expectCases("unknown_order")
}

func TestRefundOfTheOrdersAmountDoesNotEndAnOverpaymentsCase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.start()
	p.actAndReport("pay_more")
	p.told("2c2p", psp.Notification{
		Event: psp.EventRefundPartial, Key: "refunded", Number: "order1", RefundTradeNo: "R1", Refunded: fen(1000),
	})
	p.expectAccount("under_review", nil, "amount_mismatch")
	p.resolveCase("amount_mismatch")
	p.expectAccount("unpaid", nil)
	p.recordRepayment("transfer-1", 1100)
	p.expectAccount("under_review", nil, "amount_mismatch")
}

func TestImportTakesOverAHeldPayment(t *testing.T) {
	t.Parallel()
	m := newMover(t, "alipay")
	number := m.sell("OLD0001", "cart=17")
	report := psp.Notification{
		Event: psp.EventPaid, Key: "paid", Number: number, Mark: psp.ParseMark("cart=17"),
		TradeNo: m.simulator.Trades()[0].TradeNo, Money: fen(5000),
	}
	m.told("alipay", report)
	m.giveBack(number, "OLDREFUND1", 1000)
	report.Event, report.Key, report.RefundID = psp.EventRefundPartial, "refunded", "OLDREFUND1"
	report.Refunded, report.RefundedTotal = fen(1000), fen(1000)
	m.told("alipay", report)
	require.Equal(t, "unknown_order", m.openCases())

	got := m.bring("order1", number, `,"refunds":"OLDREFUND1"`)
	require.Equal(t, []any{true, 1000.0}, []any{got.field(t, "deliverable"), got.field(t, "refunded")})
	require.Equal(t, "charge 5000 refund 1000", m.list("SELECT kind || ' ' || amount FROM payments.movements"))
	require.Empty(t, m.openCases())
	require.Equal(t, "order_paid", m.chargeAgain("order1").field(t, "code"))
}

func TestImportOfAPaymentThatWasWrittenOffAsksStaff(t *testing.T) {
	t.Parallel()
	m := newMover(t, "alipay")
	number := m.sell("OLD0001", "")
	m.told("alipay", psp.Notification{
		Event: psp.EventPaid, Key: "paid", Number: number, TradeNo: m.simulator.Trades()[0].TradeNo, Money: fen(5000),
	})
	(&purchase{harness: m.harness}).resolveCase("unknown_order")
	require.Equal(t, false, m.bring("order1", number, "").field(t, "deliverable"))
	require.Equal(t, "order_held", m.openCases())
}

func TestAdviceOnAnUnknownAmountNamesItsTransfer(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.start()
	p.actAndReport("pay_less")
	p.recordRepayment("transfer-1", 900)
	require.Regexp(t, `has \D*9\.00 back already`, p.expectActions("amount_mismatch investigate"))
}

func TestImportedPaymentWithTheShopsOwnMetadataIsPaid(t *testing.T) {
	t.Parallel()
	forEachMover(t, func(t *testing.T, m mover) {
		require.Equal(t, true, m.bring("order1", m.sell("OLD0001", "cart=17"), "").field(t, "deliverable"))
		require.Equal(t, "order_paid", m.chargeAgain("order1").field(t, "code"))
		require.Equal(t, []string{"charge 5000"}, m.ledgerLines())
	})
}

func (p *purchase) resolveAsMoved(idempotencyKey, tradeNo string) {
	p.t.Helper()
	ended, err := p.desk().Decide(p.t.Context(), operator.Decision{
		Scope: "merchant", Key: idempotencyKey, Action: "resolve", Actor: "Ann", Reason: "seen",
		Verdict: operator.Moved, TradeNo: tradeNo,
	})
	require.NoError(p.t, err)
	require.Equal(p.t, guard.Taken, ended.Outcome)
}

func TestTypedTransactionIDInventsNoSecondPayment(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeVisa, alipayCode}, func(t *testing.T, p *purchase) {
		p.simulator.SetBuyer(pspsim.BuyerAtOnce)
		p.fail("charge", "error_after", 1)
		p.fail("query", "error_before", 50)
		p.expect(p.tap("k1"), http.StatusGatewayTimeout)
		p.resolveAsMoved("k1", "mistyped0001")
		require.Contains(t, p.search("mistyped0001"), "charge order1 "+p.provider)

		p.simulator.Disarm()
		p.deliver(p.takeWebhooks())
		p.expectAccount("paid", nil)
		p.expect(p.refund("k2", "r1"), http.StatusCreated)
		p.expectLedger("charge 1000", "refund 300")
	})
}
