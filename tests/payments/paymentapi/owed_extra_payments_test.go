package paymentapi_test

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/timeline"
	"github.com/payonce/payonce/internal/pspsim"
)

// resentRefundMethods are those whose provider lets payonce resend a refund that it rejected for a low balance.
var resentRefundMethods = walletMethods

func withAutoRefund(o *setupOptions) { o.config.AutoRefund = true }

func (p *purchase) lackBalance() {
	p.t.Helper()
	require.NoError(p.t, p.simulator.Arm(pspsim.Fault{
		Provider: p.provider, Op: "refund", Fault: "decline", Code: lowBalanceCodes[p.provider], Times: 100,
	}))
}

// payAfterRefusal follows the recipe for a changed cart. The buyer then pays the code that is still shown.
func (p *purchase) payAfterRefusal() {
	p.t.Helper()
	p.start()
	require.Less(p.t, p.post("/v1/orders/order1/refuse", "", "").status, http.StatusMultipleChoices)
	p.actAndReport("pay")
}

// payElsewhereAndAgain pays the order at another provider, and then on the page that the buyer had opened before, which
// payonce could not close. The second payment's webhook is not delivered yet.
func (p *purchase) payElsewhereAndAgain() {
	p.t.Helper()
	other := stripeElement
	if p.provider == other.provider {
		other = twoctwopHosted
	}
	p.start()
	p.fail("close", "error_before", 1)
	p.expect(p.chargeBy("elsewhere", other), http.StatusCreated, "status", "pending")
	require.NoError(p.t, p.simulator.Act(other.provider, p.simulator.Trades()[1].TradeNo, "pay"))
	p.deliver(p.takeWebhooks())
	p.expectOrder("status", "paid")
	require.NoError(p.t, p.simulator.Act(p.provider, p.tradeNo(), "pay"))
}

func (p *purchase) isListedAsOwed() bool {
	p.t.Helper()
	page, err := p.desk().Orders(p.t.Context(), operator.Query{State: operator.StateOwed, Limit: 10})
	require.NoError(p.t, err)
	require.LessOrEqual(p.t, len(page.Rows), 1)
	return len(page.Rows) == 1
}

// expectOwedExtra checks that the owed list and the summary agree on the amount that is owed, which is
// empty for none. It returns the summary and the next step in English.
func (p *purchase) expectOwedExtra(amount string) (summary, next string) {
	p.t.Helper()
	require.Equal(p.t, amount != "", p.isListedAsOwed())
	order, chinese := p.readOrder(), i18n.Locale{Language: i18n.Chinese}
	summary, next = timeline.Summarize(i18n.Locale{}, order).Text, timeline.Next(i18n.Locale{}, order)
	for _, text := range []string{summary, timeline.Summarize(chinese, order).Text} {
		require.Equal(p.t, amount != "", strings.Contains(text, "is owed") || strings.Contains(text, "应退给买家"), text)
		require.Contains(p.t, text, amount)
	}
	return summary, next
}

func (p *purchase) countLateExtraPayments() int {
	p.t.Helper()
	return p.sum("SELECT extras FROM payments.count_late_debts()")
}

// exhaustAutomaticRefund sends the automatic refund, and skips to the end of its day of retries.
func (p *purchase) exhaustAutomaticRefund() {
	p.t.Helper()
	p.advance(time.Second)
	p.exec("UPDATE payments.movements SET inquiries = 36 WHERE kind = 'refund'")
	for range 2 {
		p.advance(time.Hour)
	}
}

