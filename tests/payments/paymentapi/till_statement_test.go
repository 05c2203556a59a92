package paymentapi_test

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

// fetchWalletStatements imports the provider's statements for the day on which the test began and for the next day.
func (p *purchase) fetchWalletStatements(began time.Time) {
	p.t.Helper()
	p.simulator.Pass(72 * time.Hour)
	books := p.served.Books()[0]
	wallet := slices.DeleteFunc(slices.Clone(books.Providers), func(provider psp.Provider) bool { return provider.Name() != p.provider })
	for _, at := range []time.Time{began, began.Add(24 * time.Hour)} { // The test may cross midnight.
		year, month, day := at.In(time.FixedZone("Beijing", 8*60*60)).Date()
		fetched, err := books.Fetch(p.t.Context(), wallet, time.Date(year, month, day, 0, 0, 0, 0, time.UTC))
		require.NoError(p.t, err)
		for _, f := range fetched {
			if !errors.Is(f.Err, psp.ErrStatementLater) { // Alipay has no statement for a day without payments.
				require.NoError(p.t, f.Err)
			}
		}
	}
}

func TestPortalRefundOfAnExtraPaymentWaitsForItsLookUp(t *testing.T) {
	t.Parallel()
	forEachMethod(t, walletMethods, func(t *testing.T, p *purchase) {
		began := time.Now()
		p.start()
		p.fail("close", "error_before", 1)
		p.expect(p.chargeBy("page", stripeElement), http.StatusCreated)
		for _, trade := range slices.Backward(p.simulator.Trades()) {
			require.NoError(t, p.simulator.Act(trade.Provider, trade.TradeNo, "pay"))
			p.deliver(p.takeWebhooks())
		}
		require.NoError(t, p.simulator.RefundInWalletDashboard(p.provider, "order1", 1000))
		p.fetchWalletStatements(began)
		p.expectCases("second_payment")
		require.Equal(t, 1, p.sum("SELECT count(*) FROM payments.statement_lines WHERE kind = 'refund' AND difference = 'awaited'"))

		p.exec("UPDATE payments.statement_lines SET queried_at = queried_at - interval '1 hour'")
		require.NoError(t, p.served.Books()[0].Review(t.Context()))
		p.expectCases("unknown_refund") // The refund's look-up has not run within the hour.
	})
}

func TestPortalRefundOfAPaymentAfterTheCloseWaitsForItsLookUp(t *testing.T) {
	t.Parallel()
	forEachMethod(t, walletMethods, func(t *testing.T, p *purchase) {
		began := time.Now()
		p.start()
		p.fail("close", "error_before", 1)
		p.cancel()
		p.actAndReport("pay")
		require.NoError(t, p.simulator.RefundInWalletDashboard(p.provider, "order1", 1000))
		p.fetchWalletStatements(began)
		p.expectCases("paid_after_close")
	})
}

func TestStatementsAgreeWithPaymentCodes(t *testing.T) {
	t.Parallel()
	for name, test := range map[string]struct {
		buyer pspsim.Buyer
		kinds string
	}{
		"reversed unpaid":   {pspsim.BuyerWaits, "payment"},
		"paid and reversed": {pspsim.BuyerLate, "payment payment refund"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			p := newPurchase(t, codeWithPassword)
			p.simulator.SetBuyer(test.buyer)
			began := time.Now()
			p.start()
			p.advance(pastDeadline)
			p.chargeBy("k2", codeWithoutPassword)
			p.expectOrder("status", "paid")

			p.fetchWalletStatements(began)
			var kinds string
			require.NoError(t, p.owner.QueryRow(t.Context(), `SELECT string_agg(kind::text, ' ' ORDER BY kind::text) FROM payments.statement_lines
				WHERE kind IN ('payment', 'refund') AND NOT mirrored`).Scan(&kinds))
			require.Equal(t, test.kinds, kinds)
			require.Zero(t, p.sum("SELECT count(*) FROM payments.statement_lines WHERE difference IS NOT NULL"))
			p.expectCases()
		})
	}
}
