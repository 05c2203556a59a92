package main

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/csvexport"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

func newStatementLog() *cobra.Command {
	var s settings
	var from, to, format string
	cmd := &cobra.Command{
		Use:   "log",
		Short: "Export all money that moved in a period, with totals",
		Long: `Exports each payment, refund, dispute, fee and payout of a period once, with the
numbers that payonce and the provider know it by, for auditors, tax offices and
invoices. The last rows are the totals of each provider and currency. Money that
went out is negative.

Works as the owner of the schemas.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			first, err := parseDay(from)
			if err != nil {
				return fmt.Errorf("--from: %w", err)
			}
			last, err := parseDay(to)
			if err != nil {
				return fmt.Errorf("--to: %w", err)
			}
			if last.Before(first) {
				return fmt.Errorf("--to: %s is before %s", to, from)
			}
			open, known := map[string]func(io.Writer) (logWriter, error){"csv": newLogSheet, "json": newLogLines}[format]
			if !known {
				return fmt.Errorf("--format is %q; it may be csv or json", format)
			}
			return s.withBooks(cmd.Context(), func(b *reconciliation.Books) error {
				out, err := open(cmd.OutOrStdout())
				if err != nil {
					return err
				}
				totals := logTotals{}
				err = b.Log(cmd.Context(), first, last, func(m reconciliation.Movement) error {
					if err := totals.add(m); err != nil {
						return err
					}
					return out.movement(m)
				})
				if err != nil {
					return err
				}
				return out.end(totals)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&from, "from", "", "the first day, such as 2026-12-01")
	cmd.Flags().StringVar(&to, "to", "", "the last day")
	cmd.Flags().StringVar(&format, "format", "csv", "csv (for spreadsheets) or json (one object a line)")
	return cmd
}

// logWriter writes the log in one format.
type logWriter interface {
	movement(m reconciliation.Movement) error
	end(totals logTotals) error
}

// logTotals are by provider, currency and kind.
type logTotals map[[3]string]*logTotal

type logTotal struct {
	Lines  int64
	Amount int64
	Fees   statements.Amount
}

func (t logTotals) of(provider, currency, kind string) *logTotal {
	key := [3]string{provider, currency, kind}
	if t[key] == nil {
		t[key] = &logTotal{}
	}
	return t[key]
}

func (t logTotals) add(m reconciliation.Movement) error {
	total := t.of(m.Provider, m.Currency, m.Kind)
	total.Lines++
	total.Amount += m.Amount
	t.of(m.Provider, m.FeeIn, m.Kind).Fees += m.Fee
	_, err := money.Exponent(m.Currency)
	return err
}

func (t logTotals) sorted() [][3]string {
	return slices.SortedFunc(maps.Keys(t), func(a, b [3]string) int { return slices.Compare(a[:], b[:]) })
}

type logSheet struct{ csvexport.Sheet }

func newLogSheet(out io.Writer) (logWriter, error) {
	s, err := csvexport.New(out, "row", "day", "time", "provider", "kind", "order", "payonce number", "number at the provider", "provider's number",
		"refund number", "in a statement", "difference", "currency", "fee currency", "lines", "amount", "fee")
	return logSheet{s}, err
}

func (l logSheet) movement(m reconciliation.Movement) error {
	booked := map[bool]string{true: "yes", false: "no"}[m.Booked]
	return l.Row([]string{
		"movement", m.Day.Format(time.DateOnly), m.At.In(providers.Describe(m.Provider).Zone).Format(time.DateTime), m.Provider, m.Kind, m.OrderID,
		text(m.MovementID), m.Number, m.TradeNo, m.RefundNo, booked, text(m.Difference), m.Currency, m.FeeIn,
	}, "1", decimal(m.Amount, m.Currency), m.Fee.Text(m.FeeIn))
}

func (l logSheet) end(totals logTotals) error {
	for _, key := range totals.sorted() {
		total := totals[key]
		err := l.Row([]string{"total", "", "", key[0], key[2], "", "", "", "", "", "", "", key[1], key[1]},
			strconv.FormatInt(total.Lines, 10), decimal(total.Amount, key[1]), total.Fees.Text(key[1]))
		if err != nil {
			return err
		}
	}
	return l.End()
}

type logLines struct{ *json.Encoder }

func newLogLines(out io.Writer) (logWriter, error) { //nolint:unparam // It stands beside newLogSheet.
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	return logLines{encoder}, nil
}

type logLine struct {
	Row         string `json:"row"`
	Day         string `json:"day,omitempty"`
	At          string `json:"at,omitempty"`
	Provider    string `json:"provider"`
	Kind        string `json:"kind"`
	OrderID     string `json:"order_id,omitempty"`
	MovementID  string `json:"movement_id,omitempty"`
	Number      string `json:"number,omitempty"`
	TradeNo     string `json:"trade_no,omitempty"`
	RefundNo    string `json:"refund_no,omitempty"`
	Booked      *bool  `json:"booked,omitempty"`
	Difference  string `json:"difference,omitempty"`
	Lines       int64  `json:"lines"`
	Currency    string `json:"currency"`
	Amount      string `json:"amount"`
	FeeCurrency string `json:"fee_currency"`
	Fee         string `json:"fee"`
}

func (l logLines) movement(m reconciliation.Movement) error {
	return l.Encode(logLine{
		Row: "movement", Day: m.Day.Format(time.DateOnly), At: at(m.At), Provider: m.Provider, Kind: m.Kind, OrderID: m.OrderID,
		MovementID: text(m.MovementID), Number: m.Number, TradeNo: m.TradeNo, RefundNo: m.RefundNo, Booked: &m.Booked,
		Difference: text(m.Difference), Lines: 1, Currency: m.Currency, Amount: decimal(m.Amount, m.Currency),
		FeeCurrency: m.FeeIn, Fee: m.Fee.Text(m.FeeIn),
	})
}

func (l logLines) end(totals logTotals) error {
	for _, key := range totals.sorted() {
		total := totals[key]
		err := l.Encode(logLine{
			Row: "total", Provider: key[0], Kind: key[2], Lines: total.Lines, Currency: key[1], Amount: decimal(total.Amount, key[1]),
			FeeCurrency: key[1], Fee: total.Fees.Text(key[1]),
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func text(pointer *string) string {
	if pointer == nil {
		return ""
	}
	return *pointer
}

// decimal writes an amount of minor units without its currency.
func decimal(minor int64, currency string) string {
	written, err := money.Money{Amount: minor, Currency: currency}.Decimal()
	if err != nil {
		return strconv.FormatInt(minor, 10)
	}
	return written
}
