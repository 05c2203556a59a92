package paymentapi_test

import "testing"

// The fast path of apply_webhook gives way to any field that it does not know. An adapter that began to send one with
// every payment would lose it unnoticed.
func TestUsualPaymentWebhookTakesTheFastPath(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{alipayQR, wechatQR, stripeElement, twoctwopHosted}, func(_ *testing.T, p *purchase) {
		p.exec("DROP FUNCTION payments.apply_event")
		p.start()
		p.actAndReport("pay")
		p.expectOrder("status", "paid")
		p.expectLedger("charge 1000")
	})
}