func TestLatePaymentIsOwedUntilItsRefundIsAccepted(t *testing.T) {
	t.Parallel()
	forEachMethod(t, resentRefundMethods, func(t *testing.T, p *purchase) {
		p.lackBalance()
		p.payAfterRefusal()
		p.expectOwedExtra("¥10.00")
		p.advance(time.Second)
		p.advance(58 * time.Minute)
		p.expectLedger("charge 1000")
		p.expectCases()
		summary, next := p.expectOwedExtra("¥10.00")
		require.Regexp(t, `^The buyer paid ¥10\.00 with .*, but the order could not take that payment`, summary)
		require.Contains(t, next, "Do not repay the buyer in another way")
		require.NotContains(t, next, "new order")
		require.Contains(t, p.tellStory(i18n.English),
			"has not accepted the refund of ¥10.00 ("+lowBalanceCodes[p.provider]+")")
		require.Zero(t, p.countLateExtraPayments())

		p.advance(3 * time.Minute) // A retry does not restart the hour.
		scraped := p.scrape()
		require.EqualValues(t, 1, scraped.Value("extra_payments_unrefunded"))
		require.Zero(t, scraped.Value("refusals_unrefunded"))

		p.simulator.Disarm()
		p.advance(time.Hour)
		p.expectLedger("charge 1000", "refund 1000")
		summary, _ = p.expectOwedExtra("")
		require.Regexp(t, `A payment of ¥10\.00 with .* came too late, and (was|is being) refunded\.$`, summary)
		require.Zero(t, p.countLateExtraPayments())
	})
}

func TestLatePaymentStaysOwedWhenItsRefundGoesToACase(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.lackBalance()
		p.payAfterRefusal()
		p.exhaustAutomaticRefund()
		p.expectCases("paid_after_close")
		_, next := p.expectOwedExtra("¥10.00")
		require.NotContains(t, next, "we keep sending")
		require.Zero(t, p.countLateExtraPayments())
		p.resolveCase("paid_after_close")
		p.expectOwedExtra("")
	})
}

func TestAcceptedRefundOfALatePaymentIsNotOwed(t *testing.T) {
	t.Parallel()
	forEachMethod(t, delayedRefundMethods, func(_ *testing.T, p *purchase) {
		p.fail("refund", "pending", 1)
		p.payAfterRefusal()
		p.advance(time.Second)
		summary, _ := p.expectOwedExtra("")
		require.Contains(p.t, summary, "came too late, and is being refunded.")
		p.failHangingRefund()
		p.expectOwedExtra("¥10.00")
	})
}

func TestSecondPaymentIsOwedWhileItsAutomaticRefundIsRejected(t *testing.T) {
	t.Parallel()
	forEachMethod(t, resentRefundMethods, func(t *testing.T, p *purchase) {
		p.lackBalance()
		p.payElsewhereAndAgain()
		p.deliver(p.takeWebhooks())
		p.advance(time.Minute)
		p.expectLedger("charge 1000", "charge 1000")
		p.expectCases()
		summary, next := p.expectOwedExtra("¥10.00")
		require.Regexp(t, `^Paid ¥10\.00 with Stripe.* also paid ¥10\.00 with `+
			casetext.ProviderName(i18n.Locale{}, p.provider), summary)
		require.Contains(t, next, "Do not repay the buyer in another way")
		require.NotContains(t, next, "Nothing has to be done")
		p.advance(time.Hour)
		require.Equal(t, 1, p.countLateExtraPayments())

		require.Equal(t, "recorded", p.recordRepayment("transfer-1", 1000).Outcome)
		p.expectAccount("paid", nil)

		p.simulator.Disarm()
		p.advance(time.Hour)
		p.advance(time.Hour)
		p.expectLedger("charge 1000", "charge 1000")
		p.expectAccount("paid", nil)
		require.Zero(t, p.countLateExtraPayments())
	}, withAutoRefund)
}

func TestOtherRepaymentsDoNotRepeatTheRefundOfASecondPayment(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR, withAutoRefund)
	p.lackBalance()
	p.payElsewhereAndAgain()
	require.Equal(t, "recorded", p.recordRepayment("earlier", 100).Outcome)
	p.deliver(p.takeWebhooks())
	p.advance(time.Minute)
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	p.simulator.Disarm()
	p.advance(time.Hour)
	p.expectLedger("charge 1000", "charge 1000", "refund 300", "refund 1000")
	p.expectCases()
}

