package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/csvexport"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/reconciliation"
)

func newStatementShow() *cobra.Command {
	var s settings
	var format string
	cmd := &cobra.Command{
		Use:   "show DAY",
		Short: "Show what the providers moved on a day, and what differs from payonce",
		Long: `Shows what each provider's statement of a day, such as 2026-12-19, adds up to in
each currency, and each line that is not as payonce has it, with what to do. A day
is the provider's own. Money that went out is negative.

Works as the owner of the schemas.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			day, err := parseDay(args[0])
			if err != nil {
				return err
			}
			print, known := map[string]func(io.Writer, []reconciliation.Day, []reconciliation.Difference) error{
				"text": printDays, "json": printDaysJSON, "csv": printDaysCSV,
			}[format]
			if !known {
				return fmt.Errorf("--format is %q; it may be text, json or csv", format)
			}
			return s.withBooks(cmd.Context(), func(b *reconciliation.Books) error {
				days, err := b.Days(cmd.Context(), day, day)
				if err != nil {
					return err
				}
				differences, err := b.Differences(cmd.Context(), day, day)
				if err != nil {
					return err
				}
				if len(days) == 0 && format == "text" {
					_, err := fmt.Fprintf(cmd.OutOrStdout(), "No statement of %s was read. `payonce statement --day %[1]s` fetches it.\n", args[0])
					return err
				}
				return print(cmd.OutOrStdout(), days, differences)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&format, "format", "text", "text, json (one object a line) or csv (for spreadsheets)")
	return cmd
}

func parseDay(text string) (time.Time, error) {
	day, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return day, fmt.Errorf("%s is not a date: write it as 2026-12-19", shown(text))
	}
	return day, nil
}

// summed is a sum with its number of lines.
func summed(sum reconciliation.Sum, currency string) string {
	if sum.Count == 0 && sum.Amount == 0 {
		return "0"
	}
	return fmt.Sprintf("%d: %s", sum.Count, decimal(sum.Amount, currency))
}

func printDays(out io.Writer, days []reconciliation.Day, differences []reconciliation.Difference) error {
	rows := make([][]string, 0, len(days))
	for _, d := range days {
		rows = append(rows, []string{
			d.Provider, d.Zone, d.Currency, summed(d.Payments, d.Currency), summed(d.Refunds, d.Currency), summed(d.Disputes, d.Currency),
			d.Fees.Text(d.Currency), summed(d.Payout, d.Currency), summed(d.Others, d.Currency), decimal(d.Difference, d.Currency),
		})
	}
	p := painterFor(out)
	err := table(out, p, "PROVIDER\tDAY OF\tCURRENCY\tPAYMENTS\tREFUNDS\tDISPUTES\tFEES\tPAYOUT\tOTHER PROGRAMS\tDIFFERENCE", rows)
	if err != nil {
		return err
	}
	if len(differences) == 0 {
		_, err := fmt.Fprintln(out, "\nThe statements agree with payonce to the last unit.")
		return err
	}
	_, _ = fmt.Fprintf(out, "\nLines that differ: %d\n\n", len(differences))
	rows = rows[:0]
	for _, d := range differences {
		rows = append(rows, []string{
			d.Kind, d.Provider, d.OrderID, d.TradeNo, decimal(d.Amount, d.Currency) + " " + d.Currency, decimal(d.Known, d.Currency), d.ToDo(i18n.Locale{}),
		})
	}
	return table(out, p, "DIFFERENCE\tPROVIDER\tORDER\tTRADE\tSTATEMENT\tPAYONCE\tWHAT TO DO", rows)
}

// dayLine and differenceLine are the two kinds of JSON objects.
type dayLine struct {
	Row        string  `json:"row"`
	Day        string  `json:"day"`
	Provider   string  `json:"provider"`
	Zone       string  `json:"time_zone"`
	Currency   string  `json:"currency"`
	Payments   sumLine `json:"payments"`
	Refunds    sumLine `json:"refunds"`
	Disputes   sumLine `json:"disputes"`
	Fees       string  `json:"fees"`
	Payout     sumLine `json:"payout"`
	Other      sumLine `json:"other"`
	Others     sumLine `json:"other_programs"`
	Difference string  `json:"difference"`
}

type sumLine struct {
	Lines  int64  `json:"lines"`
	Amount string `json:"amount"`
}

type differenceLine struct {
	Row       string `json:"row"`
	Day       string `json:"day"`
	Provider  string `json:"provider"`
	Kind      string `json:"kind"`
	OrderID   string `json:"order_id"`
	Number    string `json:"number"`
	TradeNo   string `json:"trade_no"`
	RefundNo  string `json:"refund_no"`
	Currency  string `json:"currency"`
	Statement string `json:"statement"`
	Payonce   string `json:"payonce"`
	ToDo      string `json:"to_do"`
}

func printDaysJSON(out io.Writer, days []reconciliation.Day, differences []reconciliation.Difference) error {
	encoder := json.NewEncoder(out)
	encoder.SetEscapeHTML(false)
	for _, d := range days {
		sum := func(s reconciliation.Sum) sumLine { return sumLine{s.Count, decimal(s.Amount, d.Currency)} }
		err := encoder.Encode(dayLine{
			Row: "day", Day: d.Day.Format(time.DateOnly), Provider: d.Provider, Zone: d.Zone, Currency: d.Currency, Payments: sum(d.Payments),
			Refunds: sum(d.Refunds), Disputes: sum(d.Disputes), Fees: d.Fees.Text(d.Currency), Payout: sum(d.Payout), Other: sum(d.Other),
			Others: sum(d.Others), Difference: decimal(d.Difference, d.Currency),
		})
		if err != nil {
			return err
		}
	}
	for _, d := range differences {
		err := encoder.Encode(differenceLine{
			Row: "difference", Day: d.Day.Format(time.DateOnly), Provider: d.Provider, Kind: d.Kind, OrderID: d.OrderID, Number: d.Number,
			TradeNo: d.TradeNo, RefundNo: d.RefundNo, Currency: d.Currency, Statement: decimal(d.Amount, d.Currency),
			Payonce: decimal(d.Known, d.Currency), ToDo: d.ToDo(i18n.Locale{}),
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// printDaysCSV writes each sum and each difference as a row of one table.
func printDaysCSV(out io.Writer, days []reconciliation.Day, differences []reconciliation.Difference) error {
	s, err := csvexport.New(out, "day", "provider", "time zone", "currency", "what", "order", "number", "trade number", "what to do", "lines", "statement", "payonce")
	if err != nil {
		return err
	}
	for _, d := range days {
		row := func(what, lines, amount string) {
			if err == nil {
				err = s.Row([]string{d.Day.Format(time.DateOnly), d.Provider, d.Zone, d.Currency, what, "", "", "", ""}, lines, amount, "")
			}
		}
		sum := func(what string, sum reconciliation.Sum) {
			if sum != (reconciliation.Sum{}) {
				row(what, strconv.FormatInt(sum.Count, 10), decimal(sum.Amount, d.Currency))
			}
		}
		sum("payments", d.Payments)
		sum("refunds", d.Refunds)
		sum("disputes", d.Disputes)
		row("fees", "", d.Fees.Text(d.Currency))
		sum("payout", d.Payout)
		sum("other", d.Other)
		sum("other programs", d.Others)
		row("difference", "", decimal(d.Difference, d.Currency))
	}
	for _, d := range differences {
		if err == nil {
			err = s.Row([]string{
				d.Day.Format(time.DateOnly), d.Provider, "", d.Currency, d.Kind, d.OrderID, d.Number, d.TradeNo, d.ToDo(i18n.Locale{}),
			}, "1", decimal(d.Amount, d.Currency), decimal(d.Known, d.Currency))
		}
	}
	if err != nil {
		return err
	}
	return s.End()
}
