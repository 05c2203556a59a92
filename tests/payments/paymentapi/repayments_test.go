package paymentapi_test

import (
	"fmt"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

// completeHangingRefund makes the pending refund succeed at the provider, and lets payonce learn of that.
func (p *purchase) completeHangingRefund() {
	p.t.Helper()
	if open := p.simulator.Trades()[0].OpenRefunds; len(open) > 0 {
		require.NoError(p.t, p.simulator.EndWeChatRefund(open[0], "SUCCESS"))
	} else {
		p.act("refund_succeeds")
	}
	p.deliver(p.takeWebhooks())
	p.advance(2 * time.Minute)
}

// failWithoutClient makes refund r1 of 300 fail in the background, which opens a refund_failed case. Usually the
// refund is pending and then fails. Alipay has no pending refunds, so there the first request gets an error and the
// reconciler's resend is declined.
func (p *purchase) failWithoutClient() {
	p.t.Helper()
	if p.provider != "alipay" {
		p.startHangingRefund(300)
		p.failHangingRefund()
		return
	}
	p.fail("refund", "error_before", 1)
	p.expect(p.refund("hanging", "r1"), http.StatusGatewayTimeout)
	p.fail("refund", "low_balance", 50)
	for range 8 {
		p.advance(2 * time.Minute)
	}
	p.simulator.Disarm()
	p.expect(p.get("/v1/refunds/r1"), http.StatusOK, "status", "failed")
}

func TestRepaymentBesideAPendingRefund(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		refund, repaid int
		end            func(*purchase)
		want           []string
	}{
		"both arrive":         {300, 300, (*purchase).completeHangingRefund, []string{"refunded_twice investigate"}},
		"less a bank's fee":   {300, 290, (*purchase).completeHangingRefund, []string{"refunded_twice investigate"}},
		"the whole payment":   {1000, 1000, (*purchase).completeHangingRefund, []string{"refunded_twice investigate"}},
		"the refund fails":    {300, 300, (*purchase).failHangingRefund, nil},
		"the whole one fails": {1000, 1000, (*purchase).failHangingRefund, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, withoutProvider(providerMethods, "alipay"), func(t *testing.T, p *purchase) {
				p.completeByAnyMethod()
				p.startHangingRefund(test.refund)
				result := p.recordRepayment("transfer-1", int64(test.repaid))
				require.Equal(t, "recorded", result.Outcome)
				require.EqualValues(t, test.refund, result.Pending)
				p.expectActions()
				test.end(p)
				p.expectActions(test.want...)
			})
		})
	}
}

func (p *purchase) reverseRepayment(reference string) {
	p.t.Helper()
	result, err := p.desk().ReverseRepayment(p.t.Context(), p.readOrder(), operator.Repayment{Reference: reference, Actor: "Ann", Reason: "it came back"})
	require.NoError(p.t, err)
	require.Equal(p.t, "recorded", result.Outcome)
}

func TestMoneyThatComesBackWasNotPaidTwice(t *testing.T) {
	t.Parallel()
	for name, comeBack := range map[string]func(*purchase){
		"the refund":   func(p *purchase) { p.actAndReport("refund_fails") },
		"the transfer": func(p *purchase) { p.reverseRepayment("transfer-1") },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, []payMethod{stripeElement}, func(_ *testing.T, p *purchase) {
				p.completeByAnyMethod()
				p.startHangingRefund(300)
				p.recordRepayment("transfer-1", 300)
				p.completeHangingRefund()
				p.expectCases("refunded_twice")
				comeBack(p)
				p.expectAccount("paid", nil)
			})
		})
	}
}

func TestRefundThatRepaymentsHaveReplacedIsNotRetried(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		whilePending, afterwards []int64
	}{
		"while it was pending": {[]int64{300}, nil},
		"in two parts":         {[]int64{100}, []int64{200}},
		"and more":             {nil, []int64{400}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, delayedRefundMethods, func(_ *testing.T, p *purchase) {
				record := func(amounts []int64) {
					for _, amount := range amounts {
						p.recordRepayment(fmt.Sprint("transfer-", amount), amount)
					}
				}
				p.complete()
				p.startHangingRefund(300)
				record(test.whilePending)
				p.failHangingRefund()
				record(test.afterwards)
				p.expect(p.refund("retry", "r1"), http.StatusConflict, "code", "refund_exists")
				for _, amount := range slices.Concat(test.whilePending, test.afterwards) {
					p.reverseRepayment(fmt.Sprint("transfer-", amount))
				}
				p.expect(p.refund("retry", "r1"), http.StatusCreated)
			})
		})
	}
}