func TestSecondPaymentStaysOwedWhenItsRefundGoesToACase(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.lackBalance()
		p.payElsewhereAndAgain()
		p.deliver(p.takeWebhooks())
		p.exhaustAutomaticRefund()
		p.expectLedger("charge 1000", "charge 1000")
		p.expectCases("second_payment")
		_, next := p.expectOwedExtra("¥10.00")
		require.NotContains(t, next, "we keep sending")
		require.NotContains(t, p.readOrder().Cases[0].Describe(i18n.Locale{}).ToDo, "bank transfer")
		require.Zero(t, p.countLateExtraPayments())
		p.resolveCase("second_payment")
		p.expectOwedExtra("")
	}, withAutoRefund)
}

func TestCaseOfAnExtraPaymentIsOwedWhileMoneyRemains(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.start()
	p.cancel()
	p.age(time.Minute)
	p.actAndReport("pay")
	p.expectCases("paid_after_close")
	p.expectOwedExtra("¥10.00")
	require.NoError(t, p.simulator.RefundInCardDashboard(p.provider, p.tradeNo(), 300))
	p.deliver(p.takeWebhooks())
	p.expectOwedExtra("¥7.00")
	require.NoError(t, p.simulator.StartRefundInCardDashboard(p.provider, p.tradeNo(), 700))
	p.deliver(p.takeWebhooks())
	p.expectCases()
	p.expectOwedExtra("")
	p.actAndReport("refund_fails")
	p.expectCases("paid_after_close")
	p.expectOwedExtra("¥7.00")
}

func TestSecondPaymentWithACaseIsOwedUnlessItIsUnverified(t *testing.T) {
	t.Parallel()
	for kind, amount := range map[string]string{"second_payment": "¥10.00", "unverified_payment": ""} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, buyerMethods, func(_ *testing.T, p *purchase) {
				p.payElsewhereAndAgain()
				p.exec("UPDATE payments.movements SET unmarked = $1 WHERE status = 'succeeded'", amount == "")
				p.deliver(p.takeWebhooks())
				p.expectCases(kind)
				p.expectOwedExtra(amount)
			})
		})
	}
}

func TestLatePaymentThatPaysItsOrderIsNotOwed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.start()
	p.exec("UPDATE payments.orders SET status = 'closed', open_charge_id = NULL, fast_path = false")
	p.actAndReport("pay")
	p.expectOrder("status", "paid")
	p.expectCases("paid_after_close")
	p.expectOwedExtra("")
}

func TestExtraPaymentThatWasRefundedBeforeItsReportIsNotOwed(t *testing.T) {
	t.Parallel()
	expectLookUp := func(p *purchase, kind string) {
		p.t.Helper()
		p.advance(time.Minute)
		advice := p.expectActions(kind + " refund_at_provider")
		require.Contains(p.t, advice, "had been refunded when it was reported")
		require.NotRegexp(p.t, `10\.00|still with you`, advice)
		p.expectOwedExtra("")
	}
	forEachMethod(t, []payMethod{wechatQR, twoctwopHosted}, func(_ *testing.T, p *purchase) {
		p.start()
		p.post("/v1/orders/order1/refuse", "", "")
		p.act("pay")
		p.refundInDashboard(1000)
		expectLookUp(p, "paid_after_close")
		p.expectLedger("charge 1000", "refund 1000")
	})
	t.Run("second payment", func(t *testing.T) {
		t.Parallel()
		forEachMethod(t, []payMethod{wechatQR, twoctwopHosted}, func(_ *testing.T, p *purchase) {
			p.payElsewhereAndAgain()
			p.refundInDashboard(1000)
			expectLookUp(p, "second_payment")
		})
	})
}

func (p *purchase) refundInDashboard(amount int64) {
	p.t.Helper()
	if p.provider == "wechat" {
		require.NoError(p.t, p.simulator.RefundInWalletDashboard(p.provider, "order1", amount))
	} else {
		require.NoError(p.t, p.simulator.RefundInCardDashboard(p.provider, p.tradeNo(), amount))
	}
}

func TestUndeliveredRefundIsOwed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.fail("refund", "undelivered", 1)
	p.expect(p.refundAmount("k1", "r1", 1000), http.StatusCreated, "status", "pending")
	p.advance(2 * time.Minute)
	p.expectCases("refund_undelivered")
	require.True(t, p.isListedAsOwed())
	p.resolveCase("refund_undelivered")
	require.False(t, p.isListedAsOwed())
}
