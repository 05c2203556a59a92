package paymentapi_test

import (
	"net/http"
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
		"alipay": {lowBalanceCodes["alipay"]},
		"wechat": {lowBalanceCodes["wechat"]},
		"stripe": {lowBalanceCodes["stripe"], "charge_disputed"},
		"2c2p":   {lowBalanceCodes["2c2p"]},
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

// extraPayments leads to an extra payment in each way. The key is the kind of its case.
var extraPayments = map[string]func(*purchase){
	"paid_after_close": (*purchase).payAfterRefusal,
	"second_payment": func(p *purchase) {
		p.payElsewhereAndAgain()
		p.deliver(p.takeWebhooks())
	},
}

func TestImpossibleRefundOfAnExtraPaymentIsRepaidInAnotherWay(t *testing.T) {
	t.Parallel()
	for kind, pay := range extraPayments {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
				p.declineRefund(lateRefundCodes[p.provider])
				pay(p)
				p.advance(time.Second)
				require.Regexp(t, `Pay the buyer \D*10\.00 .* Record`, p.expectActions(kind+" repay_outside"))
				require.Regexp(t, `退给买家\D*10\.00.*登记`,
					p.readOrder().Cases[0].Describe(i18n.Locale{Language: i18n.Chinese}).ToDo)
				_, next := p.expectOwedExtra("¥10.00")
				require.NotContains(t, next, "we keep sending")

				p.resolveCase(kind)
				p.advance(48 * time.Hour) // The provider would accept the refund now, but staff have repaid the buyer.
				require.Equal(t, 1, p.calls("refund"))
				p.expectCases()
				p.expectOwedExtra("")
			}, withAutoRefund)
		})
	}
}

func TestExtraPaymentThatMayBeRepaidIsLookedUp(t *testing.T) {
	t.Parallel()
	for kind, pay := range extraPayments {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, withoutProvider(buyerMethods, "wechat"), func(t *testing.T, p *purchase) {
				p.declineRefund(repaidCodes[p.provider])
				pay(p)
				p.advance(time.Second)
				require.False(t, p.isListedAsOwed())
				if p.provider != "alipay" { // Their codes say that the whole payment is refunded.
					p.expectCases()
					return
				}
				advice := p.expectActions(kind + " refund_at_provider")
				require.Contains(t, advice, "Look up the payment")
				require.NotRegexp(t, `transfer|button`, advice)
			}, withAutoRefund)
		})
	}
}

func TestImpossibleRefundOfASecondPaymentCountsARefundOfTheFirst(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR, withAutoRefund)
	p.declineRefund(lateRefundCodes[p.provider])
	extraPayments["second_payment"](p)
	p.advance(time.Second)
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	require.Regexp(t, `3\.00 of the order's own payment has gone back.* is owed \D*10\.00 too`,
		p.expectActions("second_payment compare_payments"))
}

func TestConvertedExtraPaymentIsRepaidInAnotherWay(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.start()
	p.post("/v1/orders/order1/refuse", "", "")
	p.actAndReport("pay_fx")
	p.advance(time.Second)
	require.Contains(t, p.expectActions("paid_after_close repay_outside"), "converted this payment")
}

func TestExtraPaymentGetsNoTransferWhileItsRefundIsInDoubt(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(_ *testing.T, p *purchase) {
		p.fail("refund", "drop_then_apply", 1)
		p.payAfterRefusal()
		for range 3 {
			p.declineRefund(lateRefundCodes[p.provider])
			p.advance(2 * time.Minute)
			p.expectCases()
		}
		p.simulator.Disarm()
		p.runLateWork()
		p.advance(time.Hour)
		p.expectLedger("charge 1000", "refund 1000")
		p.expectCases()
	})
}