func TestRetryOfAReversedRepaymentDoesNotRepeatTheRefundBesideIt(t *testing.T) {
	t.Parallel()
	for _, repaid := range []int{300, 290} {
		for _, endsFirst := range []bool{true, false} {
			t.Run(fmt.Sprint(repaid, " refund ends first ", endsFirst), func(t *testing.T) {
				t.Parallel()
				forEachMethod(t, []payMethod{stripeElement, wechatQR}, func(_ *testing.T, p *purchase) {
					p.complete()
					p.startHangingRefund(300)
					id := p.recordRepayment("transfer-1", int64(repaid)).RefundID
					p.reverseRepayment("transfer-1")
					p.expectAccount("paid", nil)
					if p.age(2 * time.Minute); endsFirst {
						p.completeHangingRefund()
					}
					p.expect(p.refundAmount("retry", id, repaid), http.StatusConflict, "code", "refund_exists")
				})
			})
		}
	}
}

func TestRefundAndRepaymentOfOneAmountOpenACaseInEitherOrder(t *testing.T) {
	t.Parallel()
	refund := func(p *purchase) {
		p.expect(p.refund("k1", "r1"), http.StatusCreated)
		p.deliver(p.takeWebhooks())
		p.advance(2 * time.Minute)
	}
	for name, test := range map[string]struct {
		repaid      int64
		refundFirst bool
		want        []string
	}{
		"refund first":                {300, true, []string{"refunded_twice"}},
		"repayment first":             {300, false, []string{"refunded_twice"}},
		"another debt, refund first":  {200, true, nil},
		"another debt, repaid before": {200, false, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, providerMethods, func(t *testing.T, p *purchase) {
				p.completeByAnyMethod()
				if test.refundFirst {
					refund(p)
				}
				require.Zero(t, p.recordRepayment("transfer-1", test.repaid).Pending)
				if !test.refundFirst {
					refund(p)
				}
				p.expectCases(test.want...)
			})
		})
	}
}

func TestRepaymentOfARefundThatWasRepeatedUnderAnotherIDOpensACase(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.failWithoutClient()
		p.expect(p.refund("again", "r2"), http.StatusCreated)
		p.deliver(p.takeWebhooks())
		p.advance(2 * time.Minute)
		require.Equal(t, "r1", p.recordRepayment("transfer-1", 300).RefundID)
		p.expectCases("refunded_twice")
	})
}

func TestAdviceAfterALossAsksForTheTransferFirst(t *testing.T) {
	t.Parallel()
	forEachMethod(t, providerMethods, func(t *testing.T, p *purchase) {
		p.completeByAnyMethod()
		p.failWithoutClient()
		p.loseRetry(func() { p.recordRepayment("transfer-1", 300) })
		require.Equal(t, casetext.CheckTransfers, p.readOrder().Cases[0].Describe(i18n.Locale{}).Action)
		p.endDoubt()
		require.Contains(t, p.expectActions("refund_failed check_transfers"), "1. Check your own bank transfers")
		require.Equal(t, "r1", p.recordRepayment("transfer-1", 300).RefundID)
		p.expectActions()
	})
}

func TestRepaymentOpensACaseIfRefundsHaveUsedUpThePayment(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.expect(p.refundAmount("k1", "r1", 1000), http.StatusCreated)
		p.deliver(p.takeWebhooks())
		p.advance(2 * time.Minute)
		require.Equal(t, "exceeds_payment", p.recordRepayment("transfer-1", 1001).Outcome)
		require.Equal(t, "recorded", p.recordRepayment("transfer-1", 300).Outcome)
		p.expectCases("refunded_twice")
		p.expectOrder("refunded", 1000)
	})
}

func TestAdviceDependsOnWhetherTheLatestFailureIsFinal(t *testing.T) {
	t.Parallel()
	for want, codes := range map[string]map[string]string{"repay_outside": lateRefundCodes, "refund_again": lowBalanceCodes} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			methods := slices.DeleteFunc(slices.Clone(providerMethods), func(m payMethod) bool { return codes[m.provider] == "" })
			forEachMethod(t, methods, func(_ *testing.T, p *purchase) {
				p.completeByAnyMethod()
				p.failWithoutClient()
				p.expectActions("refund_failed refund_again")
				p.declineRefund(codes[p.provider])
				p.expect(p.refund("retry", "r1"), http.StatusPaymentRequired, "provider_code", codes[p.provider])
				p.expectActions("refund_failed " + want)
			})
		})
	}
}

func TestRefundToAClosedCardIsRepaidInAnotherWay(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.startHangingRefund(300)
	p.actAndReport("refund_finds_no_card")
	require.Contains(t, p.expectActions("refund_failed repay_outside"), "Do not retry this refund")
	p.recordRepayment("transfer-1", 300)
	p.expectActions()
	p.reverseRepayment("transfer-1")
	p.expectActions("refund_failed repay_outside")
}

