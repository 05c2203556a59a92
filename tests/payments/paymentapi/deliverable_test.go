package paymentapi_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/providers/psp"
)

// expectWithheld checks that the order is not deliverable, and why.
func (p *purchase) expectWithheld(reason string, fields ...any) {
	p.t.Helper()
	p.expectOrder(append([]any{"deliverable", false, "undeliverable_reason", reason}, fields...)...)
}

// expectDeliverable checks that the order is deliverable, and how often it has become so after its confirmation.
func (p *purchase) expectDeliverable(again int, fields ...any) {
	p.t.Helper()
	p.expectOrder(append([]any{"deliverable", true, "undeliverable_reason", nil}, fields...)...)
	p.expectEvents("order_confirmation", 1)
	p.expectEvents("order_deliverable", again)
}

func (p *purchase) resolveCase(kind string) {
	p.t.Helper()
	id := p.sum("SELECT case_id FROM payments.cases WHERE kind = $1 AND resolved_at IS NULL", kind)
	p.exec("SELECT payments.operator_resolve_case($1, 'Ann', 'checked')", id)
}

func TestOrderIsDeliverableWhilePartOfItsPaymentStays(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(_ *testing.T, p *purchase) {
		p.start()
		p.expectWithheld("unpaid", "refunding", 0)
		p.actAndReport("pay")
		p.expectDeliverable(0, "refunding", 0)
		p.expect(p.refundAmount("k1", "r1", 300), http.StatusCreated)
		p.deliver(p.takeWebhooks())
		p.advance(2 * time.Minute)
		p.expectDeliverable(0, "status", "partially_refunded", "refunding", 0)
		p.expect(p.refundAmount("k2", "r2", 700), http.StatusCreated)
		p.expectWithheld("returned")
		p.expectEvents("order_deliverable", 0)
	})
}

func TestPendingFullRefundStopsDeliveryEvenIfItFails(t *testing.T) {
	t.Parallel()
	forEachMethod(t, delayedRefundMethods, func(_ *testing.T, p *purchase) {
		p.complete()
		p.startHangingRefund(1000)
		p.expectWithheld("returned", "status", "paid", "refunded", 0, "refunding", 1000)
		p.failHangingRefund()
		p.expectWithheld("refund_failed", "refunding", 0)
		p.resolveCase("refund_failed")
		p.expectWithheld("refund_failed")
		p.expectEvents("order_deliverable", 0)
	})
}

func TestFailedPartialRefundLeavesTheOrderDeliverable(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.startHangingRefund(600)
	p.expectDeliverable(0, "refunding", 600)
	p.failHangingRefund()
	p.expect(p.refundAmount("k2", "r1", 600), http.StatusCreated)
	p.expectDeliverable(0)
}

func TestEachDeliveryAfterARejectedFullRefundHasItsOwnEvent(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		for i, key := range []string{"k1", "k2"} {
			p.fail("refund", "decline", 1)
			p.expect(p.refundAmount(key, key, 1000), http.StatusPaymentRequired)
			p.expectWithheld("refund_failed")
			p.deliverHeld(p.readOrder().Hold)
			p.expectDeliverable(i + 1)
			p.age(2 * time.Minute)
		}
		shop := shopView{seen: map[string]bool{}}
		shop.readEvents(p)
		require.Len(t, shop.seen, p.sum("SELECT count(*) FROM payments.outbox"), "each event has its own ID")
	})
}

func TestDisputeSuspendsDelivery(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.actAndReport("dispute")
	p.expectWithheld("disputed", "status", "paid")
	p.actAndReport("dispute_lost")
	p.expectWithheld("returned")
	p.actAndReport("dispute_won")
	p.expectDeliverable(1)
	require.Equal(t, p.eventPayload("order_confirmation"), p.eventPayload("order_deliverable"))
}

func TestLostPartialDisputeLeavesTheRestDeliverable(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.reportDispute(string(psp.EventDisputeOpened), 400)
	p.expectWithheld("disputed")
	p.reportDispute(string(psp.EventDisputeLost), 400)
	p.expectDeliverable(1, "disputed", 400)
}

func TestPaymentThatWasRefundedBeforeItWasReportedIsNotDeliverable(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.start()
	p.act("pay")
	require.NoError(t, p.simulator.RefundInWalletDashboard(p.provider, "order1", 1000))
	p.advance(time.Minute)
	p.expectWithheld("refunded_at_provider", "status", "paid", "refunded", 0)
	p.resolveCase("refunded_at_provider")
	p.expectWithheld("refunded_at_provider", "payment_status", "resolved")
	p.expectEvents("order_confirmation", 0)
	p.expectEvents("order_deliverable", 0)
}

