package paymentapi_test

import (
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

func (p *purchase) expectStatus(want string) {
	p.t.Helper()
	p.expectOrder("payment_status", want, "deliverable", want == "paid")
}

// settleRefunds lets the providers finish the refunds that they have accepted, and payonce learn of that.
func (p *purchase) settleRefunds() {
	p.t.Helper()
	p.deliver(p.takeWebhooks())
	p.advance(2 * time.Minute)
}

// chargeBack makes the buyer's bank take the whole payment back.
func (p *purchase) chargeBack() {
	p.t.Helper()
	p.actAndReport(map[string]string{"stripe": "dispute", "2c2p": "chargeback"}[p.provider])
	p.advance(time.Minute)
}

var (
	onlyStripe = []payMethod{stripeElement}
	// unclosableMethods stay payable after a cancel.
	unclosableMethods = []payMethod{alipayQR, twoctwopHosted}
)

// situation is a story of one order, for the payment methods with which it can happen.
type situation struct {
	methods []payMethod
	story   func(*purchase)
}

func runSituations(t *testing.T, situations map[string]situation, options ...option) {
	t.Helper()
	for name, s := range situations {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, s.methods, func(_ *testing.T, p *purchase) { s.story(p) }, options...)
		})
	}
}

func TestPaymentStatusBeforeAPayment(t *testing.T) {
	t.Parallel()
	runSituations(t, map[string]situation{
		"no charge, a waiting code, a recovery window, and the end": {buyerMethods, func(p *purchase) {
			p.createOrder(time.Hour)
			p.expectStatus("unpaid")
			p.start()
			p.expectStatus("unpaid")
			p.loseRefunds(func() { p.expectStatus("unpaid") })
			p.cancel()
			for range 3 {
				p.advance(72 * time.Hour)
			}
			p.expectStatus("closed")
		}},
		"declined on a payment page": {[]payMethod{stripeElement, twoctwopHosted}, func(p *purchase) {
			p.start()
			p.actAndReport("decline")
			p.advance(time.Minute)
			p.expectStatus("unpaid")
		}},
		"declined at once": {slices.Concat(walletMethods, debitMethods), func(p *purchase) {
			p.fail("charge", "decline", 1)
			p.expect(p.tap("k"), http.StatusPaymentRequired)
			p.expectStatus("unpaid")
		}},
		"cancelled, but still payable": {unclosableMethods, func(p *purchase) {
			p.start()
			p.cancel()
			p.advance(time.Minute)
			p.expectOrder("status", "processing", "payment_status", "closed")
		}},
		"a voucher or a transfer": {[]payMethod{stripeCheckout, stripeElement, twoctwopHosted}, func(p *purchase) {
			p.submit(map[string]string{"stripe": "voucher", "2c2p": "transfer"}[p.provider])
			p.deliver(p.takeWebhooks())
			p.advance(26 * time.Hour)
			p.expectStatus("unpaid")
		}},
		"a direct debit in doubt": {debitMethods, func(p *purchase) {
			p.fail("charge", "error_after", 50)
			p.fail("query", "error_before", 50)
			p.expect(p.tap("k"), http.StatusGatewayTimeout)
			p.expectStatus("confirming")
			p.cancel()
			p.expectStatus("confirming")
		}},
		"a bank debit": {bankDebitMethods, func(p *purchase) {
			p.start()
			p.actAndReport("debit")
			p.advance(time.Minute)
			p.expectStatus("confirming")
			p.actAndReport("debit_fails")
			p.advance(0)
			p.expectStatus("unpaid")
		}},
	})
}

