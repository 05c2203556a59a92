package paymentapi_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// expectOwed checks whether staff's list has the order, and whether the alert would count it after an hour.
func (p *purchase) expectOwed(count int) {
	p.t.Helper()
	page, err := p.desk().Orders(p.t.Context(), operator.Query{State: operator.StateOwed, Limit: 10})
	require.NoError(p.t, err)
	require.Len(p.t, page.Rows, count)
	p.exec("UPDATE payments.orders SET refused_at = now() - interval '59 minutes'")
	require.Zero(p.t, p.sum("SELECT refusals FROM payments.count_late_debts()"))
	p.exec("UPDATE payments.orders SET refused_at = now() - interval '61 minutes'")
	require.Equal(p.t, count, p.sum("SELECT refusals FROM payments.count_late_debts()"))
}

func TestStaffRefuseAnOrder(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		for _, want := range []operator.OrderOutcome{operator.OrderRefused, operator.OrderUnchanged} {
			outcome, err := p.desk().RefuseOrder(t.Context(), p.readOrder(), "Ann", "sold out")
			require.NoError(t, err)
			require.Equal(t, want, outcome)
		}
		require.Contains(t, p.expectNext("refund_due"), "we refund this order automatically")
		p.expectOwed(1)
		p.advanceRefusal(time.Minute)
		p.advanceRefusal(2 * time.Minute)
		p.expectLedger("charge 1000", "refund 1000")
		p.expectNext("none")
		p.expectOwed(0)
		require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.journal WHERE detail ->> 'actor' = 'Ann'"))
	})
}

func TestRefusalPromisesNoRefundAfterItsRefundCameBack(t *testing.T) {
	t.Parallel()
	forEachMethod(t, delayedRefundMethods, func(t *testing.T, p *purchase) {
		p.complete()
		p.refuse()
		p.fail("refund", "pending", 1)
		p.advanceRefusal(0)
		p.expectNext("refunding")
		p.expectOwed(0)
		p.failHangingRefund()
		require.NotContains(t, p.expectNext("review"), "automatically")
		require.Nil(t, p.readOrder().RefundDueAt)
		p.expectOwed(1)
		p.resolveCase("refund_failed")
		p.advanceRefusal(time.Hour)
		p.expectNext("kept")
		p.expectOwed(0)
		p.expectCases()
	})
}

func TestRefusalPromisesNoRefundAfterASuccessfulOneFindsNoCard(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.refuse()
	p.advanceRefusal(0)
	p.actAndReport("refund_finds_no_card")
	p.expectActions("refund_failed repay_outside")
	p.expectNext("review")
}

func TestRefusalLeavesMoneyThatCameBackToStaff(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.oweByMistake("transfer-1")
	p.refuse()
	p.advanceRefusal(time.Minute)
	p.expectActions("refund_failed refund_again")
	p.expectLedger("charge 1000")
}

func TestRefusalTakesOverARejectedRefund(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(_ *testing.T, p *purchase) {
		p.complete()
		p.rejectRefund("r1", 300)
		p.refuse()
		p.expectAccount("refunding", []int64{1000})
		p.advanceRefusal(2 * time.Minute)
		p.advanceRefusal(2 * time.Minute)
		p.expectLedger("charge 1000", "refund 1000")
		p.expectAccount("refunded", nil)
	})
}

func TestCorrectedRepaymentOfARefusedOrderOpensACaseForTheRest(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.exec("UPDATE payments.movements SET unmarked = true")
	p.refuse()
	p.advanceRefusal(time.Minute)
	p.recordRepayment("transfer-1", 1000)
	p.reverseRepayment("transfer-1")
	p.recordRepayment("transfer-1", 100)
	p.advanceRefusal(time.Minute)
	p.expectAccount("under_review", []int64{900}, "refusal_blocked")
	p.expectOwed(1)
	p.expectLedger("charge 1000")
}

func TestUndoingAMistakenRepaymentOfARefusedOrderKeepsItsRefundOwed(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.exec("UPDATE payments.movements SET unmarked = true")
	p.refuse()
	p.advanceRefusal(time.Minute)
	p.recordRepayment("transfer-1", 1000)
	p.reverseRepayment("transfer-1")
	p.expectOwed(1)
	p.advanceRefusal(time.Minute)
	p.expectActions("refusal_blocked investigate")
	p.resolveCase("refusal_blocked")
	p.advanceRefusal(time.Minute)
	p.expectNext("kept")
	p.expectOwed(0)
	p.expectLedger("charge 1000")
}

// The charge is from before the loss, and the recovery window stays open throughout.
func TestRefusalWaitsForRecoveryOnlyIfThePaymentMayPredateTheLoss(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		detected, change string
		isRefunded       bool
	}{
		"paid 12 seconds later": {"12 seconds", "", true},
		"paid 10 seconds later": {"10 seconds", "", false},
		"paid before":           {"-5 seconds", "", false},
		"unknown time":          {"12 seconds", "paid_at = NULL", false},
		"unmarked":              {"12 seconds", "unmarked = true", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
				p.start()
				p.exec("UPDATE payments.movements SET " + pgtest.Backdate("1 minute", "created_at"))
				p.exec("SELECT payments.open_recovery(now() - interval '1 minute')")
				p.actAndReport("pay")
				p.exec(`UPDATE payments.movements SET paid_at = $1::timestamptz + $2::text::interval
					WHERE paid_at IS NOT NULL`, p.findDetection(test.isRefunded), test.detected)
				if test.change != "" {
					p.exec("UPDATE payments.movements SET " + test.change)
				}
				p.refuse()
				for range 3 {
					p.exec("UPDATE payments.returns SET due_at = now() WHERE tries = 0")
					_, err := p.served.Recovery.LookUp(t.Context(), "merchant", "order1", false)
					require.NoError(t, err)
					p.advanceRefusal(0)
				}
				if test.isRefunded {
					p.expectLedger("charge 1000", "refund 1000")
				} else {
					p.expectLedger("charge 1000")
					require.Contains(t, p.expectNext("recovering"), "recovery window")
					p.expectOwed(1)
				}
				p.expectCases()
			})
		})
	}
}

// findDetection returns when the loss was detected. On Citus each worker has its own time, so the caller chooses the
// latest or the earliest.
func (p *purchase) findDetection(isLatest bool) (at time.Time) {
	p.t.Helper()
	const sql = "SELECT CASE WHEN $1 THEN max(detected_at) ELSE min(detected_at) END FROM payments.list_recoveries()"
	require.NoError(p.t, p.owner.QueryRow(p.t.Context(), sql, isLatest).Scan(&at))
	return at
}
