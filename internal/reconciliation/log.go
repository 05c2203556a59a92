package reconciliation

import (
	"cmp"
	"context"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/payonce/payonce/internal/csvexport"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/statements"
)

// logAmounts are the amounts of a logRow. Amount, Coupon and Unconfirmed are in the currency that the buyer paid in.
// Settled, Fee, Tax and Withheld are in the currency of the merchant's balance.
type logAmounts struct {
	Lines, Amount, Coupon, Settled int64
	// Unconfirmed is the part of Amount that no statement has confirmed.
	Unconfirmed        int64
	Fee, Tax, Withheld statements.Amount
}

// The types of a log's rows, in their order.
const (
	rowMovement = "movement"
	rowTotal    = "total"
	// Another program's lines have totals of their own. With them, the log adds up to the change of the balance.
	rowForeign      = "other_program"
	rowForeignTotal = "other_program_total"
	rowSigned       = "signed"
	rowAdjustment   = "adjustment"
	// A repayment is a refund that an operator made outside the provider. It did not pass through the provider's
	// account, so the rows and totals above leave it out.
	rowRepayment      = "repayment"
	rowRepaymentTotal = "repayment_total"
)

// The log is the export that lists each movement of a period. A logRow is one of its rows, and holds one of these:
//   - A single movement.
//   - A total for the whole period. It has no Day.
//   - An adjustment, which shows how the sums of one Day have changed since its month was signed off (locked).
type logRow struct {
	Type                                                   string
	Day, At                                                time.Time
	Provider, Account, Merchant, Kind, OrderID, MovementID string
	Number, TradeNo, RefundNo, Currency, FeeIn, Difference string
	Booked                                                 bool
	logAmounts
}

func (m logRow) isSingle() bool {
	return m.Type == rowMovement || m.Type == rowForeign || m.Type == rowRepayment
}

var readLog = postgres.Named[scope](`
SELECT CASE WHEN known IS NULL AND kind IN ('payment', 'refund', 'dispute', 'dispute_won') THEN 'other_program'
            ELSE 'movement' END AS type,
       day, at, provider, account, coalesce(merchant, '') AS merchant, kind, order_id,
       coalesce(movement_id, '') AS movement_id,
       number, trade_no, refund_no, currency, fee_in, coalesce(difference, '') AS difference, booked, 1 AS lines,
       CASE WHEN booked THEN amount ELSE known END AS amount, CASE WHEN booked THEN 0 ELSE known END AS unconfirmed,
       coupon, settled, fee, tax, withheld
  FROM payments.statement_log(...)`)

var readRepayments = postgres.Named[scope](`
SELECT 'repayment' AS type, day, at, provider, account, merchant, kind, order_id, movement_id, '' AS number, reference AS trade_no, '' AS refund_no,
       currency, currency AS fee_in, '' AS difference, false AS booked, 1 AS lines, amount, 0 AS unconfirmed, 0 AS coupon, 0 AS settled,
       0::bigint AS fee, 0::bigint AS tax, 0::bigint AS withheld
  FROM payments.statement_list_repayments(...)`)

// forEachLogRow yields the rows of a period's log in this order: the movements, their totals, the changes to
// signed-off months (see listLogAdjustments), the repayments, and their totals.
func (b *Books) forEachLogRow(ctx context.Context, period statements.Period, each func(logRow) error) error {
	totals, foreign, repaid := logTotals{}, logTotals{}, logTotals{}
	var adjustments, repayments []logRow
	err := b.readSnapshot(ctx, func(b *Books) (err error) {
		if adjustments, err = b.listLogAdjustments(ctx, period); err != nil {
			return err
		}
		err = forEach(ctx, b, func(m logRow) error {
			repaid.add(rowRepaymentTotal, time.Time{}, m)
			repayments = append(repayments, m)
			return nil
		}, readRepayments.SQL, readRepayments.Args(b.scope(period))...)
		if err != nil {
			return err
		}
		return forEachHeld(ctx, b, func(m logRow) error {
			if m.Type == rowForeign {
				foreign.add(rowForeignTotal, time.Time{}, m)
			} else {
				totals.add(rowTotal, time.Time{}, m)
			}
			return each(m)
		}, readLog.SQL, readLog.Args(b.scope(period))...)
	})
	for _, sum := range slices.Concat(totals.list(), foreign.list(), adjustments, repayments, repaid.list()) {
		if err == nil {
			err = each(sum)
		}
	}
	return err
}