func TestPaymentStatusOfARefund(t *testing.T) {
	t.Parallel()
	runSituations(t, map[string]situation{
		"rejected, partial, and then full": {buyerMethods, func(p *purchase) {
			p.complete()
			p.expectStatus("paid")
			p.fail("refund", "decline", 1)
			p.expect(p.refundAmount("k0", "r0", 1000), http.StatusPaymentRequired)
			p.expectStatus("under_review")
			p.age(2 * time.Minute)
			p.expect(p.refundAmount("k1", "r1", 300), http.StatusCreated)
			p.settleRefunds()
			p.expectStatus("under_review")
			p.expect(p.refundAmount("k2", "r2", 700), http.StatusCreated)
			p.settleRefunds()
			p.expectStatus("refunded")
		}},
		"a partial one is pending or in doubt, and fails": {buyerMethods, func(p *purchase) {
			p.complete()
			p.failWithoutClient()
			p.expectCases("refund_failed")
			p.expectStatus("paid")
			p.fail("refund", "error_before", 50)
			p.expect(p.refundAmount("k2", "r2", 200), http.StatusGatewayTimeout)
			p.expectStatus("paid")
		}},
		"a partial one is pending": {delayedRefundMethods, func(p *purchase) {
			p.complete()
			p.startHangingRefund(300)
			p.expectStatus("paid")
		}},
		"a full one is in doubt": {buyerMethods, func(p *purchase) {
			p.complete()
			p.fail("refund", "error_before", 50)
			p.expect(p.refundAmount("k1", "r1", 1000), http.StatusGatewayTimeout)
			p.expectStatus("refunding")
		}},
		"a full one is pending, fails, and is repaid by hand": {delayedRefundMethods, func(p *purchase) {
			p.complete()
			p.startHangingRefund(1000)
			p.expectStatus("refunding")
			p.failHangingRefund()
			p.expectStatus("under_review")
			p.recordRepayment("transfer-1", 1000)
			p.expectStatus("refunded")
		}},
		"undelivered": {[]payMethod{wechatQR}, func(p *purchase) {
			p.complete()
			p.fail("refund", "undelivered", 1)
			p.expect(p.refundAmount("k1", "r1", 1000), http.StatusCreated, "status", "pending")
			p.advance(2 * time.Minute)
			p.expectCases("refund_undelivered")
			p.expectStatus("under_review")
		}},
		"a repayment is reversed, and staff write the debt off": {buyerMethods, func(p *purchase) {
			p.complete()
			p.recordRepayment("transfer-1", 1000)
			p.expectStatus("refunded")
			p.reverseRepayment("transfer-1")
			p.expectStatus("under_review")
			p.resolveCase("refund_failed")
			p.expectStatus("resolved")
		}},
		"a statement shows a payment that payonce lacks": {onlyStripe, func(p *purchase) {
			p.complete()
			p.expect(p.refundAmount("k1", "r1", 1000), http.StatusCreated)
			p.exec("SELECT payments.open_case('merchant', 'paid_twice', 'order1', NULL, 'line', '{}')")
			p.expectStatus("under_review")
		}},
	})
}

func TestPaymentStatusOfARefusedOrder(t *testing.T) {
	t.Parallel()
	runSituations(t, map[string]situation{
		"due, retried, and refunded": {buyerMethods, func(p *purchase) {
			p.complete()
			p.expect(p.refuse(), http.StatusOK, "payment_status", "refunding")
			p.fail("refund", "decline", 1)
			p.advanceRefusal(2 * time.Minute)
			p.expectLedger("charge 1000")
			p.expectStatus("refunding")
			p.advanceRefusal(time.Hour)
			p.settleRefunds()
			p.expectStatus("refunded")
		}},
		"waiting for another refund": {delayedRefundMethods, func(p *purchase) {
			p.complete()
			p.startHangingRefund(300)
			p.refuse()
			p.advanceRefusal(2 * time.Minute)
			p.expectStatus("refunding")
		}},
		"in a recovery window, and closed by staff": {buyerMethods, func(p *purchase) {
			p.complete()
			p.loseRefunds(func() {
				p.refuse()
				p.expectStatus("under_review")
			})
			p.advanceRefusal(time.Minute)
			p.expectCases("refusal_blocked")
			p.expectStatus("under_review")
			p.resolveCase("refusal_blocked")
			p.advanceRefusal(time.Minute)
			p.expectStatus("resolved")
		}},
		"with a second payment that has a case": {buyerMethods, func(p *purchase) {
			p.payElsewhereAndAgain()
			p.deliver(p.takeWebhooks())
			p.expectCases("second_payment")
			p.expectStatus("paid")
			p.refuse()
			p.expectStatus("under_review")
			p.advanceRefusal(time.Minute)
			p.settleRefunds()
			p.expectOrder("status", "refunded", "payment_status", "under_review")
			p.resolveCase("second_payment")
			p.expectStatus("resolved")
		}},
	})
}

