package paymentapi_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// quotedName is a buyer's name that no request has. Only the provider's messages quote it.
const quotedName = "Mei Lin"

var systemErrorCodes = map[string]string{
	"alipay": "ACQ.SYSTEM_ERROR", "wechat": "SYSTEM_ERROR", "stripe": "lock_timeout", "2c2p": "0999",
}

// failQuoting makes the next calls of an operation fail with a message that quotes the buyer.
func (p *purchase) failQuoting(op, code string, times int) {
	p.t.Helper()
	require.NoError(p.t, p.simulator.Arm(pspsim.Fault{
		Provider: p.provider, Op: op, Fault: "error_before", Code: code, Message: quotedName, Times: times,
	}))
}

func (p *purchase) erase() {
	p.t.Helper()
	p.simulator.Disarm()
	p.expect(p.post("/v1/orders/order1/erase", "", ""), http.StatusOK)
}

func (o *observer) text() string {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.log.String()
}

func TestProviderMessageIsInNoLogAndNoTableAfterErasure(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		methods []payMethod
		// provoke has the provider send the message, and returns the code that it came with.
		provoke func(*purchase) string
	}{
		"declined charge": {[]payMethod{alipayCode, wechatCode, stripeVisa}, func(p *purchase) string {
			code := map[string]string{
				"alipay": "ACQ.PAYMENT_FAIL", "wechat": "NOTENOUGH", "stripe": "card_declined",
			}[p.provider]
			p.failQuoting("charge", code, 1)
			got := p.expect(p.tap("k1"), http.StatusPaymentRequired, "provider_code", code)
			p.expect(p.get(got.header.Get("Location")), http.StatusOK, "provider_message", quotedName)
			return code
		}},
		"refused account": {[]payMethod{alipayQR, wechatQR, twoctwopHosted}, func(p *purchase) string {
			code := map[string]string{"alipay": "ACQ.ACCESS_FORBIDDEN", "wechat": "NO_AUTH", "2c2p": "9059"}[p.provider]
			p.failQuoting("charge", code, 1)
			p.expect(p.tap("k1"), http.StatusBadGateway)
			return code
		}},
		"rejected refund": {buyerMethods, func(p *purchase) string {
			p.complete()
			p.failQuoting("refund", lateRefundCodes[p.provider], 1)
			p.expect(p.refund("k1", "r1"), http.StatusPaymentRequired)
			p.expect(p.get("/v1/refunds/r1"), http.StatusOK, "provider_message", quotedName)
			return lateRefundCodes[p.provider]
		}},
		"close": {[]payMethod{alipayQR, wechatQR, stripeElement}, func(p *purchase) string {
			p.start()
			p.failQuoting("close", systemErrorCodes[p.provider], 1)
			p.cancel()
			p.advance(0)
			p.advance(3 * time.Hour)
			if p.provider == "stripe" { // The adapter reports the intent's state instead.
				require.Equal(p.t, 2, p.calls("close"))
				return "canceled"
			}
			return systemErrorCodes[p.provider]
		}},
		"query": {buyerMethods, func(p *purchase) string {
			p.start()
			p.failQuoting("query", systemErrorCodes[p.provider], 1)
			p.advance(time.Minute)
			p.actAndReport("pay")
			return systemErrorCodes[p.provider]
		}},
		"recovery": {[]payMethod{alipayQR, wechatQR, twoctwopHosted}, func(p *purchase) string {
			p.complete()
			p.exec("TRUNCATE payments.orders, payments.movements, payments.outbox, guard.idempotency_keys CASCADE")
			p.execOnEachNode("SELECT guard.mark_loss(now() - interval '1 minute')")
			p.failQuoting("query", systemErrorCodes[p.provider], 1000)
			p.tap("k1")
			const noted = "SELECT count(*) FROM payments.order_lookups WHERE strpos(error, $1) > 0"
			require.Positive(p.t, p.sum(noted, systemErrorCodes[p.provider]))
			require.Zero(p.t, p.sum(noted, quotedName))
			p.simulator.Disarm()
			p.tap("k1")
			p.advance(time.Minute)
			p.expectOrder("status", "paid")
			return systemErrorCodes[p.provider]
		}},
	} {
		for _, method := range test.methods {
			t.Run(name+"/"+method.name, func(t *testing.T) {
				t.Parallel()
				log, logged := observed(t)
				p := newPurchase(t, method, logged)
				code := test.provoke(p)
				p.erase()
				require.Contains(t, log.text(), code)
				require.NotContains(t, log.text(), quotedName)
				require.Zero(t, p.countMentions(quotedName, "guard"))
			})
		}
	}
}

func TestSearchForMentionsReadsStoredResponses(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayCode)
	p.fail("charge", "decline", 1)
	p.expect(p.tap("k1"), http.StatusPaymentRequired, "code", "charge_declined")
	require.Equal(t, 1, p.countMentions(`"charge_declined"`, "guard"))
}

func TestProviderMessageNamesAFieldInsteadOfItsValue(t *testing.T) {
	t.Parallel()
	for value, test := range map[string]struct {
		method      payMethod
		code, field string
	}{
		"287634438256643948": {alipayCode, "ACQ.PAYMENT_AUTH_CODE_INVALID", "auth_code"},
		"mei@example.com": {
			payMethod{"card", "stripe", "", stripeVisa.fields + `,"receipt_email":"mei@example.com"`},
			"email_invalid", "receipt_email",
		},
	} {
		t.Run(test.field, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, test.method)
			require.NoError(t, p.simulator.Arm(pspsim.Fault{
				Provider: p.provider, Op: "charge", Fault: "decline", Code: test.code, Message: "wrong: " + value,
			}))
			got := p.tap("k1")
			if got.status == http.StatusPaymentRequired {
				got = p.get(got.header.Get("Location"))
			}
			require.Equal(t, "wrong: ["+test.field+"]", got.field(t, "provider_message"))
			require.Zero(t, p.countMentions(value, "guard"))
		})
	}
}

func TestErasedChargeTakesNoLateMessage(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	charge := p.start().header.Get("Location")
	p.applyRetention(48 * time.Hour)
	merchant, chargeID := p.findOnlyCharge()
	p.exec(`SELECT payments.record_evidence($1, 'order1', $2, '{"result": "closed", "message": "Mei Lin"}')`,
		merchant, chargeID)
	p.expect(p.get(charge), http.StatusOK, "status", "failed")
	require.Zero(t, p.countMentions(quotedName))
}

func TestErasedRefundTakesNoLateMessage(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	p.fail("refund", "error_before", 1)
	p.expect(p.refund("k1", "r1"), http.StatusGatewayTimeout)
	p.erase()
	p.failQuoting("refund", lateRefundCodes[p.provider], 100)
	p.advance(time.Minute)
	p.advance(time.Hour)
	p.advance(time.Hour)
	p.expect(p.get("/v1/refunds/r1"), http.StatusOK, "status", "failed")
	require.Zero(t, p.countMentions(quotedName, "guard"))
}
