package paymentapi_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// Another installation's payment has the same reference as our order. Stripe is left out, because it does not identify
// payments by our reference.
func TestAnotherInstallationsPaymentDoesNotPayTheOrder(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{alipayQR, alipayLink, alipayCode, wechatQR, twoctwopHosted}, func(t *testing.T, p *purchase) {
		checkForeignPayment(t, p, psp.Mark{ChargeID: "ch_0123456789abcdef0123456789abcdef", OrderID: "order1"}.String())
	})
}

func TestAnotherSystemsPassbackDoesNotPayTheOrder(t *testing.T) {
	t.Parallel()
	checkForeignPayment(t, newPurchase(t, alipayLink), "cart-17")
}

func TestUnmarkedPaymentBeforeTheFirstRequestDoesNotPayTheOrder(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{alipayQR, alipayCode, wechatQR, twoctwopHosted}, func(t *testing.T, p *purchase) {
		_, err := p.simulator.Pay(pspsim.Payment{Provider: p.provider, OutTradeNo: "order1", Amount: 1000, Currency: "CNY"})
		require.NoError(t, err)
		p.expect(p.tap("k1"), http.StatusGatewayTimeout, "provider_code", "earlier_payment")
		p.fail("query", "error_before", 1)
		for range 3 {
			p.advance(2 * time.Minute)
		}
		p.expectEvents("order_confirmation", 0)
		p.expectCases("earlier_payment")
		p.expectLedger("charge 1000")
	})
}

func TestChargeThatMeetsAnEarlierPaymentIsNotReportedAsStuck(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayLink)
	_, err := p.simulator.Pay(pspsim.Payment{Provider: p.provider, OutTradeNo: "order1", Amount: 1000, Currency: "CNY"})
	require.NoError(t, err)
	p.start()
	p.exec("UPDATE payments.movements SET created_at = now() + interval '1 year'") // Ageing moves the row, but not the payment's time.
	for range 5 {
		p.advance(25 * time.Hour)
	}
	p.expectUnpaid()
	p.expectCases("earlier_payment")
}

func checkForeignPayment(t *testing.T, p *purchase, mark string) {
	t.Helper()
	_, err := p.simulator.Pay(pspsim.Payment{Provider: p.provider, OutTradeNo: "order1", Amount: 1000, Currency: "CNY", Mark: mark})
	require.NoError(t, err)
	if p.payMethod == alipayLink { // signed without a call
		p.start()
	} else {
		p.expect(p.tap("k1"), http.StatusPaymentRequired, "provider_code", "number_in_use")
	}
	p.advance(2 * time.Minute)
	p.expectOrder("status", "pending")
	p.expectEvents("order_confirmation", 0)
	p.expectLedger("charge 1000")
	require.NotEqual(t, "order1", p.expect(p.tap("k2"), http.StatusCreated, "status", "pending").field(t, "number"))
}

func TestAnyRefundIDGetsAValidPrefixedReference(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		for _, id := range []string{"1001", "RMA.2026/17", "RMA.2026.17"} {
			p.expect(p.refund("key-"+id, id), http.StatusCreated, "refund_id", id)
			p.deliver(p.takeWebhooks())
			p.endRefundInterval()
		}
		p.expectOrder("refunded", 900)
		p.expectLedger("charge 1000", "refund 300", "refund 300", "refund 300")
		require.Equal(t, 3, p.sum("SELECT count(*) FROM payments.movements WHERE kind = 'refund' AND number LIKE 't%'"))
	}, func(o *setupOptions) { o.config.NumberPrefix = "t" })
}

func TestRefundReferenceOfAnotherSystemIsReplaced(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	_, err := p.simulator.Pay(pspsim.Payment{Provider: "wechat", OutTradeNo: "theirs", Amount: 500, Currency: "CNY"})
	require.NoError(t, err)
	require.NoError(t, p.simulator.GiveBack(pspsim.Refund{Provider: "wechat", OutTradeNo: "theirs", RefundNo: "1001", Amount: 300}))
	p.complete()
	p.expect(p.refund("k1", "1001"), http.StatusBadGateway)
	p.expect(p.refund("k1", "1001"), http.StatusCreated)
	p.expectLedger("charge 500", "refund 300", "charge 1000", "refund 300")
}
