package reconciliation

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/statements"
)

// totalKey says which log rows one total sums.
type totalKey struct{ account, provider, day, currency, kind string }

func (k totalKey) compare(other totalKey) int {
	return cmp.Or(cmp.Compare(k.account, other.account), cmp.Compare(k.provider, other.provider),
		cmp.Compare(k.day, other.day), cmp.Compare(k.currency, other.currency), cmp.Compare(k.kind, other.kind))
}

// logTotals sums log rows.
type logTotals map[totalKey]*logRow

// add adds the amounts of m to the totals of the given day. A zero day means the totals of the whole period. Any row
// that add creates gets rowType as its Type.
func (t logTotals) add(rowType string, day time.Time, m logRow) {
	find := func(currency string) *logRow {
		key := totalKey{m.Account, m.Provider, day.Format(time.DateOnly), currency, m.Kind}
		if t[key] == nil {
			t[key] = &logRow{Type: rowType, Day: day, Account: m.Account, Provider: m.Provider, Kind: m.Kind, Currency: currency, FeeIn: currency}
		}
		return t[key]
	}
	paid, settled := find(m.Currency), find(m.FeeIn)
	paid.Lines += m.Lines
	paid.Amount += m.Amount
	paid.Coupon += m.Coupon
	paid.Unconfirmed += m.Unconfirmed
	settled.Settled += m.Settled
	settled.Fee += m.Fee
	settled.Tax += m.Tax
	settled.Withheld += m.Withheld
}

func (t logTotals) list() (rows []logRow) {
	for _, key := range slices.SortedFunc(maps.Keys(t), totalKey.compare) {
		rows = append(rows, *t[key])
	}
	return rows
}

func (m logRow) negate() logRow {
	m.logAmounts = logAmounts{
		Lines: -m.Lines, Amount: -m.Amount, Coupon: -m.Coupon, Settled: -m.Settled, Unconfirmed: -m.Unconfirmed,
		Fee: -m.Fee, Tax: -m.Tax, Withheld: -m.Withheld,
	}
	return m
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

// listRows converts those of the month's sums that fall into the period.
func (l signedLog) listRows(sums []logSum, period statements.Period) (rows []logRow) {
	for _, s := range sums {
		if period.Contains(s.Day.Time) {
			rows = append(rows, logRow{
				Day: s.Day.Time, Provider: l.Provider, Account: l.Account, Kind: s.Kind, Currency: s.Currency,
				FeeIn: s.FeeIn, logAmounts: s.logAmounts,
			})
		}
	}
	return rows
}

// listLogAdjustments returns the log rows for changes that were made after a month was signed off (closed). The first
// rows give the period's totals as they were at sign-off. The remaining rows give the change on each day. Accounts
// without a change get no rows.
func (b *Books) listLogAdjustments(ctx context.Context, period statements.Period) ([]logRow, error) {
	signed, changes := logTotals{}, logTotals{}
	err := forEach(ctx, b, func(month signedLog) error {
		for _, row := range month.listRows(month.Signed, period) {
			signed.add(rowSigned, time.Time{}, row)
			changes.add(rowAdjustment, row.Day, row.negate())
		}
		for _, row := range month.listRows(month.Present, period) {
			changes.add(rowAdjustment, row.Day, row)
		}
		return nil
	}, `SELECT provider, account, signed, present
  FROM payments.statement_list_signed_logs(p_first => $1::date, p_last => $2::date, p_account => nullif($3::text, ''))`,
		period.First, period.Last, b.Account)
	adjustments := slices.DeleteFunc(changes.list(), func(m logRow) bool { return m.logAmounts == logAmounts{} })
	isUnchanged := func(total logRow) bool {
		return !slices.ContainsFunc(adjustments, func(m logRow) bool {
			return m.Account == total.Account && m.Provider == total.Provider
		})
	}
	return append(slices.DeleteFunc(signed.list(), isUnchanged), adjustments...), err
}