func TestInquiryHasItsOwnAdviceUntilStripeEndsIt(t *testing.T) {
	t.Parallel()
	const open = "bank_inquiry respond_to_inquiry"
	for name, test := range map[string]struct {
		end  func(*purchase)
		want []string
	}{
		"closed":    {func(p *purchase) { p.actAndReport("inquiry_closed") }, nil},
		"escalated": {func(p *purchase) { p.actAndReport("dispute") }, []string{"dispute contest_or_accept"}},
		"refunded":  {func(p *purchase) { p.refundAmount("k1", "r1", 1000) }, nil},
		"in part":   {func(p *purchase) { p.refund("k1", "r1") }, []string{open}},
		"repaid":    {func(p *purchase) { p.recordRepayment("transfer-1", 1000) }, []string{open}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, stripeMethods, func(t *testing.T, p *purchase) {
				p.completeByAnyMethod()
				p.actAndReport("inquiry")
				require.Regexp(t, `Reason given: .* 1\. Respond in Stripe's dashboard by \d`, p.expectActions(open))
				require.False(t, p.readOrder().Cases[0].Describe(i18n.Locale{}).Due.IsZero())
				test.end(p)
				p.expectActions(test.want...)
			})
		})
	}
}

// The test opens a case of every kind in each state of the order's payment, and compares the advised action with a
// table. For a kind that is not in the table, the action must be Investigate.
func TestAdviceOfEveryKindInEveryState(t *testing.T) {
	t.Parallel()
	checkAdviceOfEveryKind(t, firstOfEachProvider)
}

func checkAdviceOfEveryKind(t *testing.T, filter methodFilter) {
	t.Helper()
	states := []struct {
		name    string
		methods []payMethod
		reach   func(*purchase)
	}{
		{"paid", providerMethods, func(*purchase) {}},
		{"being refunded", withoutProvider(providerMethods, "alipay"), func(p *purchase) { p.startHangingRefund(1000) }},
		{"refunded", providerMethods, func(p *purchase) {
			p.refundAmount("k1", "r1", 1000)
			p.deliver(p.takeWebhooks())
			p.advance(2 * time.Minute)
		}},
		{"repaid", providerMethods, func(p *purchase) { p.recordRepayment("transfer-1", 1000) }},
		// Only Stripe reports disputes to payonce. A 2C2P dispute appears only in a statement, and does not change the
		// payment's state.
		{"disputed", stripeMethods, func(p *purchase) { p.actAndReport("dispute") }},
		{"charged back", stripeMethods, func(p *purchase) { p.actAndReport("dispute dispute_lost") }},
		{"after a loss", providerMethods, func(p *purchase) { p.exec("SELECT payments.open_recovery(now())") }},
	}
	type row [7]casetext.Action
	const deliver, compare, respond, accept = casetext.DeliverOrRefund, casetext.ComparePayments, casetext.RespondToInquiry, casetext.ContestOrAccept
	const wait, done, look, stop, contest = casetext.AwaitRefund, casetext.Close, casetext.Investigate, casetext.StopDelivery, casetext.Contest
	const end = casetext.EndCharge
	undelivered := row{deliver, wait, done, done, casetext.AwaitDispute, done, deliver}
	second := row{casetext.RefundAtProvider, compare, compare, compare, compare, compare, casetext.RefundAtProvider}
	want := map[string]row{
		"oversold": undelivered, "paid_after_close": undelivered, "fraud_warning": undelivered, "second_payment": second, "paid_twice": second,
		"refund_failed":        {casetext.RefundAgain, wait, done, done, casetext.AwaitDispute, done, casetext.CheckTransfers},
		"dispute":              {accept, contest, contest, contest, accept, accept, accept},
		"bank_inquiry":         {respond, wait, respond, respond, respond, respond, respond},
		"refunded_at_provider": {look, stop, stop, stop, look, look, look},
		"charge_stuck":         {end, end, end, end, end, end, end},
		"refusal_blocked":      {look, wait, done, done, casetext.AwaitDispute, done, look},
	}
	// Only a hold opens order_held. held_orders_test.go covers its advice.
	kinds := slices.DeleteFunc(casetext.Kinds(), func(kind string) bool { return kind == "order_held" })
	for n, state := range states {
		t.Run(state.name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, filter(state.methods), func(t *testing.T, p *purchase) {
				p.completeByAnyMethod()
				state.reach(p)
				merchant, chargeID := p.findOnlyCharge()
				for _, kind := range kinds {
					p.exec("SELECT payments.open_case($1, $2, 'order1', $3, 'table', '{}')", merchant, kind, chargeID)
				}
				seen := map[string]bool{}
				for _, c := range p.readOrder().Cases {
					if c.ResolvedAt != nil {
						continue
					}
					advice, expected := c.Describe(i18n.Locale{}), look
					if actions, ok := want[c.Kind]; ok {
						expected = actions[n]
					}
					seen[c.Kind] = true
					require.Equal(t, expected, advice.Action, c.Kind)
					if state.name == "after a loss" && expected != look && expected != end {
						require.Contains(t, advice.Steps[0], "bank transfers", c.Kind)
					}
				}
				require.Len(t, seen, len(kinds))
			})
		})
	}
}
