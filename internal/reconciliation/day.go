package reconciliation

import (
	"context"
	"time"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/statements"
)

// Sum is a number of lines and their total, in minor units.
type Sum struct{ Count, Amount int64 }

// Day has the sums of one account in one currency, for a day or a whole period.
type Day struct {
	Day                         time.Time
	Provider, Account, Currency string
	// Disputes are chargebacks less their reversals. They count as ours even if the payment is another program's.
	Payments, Refunds, Disputes, Payout Sum
	// Other sums our lines of kind statements.Other, such as transfers.
	// Others sums the payments and refunds of other programs that use the same provider account.
	Other, Others Sum
	// Coupons is the part of our payments, net of refunds, that the merchant funded through coupons.
	Coupons int64
	// Converted is the amount that currency conversion moved into or out of this currency.
	Converted int64
	// Fees is the net amount that the provider kept: its fees + Tax - Withheld. Tax is the tax on those fees, and
	// Withheld is withholding tax. All three exclude the statement lines of other programs that use the same provider
	// account.
	Fees, Tax, Withheld statements.Amount
	// OthersNet is the net change of the balance from other programs' lines, and Net is the change from all lines.
	OthersNet, Net statements.Amount
	// Difference is the statement's total minus the total that payonce has recorded.
	Difference int64
}

// Zone names the time zone of the provider's days.
func (d Day) Zone() string { return providers.Describe(d.Provider).Zone.String() }

type sumRow struct {
	Day                                     time.Time
	Provider, Account, Currency             string
	Kind                                    statements.Kind
	Ours                                    bool
	Entries, Amount, Known, Coupon, Settled int64
	Fee, Tax, Withheld                      statements.Amount
}

func (b *Books) forEachSum(ctx context.Context, first, last time.Time, each func(sumRow) error) error {
	return forEach(ctx, b, each, `
SELECT day, provider, account, currency, kind, ours, entries, amount, known, coupon, coalesce(settled, amount) AS settled, fee, tax, withheld
  FROM payments.statement_day(p_first => $1::date, p_last => $2::date) WHERE $3::text IN ('', account)`, first, last, b.Account)
}

// Days sums the statements of a period by day, account and currency.
func (b *Books) Days(ctx context.Context, first, last time.Time) ([]Day, error) {
	var days []Day
	err := b.forEachSum(ctx, first, last, func(row sumRow) error { return addToDays(&days, row) })
	return days, err
}

// addToDays adds a row to the last Day in days if it has the same date, account and currency. Otherwise it appends
// a new Day.
func addToDays(days *[]Day, row sumRow) error {
	if n := len(*days); n > 0 {
		if d := &(*days)[n-1]; d.Day.Equal(row.Day) && d.Provider == row.Provider && d.Account == row.Account && d.Currency == row.Currency {
			return d.add(row)
		}
	}
	*days = append(*days, Day{Day: row.Day, Provider: row.Provider, Account: row.Account, Currency: row.Currency})
	return (*days)[len(*days)-1].add(row)
}

func (s *Sum) add(row sumRow) {
	s.Count += row.Entries
	s.Amount += row.Amount
}

func (d *Day) add(row sumRow) error {
	settled, err := statements.FromMinor(money.Money{Amount: row.Settled, Currency: row.Currency})
	if err != nil {
		return err
	}
	d.Net += settled - row.Fee
	if !row.Ours && row.Kind != statements.Dispute && row.Kind != statements.DisputeWon {
		d.Others.add(row)
		d.OthersNet += settled - row.Fee
		return nil
	}
	d.Fees += row.Fee
	d.Tax += row.Tax
	d.Withheld += row.Withheld
	d.Coupons += row.Coupon
	switch row.Kind {
	case statements.Fee:
		d.Fees -= settled
		return nil
	case statements.Payment:
		d.Payments.add(row)
	case statements.Refund:
		d.Refunds.add(row)
	case statements.Dispute, statements.DisputeWon:
		d.Disputes.add(row)
	case statements.Payout:
		d.Payout.add(row)
	case statements.Other:
		d.Other.add(row)
	}
	d.Converted += row.Settled + row.Coupon - row.Amount
	if row.Ours && row.Kind != statements.Payout && row.Kind != statements.Other {
		d.Difference += row.Amount - row.Known
	}
	return nil
}

// Difference is a line on which the statement and payonce disagree.
type Difference struct {
	Day                                        time.Time
	Provider, Account, Kind, Merchant, OrderID string
	Number, TradeNo, RefundNo, Currency        string
	// Amount is the amount in the statement, and Known is the amount that payonce has recorded.
	Amount, Known int64
	// Fee and AgreedFee are nil unless the fee is what differs. AgreedFee is also nil for a line that was imported
	// by a release that did not store it.
	Fee, AgreedFee *statements.Amount
	// ResolvedBy and Reason are empty unless a person resolved the case about this difference.
	ResolvedBy, Reason string
}

// Differences lists all differences of a period, the oldest first.
func (b *Books) Differences(ctx context.Context, first, last time.Time) ([]Difference, error) {
	var list []Difference
	err := b.forEachDifference(ctx, first, last, appendTo(&list))
	return list, err
}

func (b *Books) forEachDifference(ctx context.Context, first, last time.Time, each func(Difference) error) error {
	return forEach(ctx, b, each, `
SELECT l.day, l.provider, l.account, l.difference AS kind, coalesce(l.merchant, '') AS merchant, l.number, l.trade_no,
       CASE WHEN l.mirrored THEN '' ELSE l.order_id END AS order_id,
       l.refund_no, l.currency, l.amount, coalesce(l.known, 0) AS known, l.agreed_fee, CASE l.difference WHEN 'unexpected_fee' THEN l.fee END AS fee,
       coalesce(d.resolved_by, '') AS resolved_by, coalesce(d.reason, '') AS reason
  FROM payments.statement_list_differences(p_first => $1::date, p_last => $2::date, p_account => nullif($3::text, '')) AS d,
       LATERAL (SELECT (d.line).*) AS l`, first, last, b.Account)
}

// Compared returns the statement's value and the expected value, as decimal numbers. They are fees if the fee is
// what differs, and amounts otherwise. expected is empty if it is not known.
func (d Difference) Compared() (statement, expected string) {
	if d.Fee != nil {
		return d.formatFee(d.Fee), d.formatFee(d.AgreedFee)
	}
	return money.Format(d.Amount, d.Currency), money.Format(d.Known, d.Currency)
}

func (d Difference) formatFee(fee *statements.Amount) string {
	if fee == nil {
		return ""
	}
	return fee.Text(d.Currency)
}

// ToDo says what to do about the difference, or how it was resolved.
func (d Difference) ToDo(locale i18n.Locale) string {
	if d.ResolvedBy != "" {
		return locale.Language.Sprintf(i18n.Text{"Resolved by %s: %s", "已由%s处理：%s"}, d.ResolvedBy, d.Reason)
	}
	return d.describe(locale).ToDo
}

// Title returns the title of the case that this kind of difference opens.
func (d Difference) Title(language i18n.Language) string {
	return d.describe(i18n.Locale{Language: language}).Title
}

func (d Difference) describe(locale i18n.Locale) casetext.Advice {
	return casetext.Describe(locale, casetext.Case{
		Kind: d.Kind, OrderID: d.OrderID, Detail: map[string]any{"provider": d.Provider, "trade_no": d.TradeNo, "amount": d.Amount},
	})
}