var logAmountNames = []string{"amount", "fee", "coupon", "settled", "tax", "withheld", "net", "unconfirmed"}

// amounts returns the row's amounts as decimal numbers, in the order of logAmountNames.
func (m logRow) amounts() ([]string, error) {
	settled, err := statements.FromMinor(money.Money{Amount: m.Settled, Currency: m.FeeIn})
	return []string{
		money.Format(m.Amount, m.Currency), m.Fee.Text(m.FeeIn), money.Format(m.Coupon, m.Currency), settled.Text(m.FeeIn),
		m.Tax.Text(m.FeeIn), m.Withheld.Text(m.FeeIn), (settled - m.Fee).Text(m.FeeIn), money.Format(m.Unconfirmed, m.Currency),
	}, err
}

// formatAllFees returns the row's share of the report's fees. A fee that has a line of its own is in that line's
// amount, and not in its Fee.
func (m logRow) formatAllFees() string {
	fees := m.Fee
	if m.Kind == string(statements.Fee) {
		settled, _ := statements.FromMinor(money.Money{Amount: m.Settled, Currency: m.FeeIn}) // amounts reports the error
		fees -= settled
	}
	return fees.Text(m.FeeIn)
}

// WriteLogCSV exports a period as CSV, with one row for each movement, followed by totals and adjustments.
func (b *Books) WriteLogCSV(ctx context.Context, out io.Writer, period statements.Period) error {
	sheet, err := csvexport.New(out, slices.Concat([]string{
		"row", "day", "time", "provider", "kind", "order", "payonce number", "number at the provider", "provider's number",
		"refund number", "in a statement", "difference", "currency", "fee currency", "lines",
	}, logAmountNames, []string{"merchant", "account", "all fees"})...)
	if err != nil {
		return err
	}
	err = b.forEachLogRow(ctx, period, func(m logRow) error {
		amounts, err := m.amounts()
		if err != nil {
			return err
		}
		day, at, booked := "", "", ""
		if !m.Day.IsZero() {
			day = m.Day.Format(time.DateOnly)
		}
		if m.isSingle() {
			at = m.At.In(providers.Describe(m.Provider).Zone).Format(time.DateTime)
			booked = map[bool]string{true: "yes", false: "no"}[m.Booked]
		}
		return sheet.Row(
			[]string{m.Type, day, at, m.Provider, m.Kind, m.OrderID, m.MovementID, m.Number, m.TradeNo, m.RefundNo, booked, m.Difference, m.Currency, m.FeeIn},
			slices.Concat([]string{strconv.FormatInt(m.Lines, 10)}, amounts,
				[]string{csvexport.Text(m.Merchant), csvexport.Text(m.Account), m.formatAllFees()})...)
	})
	return cmp.Or(err, sheet.End())
}

// WriteLogJSON is like WriteLogCSV, but writes one JSON object per line. Empty members are omitted.
func (b *Books) WriteLogJSON(ctx context.Context, out io.Writer, period statements.Period) error {
	encoder := newEncoder(out)
	return b.forEachLogRow(ctx, period, func(m logRow) error {
		amounts, err := m.amounts()
		if err != nil {
			return err
		}
		o := object{
			"row": m.Type, "provider": m.Provider, "account": m.Account, "merchant": m.Merchant, "kind": m.Kind, "order_id": m.OrderID,
			"movement_id": m.MovementID, "number": m.Number, "trade_no": m.TradeNo, "refund_no": m.RefundNo, "difference": m.Difference,
			"lines": m.Lines, "currency": m.Currency, "fee_currency": m.FeeIn, "all_fees": m.formatAllFees(),
		}
		if !m.Day.IsZero() {
			o["day"] = m.Day.Format(time.DateOnly)
		}
		if m.isSingle() {
			o["at"], o["booked"] = m.At.UTC().Format(time.RFC3339), m.Booked
		}
		for i, name := range logAmountNames {
			o[name] = amounts[i]
		}
		maps.DeleteFunc(o, func(_ string, value any) bool { return value == "" })
		return encoder.Encode(o)
	})
}
