package paymentapi_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/pspsim"
)

// reportDispute applies a dispute webhook for part of the first payment's amount. It calls the SQL function directly,
// because the simulator can only dispute whole payments.
func (p *purchase) reportDispute(event string, amount int) {
	p.t.Helper()
	var evidence string
	require.NoError(p.t, p.owner.QueryRow(p.t.Context(), `SELECT jsonb_build_object(
		'provider', m.provider, 'number', m.number, 'trade_no', m.trade_no, 'dispute_id', 'du_1', 'dispute_amount', $1::int)::text
		FROM payments.movements AS m WHERE m.kind = 'charge' AND m.trade_no = $2`, amount, p.tradeNo()).Scan(&evidence))
	p.exec("SELECT payments.apply_webhook($1, $1, $2::jsonb)", event, evidence)
}

func TestAdviceAfterAPartialDisputeCanBeFollowed(t *testing.T) {
	t.Parallel()
	for _, kind := range []string{"oversold", "paid_after_close", "fraud_warning"} {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, stripeElement)
			p.complete()
			openCase := func(key string) {
				merchant, chargeID := p.findOnlyCharge()
				p.exec(`SELECT payments.open_case($1, $2, 'order1', $3, $4, '{}')`, merchant, kind, chargeID, key)
			}
			p.reportDispute("dispute_opened", 400)
			openCase("key")
			p.expectActions(kind+" await_dispute", "dispute contest_or_accept")
			p.reportDispute("dispute_lost", 400)
			if kind == "fraud_warning" { // The decision has closed the first warning.
				openCase("late")
			}
			require.Regexp(t, `4\.00\D* of it has gone back.* at most \D*6\.00`, p.expectActions(kind+" repay_outside"))
			for _, c := range p.readOrder().Cases {
				if c.ResolvedAt == nil {
					require.Regexp(t, `最多\D*6\.00`, c.Describe(i18n.Locale{Language: i18n.Chinese}).ToDo)
				}
			}
			p.expect(p.refund("k2", "r2"), http.StatusConflict, "code", "charge_disputed")
			require.Equal(t, "recorded", p.recordRepayment("transfer-1", 600).Outcome)
			p.expectActions(kind + " close") // The dispute may yet be won, so the case does not close by itself.
		})
	}
}

func TestAdviceAfterAPartialDisputeOfAnExtraPayment(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, twoctwopHosted)
	p.start()
	p.simulator.SetBuyer(pspsim.BuyerAtOnce)
	p.expect(p.chargeBy("card", stripeVisa), http.StatusCreated, "status", "succeeded")
	require.NoError(t, p.simulator.Act("2c2p", p.tradeNo(), "pay"))
	p.deliver(p.takeWebhooks())
	p.reportDispute("dispute_lost", 400)
	require.Regexp(t, `Pay the buyer \D*6\.00 .* Record`, p.expectActions("second_payment repay_outside"))
}

func TestAdviceNamesWhatIsLeftToRefund(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.expect(p.refund("k1", "r1"), http.StatusCreated)
	p.actAndReport("refund_fails")
	p.expect(p.post("/v1/refunds", "k2", refundBody("order1", "r2", 800)), http.StatusCreated)
	require.Regexp(t, `Refund \D*2\.00 again`, p.expectActions("refund_failed refund_again"))
	p.expect(p.post("/v1/refunds", "k3", refundBody("order1", "r3", 200)), http.StatusCreated)
	p.expectActions()
}

func TestLostDisputeOfARepaidPaymentOpensACase(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, stripeElement)
	p.complete()
	p.recordRepayment("transfer-1", 300)
	p.reportDispute("dispute_lost", 700)
	p.expectActions()
	p.recordRepayment("transfer-2", 100)
	require.Regexp(t, `got back \D*1\.00\D* more`, p.expectActions("refunded_twice investigate"))
	p.recordRepayment("transfer-3", 100)
	require.Regexp(t, `got back \D*2\.00\D* more`, p.expectActions("refunded_twice investigate"))

	for _, c := range p.readOrder().Cases {
		if c.ResolvedAt == nil {
			_, err := p.desk().ResolveCase(t.Context(), c.ID, "Ann", "the buyer paid it back")
			require.NoError(t, err)
		}
	}
	p.exec("SELECT payments.settle_payments('merchant', 'order1')")
	p.expectActions()
	p.recordRepayment("transfer-4", 100)
	require.Regexp(t, `got back \D*3\.00\D* more`, p.expectActions("refunded_twice investigate"))
	p.reportDispute("dispute_won", 700)
	p.expectActions()
}
