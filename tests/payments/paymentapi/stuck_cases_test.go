package paymentapi_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRefundThatIsPendingForAWeekHasACaseUntilItEnds(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	for name, test := range map[string]struct {
		end  func(*purchase)
		want []string
	}{
		"succeeds": {(*purchase).completeHangingRefund, nil},
		"fails":    {(*purchase).failHangingRefund, []string{"refund_failed"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, delayedRefundMethods, func(t *testing.T, p *purchase) {
				p.complete()
				p.age(10 * day) // The age of the payment does not count.
				p.startHangingRefund(300)
				p.advance(7*day - time.Hour)
				p.expectCases()
				p.advance(day)
				p.expectCases("refund_stuck")

				p.fail("query", "error_before", 1) // The end of an outage does not close the case.
				p.advance(day)
				p.advance(day)
				p.expectCases("refund_stuck")
				p.expectEvents("case_opened", 1)
				p.expect(p.get("/v1/refunds/r1"), http.StatusOK, "status", "pending")
				p.expectOrder("deliverable", true)
				require.Zero(t, p.sum("SELECT count(stalled_since) FROM payments.movements"))

				test.end(p)
				p.advance(day) // 2C2P may send no webhook.
				p.expectCases(test.want...)
			})
		})
	}
}

func TestRefundThatSucceedsWithinAWeekOpensNoCase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.startHangingRefund(300)
	p.advance(6 * 24 * time.Hour)
	p.act("refund_succeeds")
	p.advance(3 * 24 * time.Hour) // The webhook is lost, so payonce learns of the success after the week.
	p.expect(p.get("/v1/refunds/r1"), http.StatusOK, "status", "succeeded")
	require.Zero(t, p.sum("SELECT count(*) FROM payments.cases"))
}

func TestUndeliveredRefundGetsNoSecondCase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.complete()
	p.startHangingRefund(300)
	require.NoError(t, p.simulator.EndWeChatRefund("r1", "ABNORMAL"))
	for range 2 {
		p.advance(8 * 24 * time.Hour)
		p.expectCases("refund_undelivered")
	}
}

func TestUnclearPaymentAt2C2PIsStuckUntilItIsClear(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.start()
	p.act("unclear")
	// Only the database's times move, because the simulator would let the payment expire.
	p.exec(`UPDATE payments.movements
		SET created_at = now() - interval '3 hours', payable_until = now() - interval '2 hours', due_at = now()`)
	p.advance(0)
	p.expectCases()
	p.exec(`UPDATE payments.movements
		SET stalled_since = now() - interval '25 hours', due_at = now() WHERE stalled_since IS NOT NULL`)
	p.advance(0)
	p.expectCases("charge_stuck")
	p.act("pay")
	p.deliver(p.takeWebhooks())
	p.expectOrder("status", "paid", "deliverable", true)
	p.expectCases()
}
