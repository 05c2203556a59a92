package paymentapi_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

var stripeMethods = []payMethod{stripeVisa, stripeElement, stripeCheckout}

// expectInvalid adds the given fields to the purchase's charge request, and expects a 400 response that names the
// given field as invalid.
func (p *purchase) expectInvalid(fields, field string) answer {
	p.t.Helper()
	got := p.charge("start", way(p.provider, p.method, "order1", p.fields, fields))
	return p.expect(got, http.StatusBadRequest, "code", "field_invalid", "field", field, "retry", "changed_request")
}

func TestReceiptEmailIsTrimmedOrRejected(t *testing.T) {
	t.Parallel()
	forEachMethod(t, stripeMethods, func(t *testing.T, p *purchase) {
		for _, address := range []string{"ann", "ann@", "Ann <ann@example.com>", "ann@example.com, bo@example.com"} {
			p.expectInvalid(fmt.Sprintf(`,"receipt_email":%q`, address), "receipt_email")
		}
		require.Zero(t, p.calls("charge"))
		p.fields += `,"receipt_email":"ann@example.com "`
		p.start()
	})
}

func TestAmountThatStripeRejectsIsNoDecline(t *testing.T) {
	t.Parallel()
	forEachMethod(t, stripeMethods, func(t *testing.T, p *purchase) {
		body := strings.Replace(way(p.provider, p.method, "small", p.fields), `1000,"currency":"CNY"`, `30,"currency":"USD"`, 1)
		for range 2 {
			got := p.expect(p.charge("start", body), http.StatusBadRequest, "field", "amount", "provider_code", "amount_too_small", "retry", "changed_request")
			require.Contains(t, got.field(t, "detail"), "only when its status is closed")
		}
		p.start() // under the same key
	})
}

// If the provider refuses a field, the idempotency key is released. The corrected request can then use the same key
// and pay the same order.
func TestFieldThatTheProviderRejectsCanBeCorrected(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		right, wrong payMethod
		field        string
	}{
		{stripeVisa, payMethod{"", "stripe", "", `,"payment_method":"pm_unknown"`}, "payment_method"},
		{stripeVisa, payMethod{"", "stripe", "", `,"confirmation_token":"ctoken_unknown"`}, "confirmation_token"},
		{stripeVisa, payMethod{"", "stripe", "", stripeVisa.fields + `,"customer":"cus_unknown"`}, "customer"},
		{stripeElement, payMethod{"", "stripe", "element", `,"customer":"cus_unknown"`}, "customer"},
		{stripeCheckout, payMethod{"", "stripe", "checkout", stripeCheckout.fields + `,"customer":"cus_unknown"`}, "customer"},
		{wechatQR, payMethod{"", "wechat", "native", `,"time_expire":"2020-01-02T15:04:05+08:00"`}, "time_expire"},
		{twoctwopHosted, payMethod{"", "2c2p", "PAYPAL", ""}, "method"},
	} {
		t.Run(test.right.name+" "+test.field, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, test.wrong)
			p.expectInvalid("", test.field)
			p.expectOrder("status", "pending")
			p.payMethod = test.right
			p.complete()
			p.expectLedger("charge 1000")
			p.expectCases()
		})
	}
}

func TestRejectionCodesNameTheirField(t *testing.T) {
	t.Parallel()
	create := payMethod{"", "alipay", "create", `,"buyer_open_id":"unknown"`}
	jsapi := payMethod{"", "wechat", "jsapi", `,"openid":"of another application"`}
	for _, test := range []struct {
		method      payMethod
		code, field string
	}{
		{alipayQR, "ACQ.TOTAL_FEE_EXCEED", "amount"}, {alipayQR, "ACQ.EXIST_FORBIDDEN_WORD", "subject"},
		{alipayCode, "ACQ.INVALID_STORE_ID", "store_id"}, {create, "ACQ.BUYER_NOT_EXIST", "buyer_open_id"},
		{jsapi, "OPENID_MISMATCH", "openid"},
	} {
		t.Run(test.code, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, test.method)
			require.NoError(t, p.simulator.Arm(pspsim.Fault{Provider: p.provider, Op: "charge", Fault: "decline", Code: test.code}))
			p.expect(p.expectInvalid("", test.field), http.StatusBadRequest, "provider_code", test.code)
		})
	}
}

func TestClientAddressMustBeOneAddress(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, payMethod{"", "wechat", "h5", `,"h5_type":"Wap"`})
	for _, address := range []string{"unknown", "203.0.113.7, 198.51.100.2", "203.0.113.7:443", "[2001:db8::1]", "fe80::1%eth0"} {
		p.expectInvalid(fmt.Sprintf(`,"payer_client_ip":%q`, address), "payer_client_ip")
	}
	p.fields += `,"payer_client_ip":"2001:db8::1"`
	p.start()
}

func TestRefundAfterTheRefundPeriodIsNotRetried(t *testing.T) {
	t.Parallel()
	forEachMethod(t, walletMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.age(370 * 24 * time.Hour)
		got := p.expect(p.refund("r", "r1"), http.StatusPaymentRequired, "code", "refund_not_possible", "retry", "never")
		require.Contains(t, got.field(t, "detail"), "repay the buyer in another way and record")
		require.Equal(t, got.body, p.refund("r", "r1").body)
		p.expectLedger("charge 1000")
	})
}

func TestRefundThatMayWorkLaterIsRetried(t *testing.T) {
	t.Parallel()
	forEachMethod(t, walletMethods, func(_ *testing.T, p *purchase) {
		p.complete()
		p.fail("refund", "low_balance", 1)
		p.expect(p.refund("r", "r1"), http.StatusPaymentRequired, "code", "refund_declined", "retry", "new_key")
		p.endRefundInterval()
		p.expect(p.refund("again", "r1"), http.StatusCreated)
	})
}

func TestReusedKeyWarnsOfTheFirstRequest(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.start()
	got := p.expect(p.chargeBy("start", alipayQR), http.StatusUnprocessableEntity, "code", "key_reused", "retry", "never")
	require.Contains(t, got.field(t, "detail"), "may have succeeded")
}

// A program that obeys a 422 must not refund twice.
func TestReusedKeyNeverAdvisesANewKey(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.expect(p.refund("k", "r1"), http.StatusCreated)
	for _, key := range []string{"k", "start"} { // The second is the charge's.
		p.expect(p.refund(key, "r2"), http.StatusUnprocessableEntity, "code", "key_reused", "retry", "never")
	}
	p.expectLedger("charge 1000", "refund 300")
}

func TestExpiryOnAChargePointsToTheOrder(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		got := p.expectInvalid(`,"expires_at":"2099-01-01T00:00:00Z"`, "expires_at")
		require.Contains(t, got.field(t, "detail"), "POST /v1/orders")
	})
}
