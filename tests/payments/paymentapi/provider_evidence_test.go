package paymentapi_test

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestRefundOfAWrongAmountPaysNoOrder(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.start()
	p.actAndReport("pay_less")
	p.refundInDashboard(700)
	p.deliver(p.takeWebhooks())
	p.advance(time.Minute)
	p.expectLedger("charge 700", "refund 700")
	p.expectUnpaid()
	p.expectCases()
}

func TestEventAboutAnUnpaidIntentPaysNoOrder(t *testing.T) {
	t.Parallel()
	for _, event := range []string{"fraud_warning", "refund_partial", "refund_full", "disputed"} {
		t.Run(event, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, stripeElement)
			charge := p.start().header.Get("Location")
			require.Equal(t, http.StatusOK, p.notifyFor("stripe", "order1", event, 1, false)[0].Status)
			p.advance(0)
			p.expect(p.get(charge), http.StatusOK, "status", "pending")
			p.expectEvents("order_confirmation", 0)
			p.expectCases()

			p.actAndReport("pay")
			p.expectDeliverable(0, "refunded", 0)
		})
	}
}

func TestRefundEventDoesNotOutrunABankDebit(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeCheckout)
	charge := p.start().header.Get("Location")
	p.actAndReport("debit")
	require.Equal(t, http.StatusOK, p.notifyFor("stripe", "order1", "refund_partial", 1, false)[0].Status)
	p.actAndReport("debit_fails")
	p.advance(0)
	p.expect(p.get(charge), http.StatusOK, "status", "failed")
	p.expect(p.tap("again"), http.StatusCreated)
}

func TestReportWithoutAnAmountOnlyRequestsAQuery(t *testing.T) {
	t.Parallel()
	forEachMethod(t, buyerMethods, func(t *testing.T, p *purchase) {
		number := p.start().field(t, "number").(string)
		p.act("pay")
		p.told(p.provider, psp.Notification{Event: psp.EventFinished, Key: "finished", Number: number})
		merchant, chargeID := p.findOnlyCharge()
		p.exec(`SELECT payments.record_evidence($1, 'order1', $2, '{"source": "query", "result": "succeeded"}')`,
			merchant, chargeID)
		p.expectOrder("status", "processing")
		p.advance(0)
		p.expectOrder("status", "paid")
	})
}

func TestRefundCanBeTheFirstNewsOfAPayment(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.start()
	p.act("pay")
	p.takeWebhooks()
	p.refundInDashboard(300)
	p.deliver(p.takeWebhooks())
	p.expectDeliverable(0, "refunded", 300)
}

func TestEditedMetadataHidesNoRefundOrDispute(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeElement, stripeCheckout}, func(_ *testing.T, p *purchase) {
		p.complete()
		p.act("clear_metadata")
		p.refundInDashboard(200)
		p.deliver(p.takeWebhooks())
		p.expect(p.refund("k1", "r1"), http.StatusCreated)
		p.actAndReport("dispute")
		p.expectWithheld("disputed", "refunded", 500)
		p.expectCases("dispute")
	})
}

func TestEditedMetadataHidesNoPayment(t *testing.T) {
	t.Parallel()
	for name, learn := range waysToLearn {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, stripeElement)
			p.start()
			p.act("clear_metadata")
			p.act("pay")
			learn(p)
			p.expectDeliverable(0)
			p.expectCases()
			require.Zero(t, p.countMentions("_secret_"), "a paid charge keeps no client secret")
		})
	}
}

func TestStoredIDOutranksTheMetadataOfAnotherCharge(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.start()
	other := p.expect(p.charge("k2", way("stripe", "element", "order2", "")), http.StatusCreated).field(t, "charge_id")
	p.told("stripe", psp.Notification{
		Event: psp.EventPaid, Key: "paid", TradeNo: p.tradeNo(), Money: fen(1000),
		Number: other.(string), Mark: psp.Mark{ChargeID: other.(string), OrderID: "order2"},
	})
	require.Equal(t, []string{"paid", "processing"}, []string{p.orderStatus("order1"), p.orderStatus("order2")})
}

func TestAnotherSystemsStripePaymentLeavesNoRow(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	tradeNo, err := p.simulator.Pay(pspsim.Payment{Provider: "stripe", OutTradeNo: "x", Amount: 1000, Currency: "CNY"})
	require.NoError(t, err)
	for _, event := range []string{"paid", "refund_partial", "disputed"} {
		require.Equal(t, http.StatusOK, p.notifyFor("stripe", tradeNo, event, 1, false)[0].Status)
	}
	p.expectCases()
	require.Zero(t, p.countKeys())
}

func TestShortTransferHasACaseUntilTheRestArrives(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{stripeElement, stripeCheckout}, func(t *testing.T, p *purchase) {
		p.start()
		p.actAndReport("transfer")
		p.advance(0)
		p.expectCases()
		p.actAndReport("transfer_short")
		p.advance(0)
		require.Contains(t, p.expectActions("amount_mismatch investigate"), "8.50")
		p.actAndReport("debit_succeeds")
		p.expectCases()
		p.expectDeliverable(0)
	})
}

func TestWebhooksAloneEndTheCaseOfAShortTransfer(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.start()
	p.actAndReport("transfer transfer_short")
	p.expectCases("amount_mismatch")
	p.actAndReport("debit_succeeds")
	p.expectCases()
	p.expectDeliverable(0)
}

func TestShortTransferOutlastsItsCharge(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	charge := p.start().header.Get("Location")
	p.act("transfer")
	p.act("transfer_short")
	p.cancel()
	p.advance(0)
	p.expect(p.get(charge), http.StatusOK, "status", "failed")
	require.Contains(t, p.expectActions("amount_mismatch investigate"), "8.50")
	p.deliver(p.takeWebhooks())
	require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.cases WHERE resolved_at IS NULL"))
}