func newOversoldPurchase(t *testing.T) *purchase {
	t.Helper()
	p := newPurchase(t, stripeElement)
	p.stock("tea", 1)
	p.orderTea("order1", "CNY", 1000)
	p.start()
	p.act("pay")
	p.age(time.Minute)
	p.exec("UPDATE payments.order_items SET stock = 'free'")
	p.exec("UPDATE payments.inventory SET on_hand = 0, reserved = 0")
	p.deliver(p.takeWebhooks())
	p.expectWithheld("oversold", "status", "paid")
	p.expectEvents("order_confirmation", 0)
	return p
}

func TestOversoldOrderIsDeliverableOnceItsCaseIsResolved(t *testing.T) {
	t.Parallel()
	p := newOversoldPurchase(t)
	p.resolveCase("oversold")
	p.expectDeliverable(0)
}

func TestOversoldOrderIsRefundedOnceItIsRefused(t *testing.T) {
	t.Parallel()
	p := newOversoldPurchase(t)
	p.refuse()
	p.advanceRefusal(0)
	p.expectLedger("charge 1000", "refund 1000")
	p.expectCases()
	p.expectOwed(0)
	p.expectEvents("order_confirmation", 0)
}

func TestRefundThatOnlyAStatementShowsStopsDelivery(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	began := time.Now()
	p.complete()
	require.NoError(t, p.simulator.RefundInWalletDashboard(p.provider, "order1", 1000))
	p.fetchWalletStatements(began)
	p.expectCases("unknown_refund")
	p.expectWithheld("returned")

	rows, err := p.owner.Query(t.Context(), "SELECT import_id FROM payments.statement_imports WHERE status = 'active'")
	require.NoError(t, err)
	imports, err := pgx.CollectRows(rows, pgx.RowTo[int64])
	require.NoError(t, err)
	for _, id := range imports {
		p.exec("SELECT payments.statement_undo($1, 'Ann')", id)
	}
	p.expectDeliverable(1)
}

func TestReversedPaymentIsNeitherDeliveredNorRefunded(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	merchant, chargeID := p.findOnlyCharge()
	p.exec("SELECT payments.open_case($1, 'payment_reversed', 'order1', $2, 'line', '{}')", merchant, chargeID)
	p.expectWithheld("payment_reversed")
	p.refuse()
	p.advanceRefusal(time.Minute)
	p.resolveCase("payment_reversed")
	p.advanceRefusal(time.Minute)
	p.expectAccount("resolved", nil)
	p.expectLedger("charge 1000")
}

func TestReversedPaymentIsDeliveredOnlyIfStaffSaySo(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	merchant, chargeID := p.findOnlyCharge()
	p.exec("SELECT payments.open_case($1, 'payment_reversed', 'order1', $2, 'line', '{}')", merchant, chargeID)
	p.resolveCase("payment_reversed")
	p.expectAccount("resolved", nil)
	p.expectEvents("order_deliverable", 0)
	require.Equal(t, operator.OrderDelivered, p.deliverHeld(p.readOrder().Hold))
	p.expectAccount("paid", nil)
	p.expectEvents("order_deliverable", 1)
}

// Every test of this package also ends by comparing the short cut with the full rule: see pgtest's invariants.sql.
func TestPlainlyPaidOrderIsExaminedAfterAnyCaseThatAffectsIt(t *testing.T) {
	t.Parallel()
	const uneventful = "SELECT count(*) FROM payments.orders WHERE uneventful"
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		p.complete()
		require.Equal(t, 1, p.sum(uneventful))
		merchant, chargeID := p.findOnlyCharge()
		p.exec("SELECT payments.open_case($1, 'payment_reversed', 'order1', $2, 'line', '{}')", merchant, chargeID)
		require.Zero(t, p.sum(uneventful))
		p.expectWithheld("payment_reversed")
	})
}

// A statement's case may name an order of a listed merchant before that order exists.
func TestStatementsRefundStopsTheDeliveryOfAPaymentThatIsReportedLater(t *testing.T) {
	t.Parallel()
	began, p := time.Now(), newPurchase(t, wechatQR)
	p.start()
	p.act("pay")
	late := p.takeWebhooks()
	p.refundInDashboard(1000)
	p.importStatements(began)
	p.reviewStatementsLater()
	p.deliver(late)
	p.expectWithheld("returned")
	p.expectEvents("order_confirmation", 0)
}
