package reconciliation

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/statements"
)

// logTotals sums log rows by account, provider, day, currency and kind.
type logTotals map[[5]string]*logRow

// add adds the amounts of m, multiplied by sign, to the totals of the given day. A zero day means the totals of the
// whole period. Any row that add creates gets rowType as its Type.
func (t logTotals) add(rowType string, day time.Time, m logRow, sign int64) {
	find := func(currency string) *logRow {
		key := [5]string{m.Account, m.Provider, day.Format(time.DateOnly), currency, m.Kind}
		if t[key] == nil {
			t[key] = &logRow{Type: rowType, Day: day, Account: m.Account, Provider: m.Provider, Kind: m.Kind, Currency: currency, FeeIn: currency}
		}
		return t[key]
	}
	paid, settled := find(m.Currency), find(m.FeeIn)
	paid.Lines += sign * m.Lines
	paid.Amount += sign * m.Amount
	paid.Coupon += sign * m.Coupon
	paid.Unconfirmed += sign * m.Unconfirmed
	settled.Settled += sign * m.Settled
	settled.Fee += statements.Amount(sign) * m.Fee
	settled.Tax += statements.Amount(sign) * m.Tax
	settled.Withheld += statements.Amount(sign) * m.Withheld
}

func (t logTotals) list() (rows []logRow) {
	for _, key := range slices.SortedFunc(maps.Keys(t), func(a, b [5]string) int { return slices.Compare(a[:], b[:]) }) {
		rows = append(rows, *t[key])
	}
	return rows
}

// logSum is one of the sums that payments.statement_sum_log returns.
type logSum struct {
	logAmounts
	Day            storedDay
	Kind, Currency string
	FeeIn          string `json:"fee_in"`
}

// signedLog holds one account's sums for a month: as they were at the sign-off (Signed), and as they are now
// (Present).
type signedLog struct {
	Provider, Account string
	Signed, Present   []logSum
}

// listLogAdjustments returns the log rows for changes that were made after a month was signed off (closed). The first
// rows give the period's totals as they were at sign-off. The remaining rows give the change on each day. Accounts
// without a change get no rows.
func (b *Books) listLogAdjustments(ctx context.Context, period statements.Period) ([]logRow, error) {
	signed, changes := logTotals{}, logTotals{}
	err := forEach(ctx, b, func(month signedLog) error {
		for sign, sums := range map[int64][]logSum{-1: month.Signed, 1: month.Present} {
			for _, s := range sums {
				if !period.Contains(s.Day.Time) {
					continue
				}
				row := logRow{Provider: month.Provider, Account: month.Account, Kind: s.Kind, Currency: s.Currency, FeeIn: s.FeeIn, logAmounts: s.logAmounts}
				changes.add(rowAdjustment, s.Day.Time, row, sign)
				if sign < 0 {
					signed.add(rowSigned, time.Time{}, row, 1)
				}
			}
		}
		return nil
	}, `SELECT provider, account, signed, present
  FROM payments.statement_list_signed_logs(p_first => $1::date, p_last => $2::date, p_account => nullif($3::text, ''))`,
		period.First, period.Last, b.Account)
	adjustments := slices.DeleteFunc(changes.list(), func(m logRow) bool { return m.logAmounts == logAmounts{} })
	adjusted := map[[2]string]bool{}
	for _, m := range adjustments {
		adjusted[[2]string{m.Account, m.Provider}] = true
	}
	return append(slices.DeleteFunc(signed.list(), func(m logRow) bool { return !adjusted[[2]string{m.Account, m.Provider}] }), adjustments...), err
}
