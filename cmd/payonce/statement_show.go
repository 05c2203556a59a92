package main

import (
	"cmp"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

// shownDifferences limits the differences of the text format.
const shownDifferences = 1000

func newStatementShow() *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "show DAY|MONTH",
		Short: "Show the sums, balances and differences of a day or a month",
		Long: `Shows the sums of a day (2026-12-19) or a month (2026-12) for each provider account
and currency, the balance check, the days without a statement, and each difference
with what to do. Days are the provider's own. Outgoing money is negative.

Connect as the owner of the schemas.`,
		Args: cobra.ExactArgs(1),
	}
	merchant := accountFlag(cmd.Flags(), "all accounts")
	addFormatFlags(cmd, "format")
	check := cmd.Flags().Bool("check", false, "exit with code 2 unless the period is complete and reconciled")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		period, err := statements.ParsePeriod(args[0])
		if err != nil {
			return err
		}
		write, limit := printStatementReport, shownDifferences
		switch getFormat(cmd) {
		case formatJSON:
			write, limit = reconciliation.Report.WriteJSON, reconciliation.AllDifferences
		case formatCSV:
			write, limit = reconciliation.Report.WriteCSV, reconciliation.AllDifferences
		}
		return s.withBooks(cmd.Context(), *merchant, func(books *reconciliation.Books) error {
			report, err := books.Report(cmd.Context(), period, limit)
			if err == nil {
				err = write(report, cmd.OutOrStdout())
			}
			if err == nil && *check && !report.Reconciled() {
				return exitError{code: exitFound}
			}
			return err
		})
	}
	s.databaseFlags(cmd.Flags())
	return cmd
}

func parseDay(text string) (time.Time, error) {
	day, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return day, fmt.Errorf("%s is not a date: write it as 2026-12-19", sanitize(text))
	}
	return day, nil
}

// formatSum formats a sum with its number of lines.
func formatSum(sum reconciliation.Sum, currency string) string {
	if sum.Count == 0 && sum.Amount == 0 {
		return "0"
	}
	return fmt.Sprintf("%d: %s", sum.Count, money.Format(sum.Amount, currency))
}

func printStatementReport(report reconciliation.Report, out io.Writer) error {
	var sums, balances [][]string
	verdict := report.Verdict(i18n.English)
	for _, a := range report.Accounts {
		name := accountLabel(a.Provider, a.Account)
		for _, d := range a.Totals {
			in := d.Currency
			sums = append(sums, []string{
				name, d.Zone(), in, formatSum(d.Payments, in), formatSum(d.Refunds, in), formatSum(d.Disputes, in), d.Fees.Text(in), formatSum(d.Payout, in),
				formatSum(d.Others, in), money.Format(d.Difference, in), formatSum(d.Other, in), money.Format(d.Coupons, in),
				money.Format(d.Converted, in), d.Net.Text(in),
			})
		}
		for _, balance := range a.Balances {
			row := []string{name, balance.Currency}
			for _, figure := range balance.Figures() {
				row = append(row, figure.Amount)
			}
			balances = append(balances, row)
		}
		for _, finding := range append(a.Findings(i18n.English), a.Caveats(i18n.English)...) {
			verdict += "\n  " + sanitize(name) + ": " + finding
		}
	}
	err := cmp.Or(
		printSection(out, "PROVIDER\tDAY OF\tCURRENCY\tPAYMENTS\tREFUNDS\tDISPUTES\tFEES\tPAYOUT\tOTHER PROGRAMS\tDIFFERENCE\tOTHER\tCOUPONS\tCONVERTED\tNET", sums),
		printSection(out, "BALANCE\tCURRENCY\tOPENING\tMOVEMENTS\tCLOSING\tUNEXPLAINED", balances),
		printDifferences(out, report))
	if err == nil {
		_, err = fmt.Fprintln(out, verdict)
	}
	return err
}

func printDifferences(out io.Writer, report reconciliation.Report) error {
	if report.DifferenceCount == 0 {
		return nil
	}
	more := ""
	if report.DifferenceCount > len(report.Differences) {
		more = fmt.Sprintf(" (the first %d are shown; --format csv has all)", len(report.Differences))
	}
	_, _ = fmt.Fprintf(out, "Lines that differ: %d%s\n\n", report.DifferenceCount, more)
	var rows [][]string
	for _, d := range report.Differences {
		rows = append(rows, []string{
			d.Kind, accountLabel(d.Provider, d.Account), d.OrderID, d.TradeNo, money.Format(d.Amount, d.Currency) + " " + d.Currency,
			money.Format(d.Known, d.Currency), d.ToDo(i18n.Locale{}),
		})
	}
	return printSection(out, "DIFFERENCE\tPROVIDER\tORDER\tTRADE\tSTATEMENT\tPAYONCE\tWHAT TO DO", rows)
}

// printSection prints a table and an empty line, or nothing without rows.
func printSection(out io.Writer, head string, rows [][]string) error {
	if len(rows) == 0 {
		return nil
	}
	if err := table(out, painterFor(out), head, rows); err != nil {
		return err
	}
	_, err := fmt.Fprintln(out)
	return err
}
