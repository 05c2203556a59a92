package reconciliation_test

import (
	"encoding/json"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/statements"
	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/internal/testkit/statementtest"
)

// The month has payonce's own payments, another program's, and those of an old system. Some of these are imported
// before their statement, and some after it.
func TestMixedMonthIsSignedOffAndItsLogAddsUp(t *testing.T) {
	t.Parallel()
	db, ctx := pgtest.New(t), t.Context()
	s := statementtest.NewShop(t, db)
	service, err := payments.New(db.Pool(t), s.Books.Providers, payments.DefaultConfig(), slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	days := int(november.Last.Sub(statements.DayOf(noon)) / (24 * time.Hour))
	at := noon.AddDate(0, 0, days)
	sell := func(provider, number string, at time.Time) payments.ImportRequest {
		paid := money.Money{Amount: 5000, Currency: currencies[provider]}
		tradeNo, err := s.Simulator.Pay(pspsim.Payment{
			Provider: provider, OutTradeNo: number, Amount: paid.Amount, Currency: paid.Currency, At: at,
		})
		require.NoError(t, err)
		refund := pspsim.Refund{Provider: provider, OutTradeNo: number, RefundNo: "R" + number, Amount: 700}
		require.NoError(t, s.Simulator.GiveBack(refund))
		request := payments.ImportRequest{
			Merchant: "shop", OrderID: provider + number, Provider: provider, Number: number, Money: paid,
			Refunds: []string{refund.RefundNo},
		}
		if provider == "stripe" {
			request.Number = tradeNo
		}
		return request
	}
	var late []payments.ImportRequest
	for provider := range currencies {
		s.Pay(provider, "teaown1", 900, at, true)
		require.NoError(t, service.ImportCharge(ctx, sell(provider, "oldearly", at)))
		late = append(late, sell(provider, "oldlate", at))
		sell(provider, "tilltoday", at)
		sell(provider, "tilltomorrow", at.AddDate(0, 0, 1))
	}
	s.Differ("stripe", "tilltoday", "disputed")
	s.Commit()
	s.ImportDays(days, 2)
	for _, request := range late {
		require.NoError(t, service.ImportCharge(ctx, request))
	}
	require.NoError(t, s.Books.Review(ctx))

	require.Empty(t, s.OpenCases())
	require.Empty(t, s.Query("SELECT trade_no FROM payments.unreviewed_imports"))
	_, err = s.Owner.SignOff(ctx, "", november, "ann", "")
	require.NoError(t, err)
	var log strings.Builder
	require.NoError(t, s.Owner.WriteLogJSON(ctx, &log, november))
	rows, nets := map[string]int{}, map[string]statements.Amount{}
	for text := range strings.Lines(log.String()) {
		var row struct {
			Row, Provider, Kind, Net string
			Booked                   bool
		}
		require.NoError(t, json.Unmarshal([]byte(text), &row))
		net, err := statements.ParseAmount(row.Net)
		require.NoError(t, err)
		nets[row.Provider+" "+map[bool]string{true: "totals", false: "lines"}[strings.HasSuffix(row.Row, "total")]] += net
		if row.Kind != "fee" && row.Kind != "payout" && !strings.HasSuffix(row.Row, "total") {
			require.True(t, row.Booked, text)
			rows[row.Row+" "+row.Kind]++
		}
	}
	require.Equal(t, map[string]int{
		"movement payment": 12, "movement refund": 8,
		"other_program payment": 4, "other_program refund": 4, "other_program dispute": 1,
	}, rows)
	for _, account := range reportOf(s, november).Accounts {
		require.Len(t, account.Totals, 1)
		total := account.Totals[0]
		require.Equal(t, total.Net, nets[account.Provider+" lines"], account.Provider)
		require.Equal(t, total.Net, nets[account.Provider+" totals"], account.Provider)
		require.Zero(t, total.Difference)
		require.EqualValues(t, 4300, total.Others.Amount)
		require.EqualValues(t, map[string]int64{"stripe": -5000}[account.Provider], total.Disputes.Amount)
	}
}
