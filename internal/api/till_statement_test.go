package api_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/pspsim"
)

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

			p.simulator.Pass(72 * time.Hour)
			books := p.served.Books()[0]
			wechat := slices.DeleteFunc(slices.Clone(books.Providers), func(provider psp.Provider) bool { return provider.Name() != "wechat" })
			for _, at := range []time.Time{began, began.Add(24 * time.Hour)} { // The test may cross midnight.
				year, month, day := at.In(time.FixedZone("Beijing", 8*60*60)).Date()
				fetched, err := books.Fetch(t.Context(), wechat, time.Date(year, month, day, 0, 0, 0, 0, time.UTC))
				require.NoError(t, err)
				for _, f := range fetched {
					require.NoError(t, f.Err)
				}
			}
			var kinds string
			require.NoError(t, p.owner.QueryRow(t.Context(), `SELECT string_agg(kind::text, ' ' ORDER BY kind::text) FROM payments.statement_lines
				WHERE kind IN ('payment', 'refund') AND NOT mirrored`).Scan(&kinds))
			require.Equal(t, test.kinds, kinds)
			require.Zero(t, p.sum("SELECT count(*) FROM payments.statement_lines WHERE difference IS NOT NULL"))
			p.expectCases()
		})
	}
}
