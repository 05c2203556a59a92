package reconciliation

import (
	"context"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/statements"
)

// Balance is the balance check of one account in one currency. The provider's opening balance, plus Movements,
// InTransit and Differences, should equal its closing balance.
type Balance struct {
	Currency                    string
	Opening, Movements, Closing statements.Amount
	// InTransit corrects Movements for transactions whose money the provider booked in another period. An example is a
	// refund that is accepted on 31 October and debited on 1 November.
	InTransit statements.Amount
	// Differences is the part of the balance's change that the listed discrepancies explain.
	Differences statements.Amount
	// Previous is the last closing balance before the period, and PreviousDay is its date. PreviousDay
	// is zero if there is no such balance.
	Previous    statements.Amount
	PreviousDay time.Time

	firstDay time.Time
	// openingGap means that Opening differs from Previous, and that the report already lists this as a discrepancy.
	openingGap bool
}

// Unexplained is the part of the closing balance that nothing accounts for.
func (b Balance) Unexplained() statements.Amount {
	return b.Closing - b.Opening - b.Movements - b.InTransit - b.Differences
}

// Transit is a payment or refund whose money the provider booked in a different period, or has not booked yet. An
// example is a refund that is accepted just before midnight on the month's last day and debited just after.
type Transit struct {
	Day                                       time.Time
	Kind, Number, TradeNo, RefundNo, Currency string
	// Arrived is true if the provider booked the money in the report's period, for a payment or refund of another
	// period. It is false if the payment or refund is in this period, but its money was booked in another, or not yet.
	Arrived bool
	// Amount is the change in the balance when the money is booked, in minor units.
	Amount int64
}

// transitSum sums the Transits of one kind, currency and direction.
type transitSum struct {
	kind, currency string
	arrived        bool
	Sum
}

type fundsRow struct {
	Fact, Provider, Account, Currency, Kind, Number, TradeNo, RefundNo string
	Day                                                                time.Time
	Amount                                                             int64
}

// readFunds reads the remaining terms of each account's balance check: the amounts in transit, the discrepancies and
// the previous closing balance. The limit caps the number of Transits that it lists for each account.
func (r *Report) readFunds(ctx context.Context, b *Books, limit int) error {
	return forEach(ctx, b, func(row fundsRow) error { return r.account(row.Provider, row.Account).addFundsFact(row, limit) }, `
SELECT fact, provider, account, currency, kind, number, trade_no, refund_no, day, amount
  FROM payments.statement_funds_status(p_first => $1::date, p_last => $2::date, p_account => nullif($3::text, ''))`,
		r.Period.First, r.Period.Last, b.Account)
}

func (a *AccountReport) addFundsFact(row fundsRow, limit int) error {
	if row.Fact == "matched" {
		if a.matched = append(a.matched, row.Day); len(a.Balances) > 0 {
			a.Balances[0].Movements += statements.Amount(row.Amount)
		}
		return nil
	}
	amount, err := statements.FromMinor(money.Money{Amount: row.Amount, Currency: row.Currency})
	balance := &Balance{} // a period without funds lines has no balance
	if at := slices.IndexFunc(a.Balances, func(b Balance) bool { return b.Currency == row.Currency }); at >= 0 {
		balance = &a.Balances[at]
	}
	switch {
	case row.Fact == "previous":
		balance.Previous, balance.PreviousDay = amount, row.Day
	case row.Fact == "opening_gap" && row.Day.Equal(balance.firstDay):
		balance.openingGap = true
	case row.Fact == "opening_gap", row.Fact == "differs":
		balance.Differences += amount
	default:
		balance.InTransit += amount
		a.addTransit(row, limit)
	}
	return err
}

func (a *AccountReport) addTransit(row fundsRow, limit int) {
	t := Transit{
		Day: row.Day, Kind: row.Kind, Number: row.Number, TradeNo: row.TradeNo, RefundNo: row.RefundNo, Currency: row.Currency,
		Arrived: row.Fact == "arrived", Amount: row.Amount,
	}
	if !t.Arrived {
		t.Amount = -t.Amount
	}
	if len(a.Transit) < limit {
		a.Transit = append(a.Transit, t)
	}
	at := slices.IndexFunc(a.transitSums, func(s transitSum) bool { return s.kind == t.Kind && s.currency == t.Currency && s.arrived == t.Arrived })
	if at < 0 {
		at, a.transitSums = len(a.transitSums), append(a.transitSums, transitSum{kind: t.Kind, currency: t.Currency, arrived: t.Arrived})
	}
	a.transitSums[at].Count++
	a.transitSums[at].Amount += t.Amount
}

// addBalance adds a balance row. The rows must come in order of their day, with a day's opening before
// its closing.
func (a *AccountReport) addBalance(row statusRow) error {
	amount, err := statements.FromMinor(money.Money{Amount: row.Amount, Currency: row.Currency})
	a.balanceDays = append(a.balanceDays, row.Day)
	if at := slices.IndexFunc(a.Balances, func(b Balance) bool { return b.Currency == row.Currency }); at >= 0 {
		a.Balances[at].Closing = amount
	} else {
		a.Balances = append(a.Balances, Balance{Currency: row.Currency, Opening: amount, firstDay: row.Day})
	}
	return err
}

func (a *AccountReport) addMovements(day Day) {
	for i, balance := range a.Balances {
		if balance.Currency == day.Currency && (span(a.balanceDays).Contains(day.Day) || slices.ContainsFunc(a.matched, day.Day.Equal)) {
			a.Balances[i].Movements += day.Net
		}
	}
}
