package paymentapi_test

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
)

func TestRefusalHandsAnImpossibleRefundOverAtOnce(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.refuse()
		p.declineRefund(lateRefundCodes[p.provider])
		p.advanceRefusal(0)
		p.expectActions("refund_failed repay_outside")
		require.NotContains(t, p.expectNext("review"), "automatically")
		p.expectOwed(1)

		p.exhaustRefusal() // The provider would accept the refund now, but staff may be repaying the buyer.
		p.expectLedger("charge 1000")
		p.expectEvents("refund_failed", 1)
		p.recordRepayment("transfer-1", 1000)
		p.expectCases()
		p.expectOwed(0)
	})
}

func TestConvertedPaymentOfARefusedOrderGetsOneAdvice(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.start()
	p.actAndReport("pay_fx")
	p.refuse()
	p.advanceRefusal(0)
	require.Contains(t, p.expectActions("refund_failed repay_outside"), "bank transfer")
	story := p.tellStory(i18n.English)
	require.Contains(t, story, "converted this payment")
	require.NotContains(t, story, "portal")
}

func TestRefusalKeepsRetryingARejectionThatMayPass(t *testing.T) {
	t.Parallel()
	codes := map[string][]string{
		"alipay": {lowBalanceCodes["alipay"], repaidCodes["alipay"]},
		"wechat": {lowBalanceCodes["wechat"]},
		"stripe": {lowBalanceCodes["stripe"], "charge_disputed"},
		"2c2p":   {lowBalanceCodes["2c2p"], repaidCodes["2c2p"]},
	}
	forEachMethod(t, buyerMethods, func(_ *testing.T, p *purchase) {
		p.complete()
		p.refuse()
		for _, code := range codes[p.provider] {
			p.declineRefund(code)
			p.advanceRefusal(2 * time.Minute)
			p.expectCases()
			p.expectNext("refund_due")
		}
		p.advanceRefusal(2 * time.Minute)
		p.expectLedger("charge 1000", "refund 1000")
	})
}

// The first request is still on its way when the provider rejects the second for good.
func TestFinalRejectionAdvisesNoTransferWhileTheRefundIsInDoubt(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.refuse()
		p.fail("refund", "drop_then_apply", 1)
		for range 3 {
			p.declineRefund(lateRefundCodes[p.provider])
			p.advanceRefusal(2 * time.Minute)
			p.expectCases()
			p.expectNext("refunding")
		}
		require.Greater(t, p.calls("refund"), 1)
		p.simulator.Disarm()
		p.runLateWork()
		p.advanceRefusal(2 * time.Minute)
		p.expectLedger("charge 1000", "refund 1000")
		p.expectCases()
	})
}

func TestFinalRejectionOpensNoCaseIfTheMoneyWentBackMeanwhile(t *testing.T) {
	t.Parallel()
	var then atomic.Pointer[func()]
	p := newPurchase(t, stripeElement, withInterception(&then))
	p.complete()
	p.refuse()
	p.declineRefund(lateRefundCodes[p.provider])
	then.Store(new(func() { p.actAndReport("dispute dispute_lost") }))
	p.advanceRefusal(0)
	p.expectCases()
	p.expectEvents("refund_failed", 0)
}
