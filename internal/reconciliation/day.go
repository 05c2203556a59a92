package reconciliation

import (
	"context"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/statements"
)

// Sum is a number of lines and what they add up to, in minor units.
type Sum struct {
	Count, Amount int64
}

// Day is what a provider's statement of a day says in one currency.
type Day struct {
	Day time.Time
	// Zone is where the provider counts days.
	Provider, Zone, Currency string
	Payments, Refunds        Sum
	// Disputes are what buyers' banks took back, less what came back of it.
	Disputes Sum
	// Fees are what the provider kept.
	Fees   statements.Amount
	Payout Sum
	// Other are changes of the balance that are none of these, Others payments and
	// refunds of other programs at the same merchant account.
	Other, Others Sum
	// Difference is how much more the statement has than payonce.
	Difference int64
}

// Days sums the statements of some days, one for each day, provider and currency.
func (b *Books) Days(ctx context.Context, first, last time.Time) ([]Day, error) {
	rows, err := b.DB.Query(ctx, `
SELECT s.day, s.provider, s.currency, s.kind, s.ours, s.entries, s.amount, s.fee, s.known
  FROM payments.statement_day(p_first => $1::date, p_last => $2::date) AS s`, first, last)
	if err != nil {
		return nil, fmt.Errorf("read the sums of the statements: %w", err)
	}
	var days []Day
	var row struct {
		day                         time.Time
		provider, currency, kind    string
		ours                        bool
		entries, amount, fee, known int64
	}
	_, err = pgx.ForEachRow(rows, []any{
		&row.day, &row.provider, &row.currency, &row.kind, &row.ours, &row.entries, &row.amount, &row.fee, &row.known,
	}, func() error {
		if n := len(days); n == 0 || !days[n-1].Day.Equal(row.day) || days[n-1].Provider != row.provider || days[n-1].Currency != row.currency {
			days = append(days, Day{
				Day: row.day, Provider: row.provider, Zone: providers.Describe(row.provider).Zone.String(), Currency: row.currency,
			})
		}
		return days[len(days)-1].add(statements.Kind(row.kind), row.ours, Sum{row.entries, row.amount}, statements.Amount(row.fee), row.known)
	})
	if err != nil {
		return nil, fmt.Errorf("read the sums of the statements: %w", err)
	}
	return days, nil
}

func (d *Day) add(kind statements.Kind, ours bool, sum Sum, fee statements.Amount, known int64) error {
	into := &d.Other
	switch kind {
	case statements.Payment:
		into = &d.Payments
	case statements.Refund:
		into = &d.Refunds
	case statements.Dispute, statements.DisputeWon:
		into = &d.Disputes
	case statements.Payout:
		into = &d.Payout
	case statements.Fee:
		cost, err := statements.FromMinor(money.Money{Amount: sum.Amount, Currency: d.Currency})
		d.Fees += fee - cost
		return err
	case statements.Other:
	}
	if !ours {
		into = &d.Others
	} else {
		d.Fees += fee
	}
	into.Count += sum.Count
	into.Amount += sum.Amount
	if ours && kind != statements.Payout && kind != statements.Other {
		d.Difference += sum.Amount - known
	}
	return nil
}

// Difference is a line that is not as payonce has it.
type Difference struct {
	Day                                                time.Time
	Provider, Kind, OrderID, Number, TradeNo, RefundNo string
	Currency                                           string
	// Amount is the statement's, Known payonce's.
	Amount, Known int64
	At            time.Time
}

// maxDifferences bounds how many are listed.
const maxDifferences = 1000

// Differences lists what differs on some days, the oldest first, at most a thousand.
func (b *Books) Differences(ctx context.Context, first, last time.Time) ([]Difference, error) {
	rows, err := b.DB.Query(ctx, `
SELECT l.day, l.provider, l.difference, l.order_id, l.number, l.trade_no, l.refund_no, l.currency, l.amount, coalesce(l.known, 0), l.at
  FROM payments.statement_open(p_first => $1::date, p_last => $2::date, p_limit => $3::int) AS l`, first, last, maxDifferences)
	if err != nil {
		return nil, fmt.Errorf("read what differs from the statements: %w", err)
	}
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[Difference])
	if err != nil {
		return nil, fmt.Errorf("read what differs from the statements: %w", err)
	}
	return found, nil
}

// ToDo says what to do about it.
func (d Difference) ToDo(locale i18n.Locale) string {
	return casetext.Describe(locale, casetext.Case{
		Kind: d.Kind, OrderID: d.OrderID, Detail: map[string]any{"provider": d.Provider, "trade_no": d.TradeNo},
	}).ToDo
}
