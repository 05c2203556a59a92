package paymentapi_test

import (
	"net/http"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

// A statement lists a payment that the database has lost, and whose webhook never arrived. Alipay's query response
// lacks the mark that would prove that the payment is ours. But the payment's reference was derived from the
// merchant's name and the order ID. payonce derives it again, and accepts the payment if the two references match.
func TestDerivedReferenceProvesAStatementsPaymentOurs(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct{ merchant, status string }{
		"derived for the merchant": {"", "paid"},
		"derived for another one":  {"-renamed", "processing"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, alipayLink)
			p.simulator.SetWalletRules(pspsim.WalletRules{OmitPassback: true})
			p.start()
			p.chargeBy("second", alipayQR)
			p.act("pay")
			p.takeWebhooks()
			var number string
			err := p.owner.QueryRow(t.Context(), "DELETE FROM payments.movements WHERE number <> order_id RETURNING number").Scan(&number)
			require.NoError(t, err)
			p.exec("UPDATE payments.api_keys SET merchant = merchant || $1", test.merchant)

			p.exec("SELECT payments.request_reference_lookup('', 'alipay', $1, '')", number)
			p.reconcile()
			require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.orders WHERE status = $1", test.status))
			require.Zero(t, p.sum("SELECT count(*) FROM payments.reference_lookups WHERE due_at IS NOT NULL"))
			p.expectCases()
		})
	}
}

// The buyer has paid, but the database has lost the order. Alipay omits the mark, so payonce cannot prove that the
// payment is ours. The shop creates a payment page for the same order, which reuses the lost payment's reference. Then
// the shop tries to charge the buyer's payment code. payonce must refuse this debit, or the buyer would pay twice.
//
// A payment page is created even if the order's look-up fails or times out. So the debit must be refused whether
// payonce finds the lost payment before the page or after it.
func TestUnprovenPaymentStopsASecondDebit(t *testing.T) {
	t.Parallel()
	for name, isFoundEarly := range map[string]bool{"found before the page": true, "found after the page": false} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			var isUnreachable atomic.Bool
			p := newPurchase(t, alipayCode, func(o *setupOptions) {
				o.seen = func(*http.Request) {
					if isUnreachable.Load() {
						panic(http.ErrAbortHandler)
					}
				}
			})
			p.simulator.SetWalletRules(pspsim.WalletRules{OmitPassback: true})
			p.complete()
			p.exec("TRUNCATE payments.orders, payments.movements, payments.outbox, guard.idempotency_keys CASCADE")
			p.execOnEachNode("SELECT guard.mark_loss(now() - interval '2 hours')")

			isUnreachable.Store(!isFoundEarly)
			p.expect(p.chargeBy("page", alipayLink), http.StatusCreated, "status", "pending")
			isUnreachable.Store(false)
			p.exec("UPDATE payments.movements SET created_at = now() + interval '1 hour'") // The payment is much older than the page.

			p.expect(p.chargeBy("code", alipayCode), http.StatusConflict, "code", "charge_in_progress")
			p.expectCases("earlier_payment")
			require.Equal(t, 1, p.calls("charge"))
			p.expectLedger("charge 1000")
		})
	}
}
