package api_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/pspsim"
)

// completeHangingRefund is the counterpart of failHangingRefund.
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
		"the refund fails":    {300, 300, (*purchase).failHangingRefund, []string{"refund_failed compare_refunds"}},
		"the whole one fails": {1000, 1000, (*purchase).failHangingRefund, nil},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, delayedRefundMethods, func(t *testing.T, p *purchase) {
				p.complete()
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
			forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
				p.complete()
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

func TestAdviceAfterALossAsksForTheTransferFirst(t *testing.T) {
	t.Parallel()
	forEachMethod(t, delayedRefundMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.startHangingRefund(300)
		p.failHangingRefund()
		p.loseRetry(func() { p.recordRepayment("transfer-1", 300) })
		require.Contains(t, p.expectActions("refund_failed check_transfers"), "1. Check your own bank transfers")
		p.exec("SELECT payments.end_recovery()")
		p.expectActions("refund_failed check_transfers")
		require.Equal(t, "r1", p.recordRepayment("transfer-1", 300).RefundID)
		p.expectActions()
	})
}

func TestFailedRefundIsInDoubtWhileItsRetryMayBeLost(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		expectStatus := func(status string) {
			t.Helper()
			p.expect(p.get("/v1/refunds/R1"), http.StatusOK, "status", status)
			require.Contains(t, p.get("/v1/refunds?order_id=order1").body, `"status":"`+status+`"`)
		}
		p.complete()
		p.fail("refund", "decline", 1)
		p.expect(p.refund("k1", "R1"), http.StatusPaymentRequired)
		expectStatus("failed")

		p.exec("SELECT payments.open_recovery(now())")
		expectStatus("in_doubt")
		require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.order_lookups WHERE due_at IS NOT NULL"), "reading it asks for the look-up")
		p.exec("SELECT payments.end_recovery()")
		expectStatus("in_doubt")
		p.ageLoss(11 * time.Minute)
		expectStatus("failed")

		p.exec("SELECT payments.open_recovery(now())")
		expectStatus("in_doubt")
		p.exec("SELECT payments.judge_loss(false)")
		expectStatus("failed")
	})
}

func TestFailureWebhookWaitsWhileARetryMayBeLost(t *testing.T) {
	t.Parallel()
	forEachMethod(t, delayedRefundMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.startHangingRefund(300)
		p.exec("SELECT payments.open_recovery(now())")
		p.failHangingRefund()
		require.Equal(t, 1, p.sum(`SELECT count(*) FROM payments.outbox
			WHERE kind = 'refund_failed' AND due_at >= (SELECT max(detected_at) FROM payments.list_recoveries()) + interval '10 minutes'`))
	})
}

func TestAdviceDependsOnWhetherTheLatestFailureIsFinal(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		method     payMethod
		code, want string
	}{
		{wechatQR, "TRADE_OVERDUE", "repay_outside"},
		{stripeElement, "charge_not_refundable", "repay_outside"},
		{stripeElement, "charge_already_refunded", "investigate"},
		{stripeElement, "balance_insufficient", "refund_again"},
	} {
		t.Run(test.code, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, test.method)
			p.complete()
			p.startHangingRefund(300)
			p.failHangingRefund()
			p.expectActions("refund_failed refund_again")
			require.NoError(t, p.simulator.Arm(pspsim.Fault{Provider: p.provider, Op: "refund", Fault: "decline", Code: test.code}))
			p.expect(p.refund("retry", "r1"), http.StatusPaymentRequired, "provider_code", test.code)
			p.expectActions("refund_failed " + test.want)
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
			p := newPurchase(t, stripeElement)
			p.complete()
			p.actAndReport("inquiry")
			require.Regexp(t, `Reason given: .* 1\. Respond in Stripe's dashboard by \d`, p.expectActions(open))
			require.False(t, p.readOrder().Cases[0].Describe(i18n.Locale{}).Due.IsZero())
			test.end(p)
			p.expectActions(test.want...)
		})
	}
}

// A case of every kind is about the order's payment, in every state of that payment. A kind without a row must only investigate.
func TestAdviceOfEveryKindInEveryState(t *testing.T) {
	t.Parallel()
	states := []struct {
		name  string
		reach func(*purchase)
	}{
		{"paid", func(*purchase) {}},
		{"being refunded", func(p *purchase) { p.startHangingRefund(1000) }},
		{"refunded", func(p *purchase) { p.refundAmount("k1", "r1", 1000) }},
		{"repaid", func(p *purchase) { p.recordRepayment("transfer-1", 1000) }},
		{"disputed", func(p *purchase) { p.actAndReport("dispute") }},
		{"charged back", func(p *purchase) { p.actAndReport("dispute dispute_lost") }},
		{"after a loss", func(p *purchase) { p.exec("SELECT payments.open_recovery(now())") }},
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
	}
	for n, state := range states {
		t.Run(state.name, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, stripeElement)
			p.complete()
			state.reach(p)
			merchant, chargeID := p.findOnlyCharge()
			for _, kind := range casetext.Kinds() {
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
			require.Len(t, seen, len(casetext.Kinds()))
		})
	}
}
