package paymentapi_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
)

// writeOffFailedRefund pays the order, lets a refund fail, and writes that debt off.
func (p *purchase) writeOffFailedRefund(amount int) {
	p.t.Helper()
	p.complete()
	p.startHangingRefund(amount)
	p.failHangingRefund()
	p.resolveCase("refund_failed")
}

func TestRefusedOrderWithAPortalRefundAdvisesToReturnTheRest(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, alipayQR)
	p.complete()
	require.NoError(t, p.simulator.RefundInWalletDashboard("alipay", "order1", 300))
	p.takeWebhooks()
	p.refuse()
	p.advanceRefusal(time.Minute)
	advice := p.expectActions("refunded_at_provider decide_hold")
	require.Contains(t, advice, "Refund that rest")
	require.NotContains(t, advice, "Close this case")
	require.NotContains(t, advice, "Deliver the order")

	require.NoError(t, p.simulator.RefundInWalletDashboard("alipay", "order1", 700))
	p.importStatements(time.Now())
	p.advance(0)
	p.reviewStatementsLater()
	p.expectAccount("refunded", nil)
}

func TestDashboardRefundReplacesAWriteOff(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.writeOffFailedRefund(300)
	p.refundInDashboard(300)
	p.settleRefunds()
	p.expectAccount("paid", nil)

	p.refuse()
	p.advanceRefusal(time.Minute)
	p.advanceRefusal(time.Minute)
	p.expectAccount("under_review", []int64{700}, "refusal_blocked") // The write-off may stand for a transfer.
	require.Contains(t, p.readOrder().Cases[0].Describe(i18n.Locale{}).ToDo, "undo that write-off")

	p.reopenLastCase()
	p.age(2 * time.Minute)
	p.expect(p.refundAmount("rest", "", 700), http.StatusCreated)
	p.settleRefunds()
	require.Equal(t, 1000, p.sumReturned())
	p.expectAccount("refunded", nil)
}

func TestOrderStaysDeliverableWhenHalfIsWrittenOffAndThenRefunded(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.writeOffFailedRefund(500)
	p.refundInDashboard(500)
	p.settleRefunds()
	p.expectAccount("paid", nil)
	require.Zero(t, p.readOrder().Refundable)
	p.reopenLastCase()
	p.expectAccount("paid", nil)
	require.EqualValues(t, 500, p.readOrder().Refundable)
}

func TestUndoneWriteOffIsOwedLessWhatHasGoneBackSince(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		giveBack func(*purchase)
		owed     int64
	}{
		"a refund without an ID": {func(p *purchase) { p.expect(p.refundAmount("k", "", 200), 201) }, 100},
		"a dashboard refund":     {func(p *purchase) { p.refundInDashboard(200) }, 100},
		"a transfer":             {func(p *purchase) { p.recordRepayment("transfer-1", 200) }, 100},
		"a new refund_id":        {func(p *purchase) { p.expect(p.refundAmount("k", "r2", 200), 201) }, 300},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, stripeElement)
			p.writeOffFailedRefund(300)
			test.giveBack(p)
			p.settleRefunds()
			p.expectAccount("paid", nil)
			p.expect(p.refund("retry", "r1"), http.StatusConflict)
			p.reopenLastCase()
			p.expectAccount("paid", []int64{test.owed}, "refund_failed")
		})
	}
}
