package paymentapi_test

import (
	"net/http"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/timeline"
)

// expectNext checks what happens next to the order, and returns what pages and commands print about it.
func (p *purchase) expectNext(step string) string {
	p.t.Helper()
	order := p.readOrder()
	require.Equal(p.t, step, order.NextStep)
	require.Regexp(p.t, `^[^{}]+。$`, timeline.Next(i18n.Locale{Language: i18n.Chinese}, order))
	return timeline.Next(i18n.Locale{}, order)
}

// oweByMistake records a repayment of the whole payment, and reverses it.
func (p *purchase) oweByMistake(reference string) {
	p.t.Helper()
	require.Equal(p.t, "recorded", p.recordRepayment(reference, 1000).Outcome)
	p.reverseRepayment(reference)
}

func (p *purchase) deliverHeld(seen *operator.Hold) operator.OrderOutcome {
	p.t.Helper()
	require.NotNil(p.t, seen)
	outcome, err := p.desk().DeliverOrder(p.t.Context(), p.readOrder(), *seen, "Ben", "the buyer wants the goods")
	require.NoError(p.t, err)
	return outcome
}

// closeDispute applies the webhook of a lost dispute that withdrew one amount and returned another.
func (p *purchase) closeDispute(id string, withdrawn, reinstated int) {
	p.t.Helper()
	var evidence string
	require.NoError(p.t, p.owner.QueryRow(p.t.Context(), `SELECT jsonb_build_object(
		'provider', m.provider, 'number', m.number, 'trade_no', m.trade_no, 'dispute_id', $1::text,
		'dispute_amount', $2::int, 'reinstated', nullif($3::int, 0))::text
		FROM payments.movements AS m WHERE m.kind = 'charge'`, id, withdrawn, reinstated).Scan(&evidence))
	p.exec("SELECT payments.apply_webhook($1, 'dispute_lost', $2::jsonb)", id, evidence)
}

func TestPartialRefundThatFailsDuringADisputeHoldsNothing(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.startHangingRefund(100)
	p.actAndReport("dispute")
	p.failHangingRefund()
	p.actAndReport("dispute_won")
	p.expectDeliverable(1)
	p.expectNext("review")
	p.expect(p.refundAmount("k2", "r1", 100), http.StatusCreated)
	p.expectDeliverable(1, "refunded", 100)
	p.expectCases()
	require.Equal(t, "Nothing has to be done.", p.expectNext("none"))
}

func TestDeliveringWithdrawsTheDebt(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.oweByMistake("transfer-1")
		p.expectWithheld("refund_failed")
		require.Contains(t, p.expectActions("refund_failed check_repayment"), "10.00")
		p.expectNext("review")

		order := p.readOrder()
		var clicks sync.WaitGroup
		for range 3 {
			desk := p.desk()
			clicks.Go(func() {
				_, err := desk.DeliverOrder(t.Context(), order, *order.Hold, "Ben", "a mistake")
				assert.NoError(t, err)
			})
		}
		clicks.Wait()
		p.expectDeliverable(1)
		p.expectCases()
		p.expectNext("none")
		require.Equal(t, 1, p.sum(`SELECT count(*) FROM payments.journal
			WHERE event = 'operator_deliver_order' AND detail ->> 'actor' = 'Ben'`))

		p.expect(p.refundAmount("k1", "r1", 300), http.StatusCreated)
		p.expectDeliverable(1)
		p.expectLedger("charge 1000", "refund 300")
	})
}

func TestOneCaseOutlastsRejectedRetries(t *testing.T) {
	t.Parallel()
	forEachMethod(t, delayedRefundMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.oweByMistake("transfer-1")
		p.fail("refund", "decline", 1)
		p.expect(p.refundAmount("k0", "r0", 1000), http.StatusPaymentRequired)
		p.age(2 * time.Minute)
		p.startHangingRefund(1000)
		p.expectCases()
		require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.cases"))
		p.completeHangingRefund()
		p.expectCases()
		p.expectNext("none")
		p.expectEvents("order_deliverable", 0)
	})
}

func TestWrittenOffOrderIsDeliveredAfterAll(t *testing.T) {
	t.Parallel()
	forEachMethod(t, delayedRefundMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.startHangingRefund(1000)
		p.expectNext("refunding")
		p.failHangingRefund()
		p.expectCases("refund_failed")
		p.resolveCase("refund_failed")
		p.expectCases()
		p.expectWithheld("refund_failed")
		require.Contains(t, p.expectNext("kept"), "Ann decided")

		require.Equal(t, operator.OrderDelivered, p.deliverHeld(p.readOrder().Hold))
		p.expectDeliverable(1)
		p.expect(p.refundAmount("k2", "r1", 1000), http.StatusConflict, "code", "refund_exists")
		require.EqualValues(t, 1000, p.readOrder().Refundable)
	})
}