func TestPaymentStatusOfAnExtraPayment(t *testing.T) {
	t.Parallel()
	runSituations(t, map[string]situation{
		"late, and refunded": {buyerMethods, func(p *purchase) {
			p.payAfterRefusal()
			p.expectStatus("refunding")
			p.advance(time.Second)
			p.settleRefunds()
			p.expectStatus("refunded")
		}},
		"late, with a case that staff close": {buyerMethods, func(p *purchase) {
			p.lackBalance()
			p.payAfterRefusal()
			p.exhaustAutomaticRefund()
			p.expectCases("paid_after_close")
			p.expectStatus("under_review")
			p.resolveCase("paid_after_close")
			p.expectStatus("resolved")
		}},
		"second, and refunded": {buyerMethods, func(p *purchase) {
			p.payElsewhereAndAgain()
			p.deliver(p.takeWebhooks())
			p.expectStatus("paid")
			p.refuse()
			p.expectStatus("refunding")
			p.advanceRefusal(time.Minute)
			p.settleRefunds()
			p.expectStatus("refunded")
		}},
	}, withAutoRefund)
}

func TestPaymentStatusOfADispute(t *testing.T) {
	t.Parallel()
	runSituations(t, map[string]situation{
		"open, lost, and won after all": {onlyStripe, func(p *purchase) {
			p.complete()
			p.chargeBack()
			p.expectStatus("under_review")
			p.actAndReport("dispute_lost")
			p.expectStatus("refunded")
			p.actAndReport("dispute_won")
			p.expectStatus("paid")
		}},
		"a chargeback that is rejected": {[]payMethod{twoctwopHosted}, func(p *purchase) {
			p.complete()
			p.chargeBack()
			p.expectStatus("under_review")
			p.actAndReport("chargeback_rejected")
			p.advance(time.Minute)
			p.expectStatus("paid")
		}},
		"after a full refund": {onlyStripe, func(p *purchase) {
			p.complete()
			p.expect(p.refundAmount("k1", "r1", 1000), http.StatusCreated)
			p.reportDispute(string(psp.EventDisputeOpened), 1000)
			p.expectStatus("refunded")
		}},
	})
}

// A Citus coordinator reads the order and its charges in separate snapshots, and the buyer may pay between them.
func TestPaymentStatusOfAnOrderThatIsPaidWhileItIsRead(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.start()
	var before, status string
	require.NoError(t, p.owner.QueryRow(t.Context(), "SELECT to_jsonb(o)::text FROM payments.orders AS o").Scan(&before))
	p.actAndReport("pay")
	const decide = "SELECT payments.decide_payment_status(jsonb_populate_record(NULL::payments.orders, $1::jsonb))"
	require.NoError(t, p.owner.QueryRow(t.Context(), decide, before).Scan(&status))
	require.Equal(t, "confirming", status)
}

func TestPaymentStatusIsOnlyInResponsesThatAreCurrent(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	created := p.post("/v1/orders", "k", `{"order_id":"order1","amount":1000,"currency":"CNY"}`)
	p.expect(created, http.StatusCreated, "payment_status", nil)
	for _, action := range []string{"cancel", "refuse", "erase"} {
		p.expect(p.post("/v1/orders/order1/"+action, "", ""), http.StatusOK, "payment_status", "closed")
	}
	for _, list := range []string{"/v1/orders", "/v1/events"} {
		body := p.expect(p.get(list), http.StatusOK).body
		require.Contains(t, body, "order1")
		require.NotContains(t, body, "payment_status")
	}
}
