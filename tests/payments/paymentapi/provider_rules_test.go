package paymentapi_test

import (
	"context"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

func TestPermanentRejectionKeepsItsCode(t *testing.T) {
	t.Parallel()
	forEachMethod(t, walletMethods, func(t *testing.T, p *purchase) {
		reject := func(op string, status int, send func(idempotencyKey string) answer) {
			for _, code := range psptest.WalletRejections(p.provider, op) {
				require.NoError(t, p.simulator.Arm(pspsim.Fault{Provider: p.provider, Op: op, Fault: "decline", Code: code}))
				want := status
				if code == "TRADE_ERROR" { // The other codes for charges are about the account.
					want = http.StatusPaymentRequired
				}
				p.expect(send(code), want, "provider_code", code)
			}
		}
		reject("charge", http.StatusBadGateway, p.tap)
		p.complete()
		reject("refund", http.StatusPaymentRequired, func(idempotencyKey string) answer { return p.refund(idempotencyKey, "") })
	})
}

func TestUnknownRejectionKeepsItsCodeAndRequestID(t *testing.T) {
	t.Parallel()
	for _, method := range walletMethods {
		log, logged := observed(t)
		p := newPurchase(t, method, logged)
		require.NoError(t, p.simulator.Arm(pspsim.Fault{Provider: p.provider, Op: "charge", Fault: "decline", Code: "NEW_RULE"}))
		p.expect(p.tap("k1"), http.StatusServiceUnavailable, "provider_code", "NEW_RULE")
		line := log.lines("provider responded")[0]
		require.Equal(t, "NEW_RULE", line["code"])
		require.NotEmpty(t, line["provider_request_id"], line)
		require.NotContains(t, line, "provider_message", "an unknown message may quote the buyer")
	}
}

func TestReferenceWithoutMoreQRCodesIsReplaced(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.simulator.SetWalletRules(pspsim.WalletRules{OneQRCode: true})
	p.fail("charge", "error_after", 1)
	p.expect(p.tap("k1"), http.StatusServiceUnavailable)
	require.NotEqual(t, "order1", p.expect(p.tap("k1"), http.StatusCreated).field(t, "number"))
}

// precededCharge is a provider that sends its first charge request twice, and returns the second response. To payonce,
// it looks as if an earlier attempt had used the same reference and the database had lost that attempt.
type precededCharge struct {
	psp.Provider
	once *sync.Once
}

func (c precededCharge) Charge(ctx context.Context, request psp.ChargeRequest) psp.ChargeResult {
	c.once.Do(func() { c.Provider.Charge(ctx, request) })
	return c.Provider.Charge(ctx, request)
}

func TestReferenceWhoseQRCodeWasLostWithItsRowIsReplaced(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR, withProvider(func(p psp.Provider) psp.Provider { return precededCharge{p, new(sync.Once)} }))
	p.simulator.SetWalletRules(pspsim.WalletRules{OneQRCode: true})
	require.NotEqual(t, "order1", p.expect(p.tap("k1"), http.StatusCreated).field(t, "number"))
}

func TestAlipayMiniProgramNeedsNoProductCode(t *testing.T) {
	t.Parallel()
	newPurchase(t, payMethod{provider: "alipay", fields: `,"buyer_open_id":"074a1Cc","op_app_id":"2021000000000002"`}).complete()
}

func TestEmojiAndLongReasonsAreAccepted(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(_ *testing.T, p *purchase) {
		p.expect(p.charge("k1", strings.Replace(way(p.provider, p.method, "order1"), "Tea", "Tea 🍵", 1)), http.StatusCreated)
		p.act("pay")
		p.deliver(p.takeWebhooks())
		p.expect(p.post("/v1/refunds", "k2", `{"order_id":"order1","amount":300,"reason":"🍵`+strings.Repeat("x", 600)+`"}`), http.StatusCreated)
		p.expectLedger("charge 1000", "refund 300")
	})
}