func TestEachDebtHasItsOwnCase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.oweByMistake("transfer-1")
	first := p.readOrder().Hold
	require.Equal(t, operator.OrderDelivered, p.deliverHeld(first))
	require.Equal(t, operator.OrderUnchanged, p.deliverHeld(first))
	p.oweByMistake("transfer-2")
	require.EqualValues(t, "changed", p.deliverHeld(first), "a late repeat of the first decision")
	p.expectCases("refund_failed")
	require.Equal(t, 2, p.sum("SELECT count(*) FROM payments.cases"))
}

func TestDeliveringChecksTheOrderAgain(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		change func(*purchase)
		want   operator.OrderOutcome
	}{
		"partly repaid": {func(p *purchase) { p.recordRepayment("transfer-2", 900) }, "changed"},
		"repaid":        {func(p *purchase) { p.recordRepayment("transfer-2", 1000) }, "undeliverable"},
		"disputed":      {func(p *purchase) { p.actAndReport("dispute") }, "undeliverable"},
		"refused":       {func(p *purchase) { p.refuse() }, "undeliverable"},
		"recovering":    {func(p *purchase) { p.exec("SELECT payments.open_recovery(now())") }, "recovering"},
		"written off":   {func(p *purchase) { p.resolveCase("refund_failed") }, "changed"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, stripeElement)
			p.complete()
			p.oweByMistake("transfer-1")
			seen := p.readOrder().Hold
			test.change(p)
			require.Equal(t, test.want, p.deliverHeld(seen))
			require.False(t, p.readOrder().Deliverable)
			p.expectEvents("order_deliverable", 0)
		})
	}
}

func TestWriteOffCoversOnlyTheMoneyThatWasOwed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.oweByMistake("transfer-1")
	p.reportDispute("dispute_opened", 400)
	p.expectActions("refund_failed await_dispute", "dispute contest_or_accept")
	p.reportDispute("dispute_lost", 400)
	require.Contains(t, p.expectActions("refund_failed repay_outside"), "6.00")
	p.resolveCase("refund_failed")
	p.expectAccount("resolved", nil)
	p.reportDispute("dispute_won", 400)
	p.expectAccount("under_review", []int64{400}, "refund_failed")
}

func TestUnconfirmedOrderGetsItsConfirmationWhenItIsDelivered(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.start()
	p.act("pay")
	require.NoError(t, p.simulator.RefundInWalletDashboard(p.provider, "order1", 100))
	p.advance(time.Minute)
	p.expectCases("refunded_at_provider")
	p.expectWithheld("refunded_at_provider")
	p.expectActions("refunded_at_provider decide_hold")
	require.Equal(t, operator.OrderDelivered, p.deliverHeld(p.readOrder().Hold))
	p.expectDeliverable(0)
}

func TestLostDisputeThatLeavesUnderATenthHoldsTheOrder(t *testing.T) {
	t.Parallel()
	for left, isHeld := range map[int]bool{8: true, 99: true, 100: false} {
		p := newPurchase(t, stripeElement)
		p.complete()
		p.reportDispute("dispute_opened", 1000)
		p.closeDispute("du_1", 1000, left)
		if !isHeld {
			p.expectDeliverable(1, "disputed", 900)
			p.expectCases()
			continue
		}
		p.expectWithheld("returned", "disputed", 1000-left)
		p.expectEvents("order_deliverable", 0)
		require.Contains(t, p.expectActions("order_held decide_hold"), "less than a tenth")
		if left == 8 {
			p.reportDispute("dispute_won", 1000)
		} else {
			require.Equal(t, operator.OrderDelivered, p.deliverHeld(p.readOrder().Hold))
			p.recordRepayment("transfer-1", 9)
		}
		p.expectDeliverable(1)
		p.expectCases()
	}
}

func TestRefundThatLeavesUnderATenthHoldsNothing(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.expect(p.refundAmount("k1", "r1", 990), http.StatusCreated)
	p.expectDeliverable(0)
	p.expectCases()
}

func TestTwoLostDisputesOfOnePaymentOpenACase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.closeDispute("du_1", 1040, 0)
	p.expectCases()
	p.closeDispute("du_2", 1000, 0)
	require.Regexp(t, `got back \D*10\.00\D* more`, p.expectActions("refunded_twice investigate"))
}

func TestExchangeRateOfAPartlyWonDisputeIsNoExcess(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.expect(p.refundAmount("k1", "r1", 300), http.StatusCreated)
	p.closeDispute("du_1", 1040, 300)
	p.expectWithheld("returned", "disputed", 740)
	p.expectCases()
}
