package cli

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

// shownDifferences limits how many discrepancies the text format lists.
const shownDifferences = 1000

func newStatementShow() *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "show DAY|MONTH",
		Short: "Show the sums, balances and differences of a day or a month",
		Long: `Shows the sums of a day (2026-12-19) or a month (2026-12) for each provider account
and currency, the balance check, the days without a statement, and each difference
with what to do. Days are the provider's own. Outgoing money is negative. Fees, tax
and coupons are positive, and are deducted. What has changed since a sign-off is
listed as an adjustment, beside the signed figure.

Connect as the owner of the schemas.`,
		Args: cobra.ExactArgs(1),
	}
	merchant := accountFlag(cmd.Flags(), "all accounts")
	addFormatFlags(cmd, "format")
	check := cmd.Flags().Bool("check", false, "exit with code 2 unless the period is complete, reconciled and without adjustments")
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
		return day, fmt.Errorf("%s is not a date: write it as 2026-12-19", terminal.Sanitize(text))
	}
	return day, nil
}

// listFigures returns a table row for each figure that is not zero. The net amount, the unexplained amount and the
// balances get a row even if they are zero.
func listFigures(figures []reconciliation.Figure) (rows [][]string) {
	for _, f := range figures {
		lines := ""
		if f.Lines != nil {
			lines = strconv.FormatInt(*f.Lines, 10)
		}
		if !f.IsZero() || f.Name == "net" || f.Name == "unexplained" || strings.HasSuffix(f.Name, "_balance") {
			rows = append(rows, []string{strings.ReplaceAll(f.Name, "_", " "), lines, f.Amount})
		}
	}
	return rows
}

func printAccount(out io.Writer, a *reconciliation.AccountReport) (err error) {
	name := terminal.Sanitize(accountLabel(a.Provider, a.Account))
	for _, d := range a.Totals {
		err = cmp.Or(err, printSection(out, name+" (days in "+d.Zone()+")\tLINES\t"+d.Currency, listFigures(d.Figures())))
	}
	for _, b := range a.Balances {
		err = cmp.Or(err, printSection(out, name+" balance\t\t"+b.Currency, listFigures(b.Figures())))
	}
	err = cmp.Or(err, printAdjustments(out, name, a.Adjustments))
	var rows [][]string
	for _, t := range a.Transit {
		rows = append(rows, []string{
			t.Kind, t.Day.Format(time.DateOnly), cmp.Or(t.RefundNo, t.Number), t.TradeNo, money.Format(t.Amount, t.Currency) + " " + t.Currency,
		})
	}
	return cmp.Or(err, printSection(out, name+" in transit\tDAY\tREFERENCE\tTRANSACTION\tAMOUNT", rows))
}

func printAdjustments(out io.Writer, account string, adjustments []reconciliation.Adjustment) error {
	var rows [][]string
	for _, a := range adjustments {
		row := []string{strings.ReplaceAll(a.Change.Name, "_", " "), a.Currency}
		for _, f := range []reconciliation.Figure{a.Signed, a.Change, a.Present} {
			if f.Lines != nil {
				f.Amount += fmt.Sprintf(" (%d)", *f.Lines)
			}
			row = append(row, f.Amount)
		}
		rows = append(rows, row)
	}
	return printSection(out, account+" since the sign-off\tCURRENCY\tSIGNED\tADJUSTMENT\tNOW", rows)
}

func printStatementReport(report reconciliation.Report, out io.Writer) (err error) {
	verdict := report.Verdict(i18n.English)
	for _, a := range report.Accounts {
		err = cmp.Or(err, printAccount(out, a))
		for _, note := range slices.Concat(a.Findings(i18n.English), a.TransitNotes(i18n.English), a.Caveats(i18n.English), a.History(i18n.Locale{})) {
			verdict += "\n  " + terminal.Sanitize(accountLabel(a.Provider, a.Account)+": "+note)
		}
	}
	if err = cmp.Or(err, printDifferences(out, report)); err == nil {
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
		statement, expected := d.Compared()
		rows = append(rows, []string{
			d.Title(i18n.English), d.Day.Format(time.DateOnly), accountLabel(d.Provider, d.Account), d.OrderID, d.TradeNo, statement + " " + d.Currency,
			orDash(expected), d.ToDo(i18n.Locale{}),
		})
	}
	return printSection(out, "DIFFERENCE\tDAY\tPROVIDER\tORDER\tTRANSACTION\tSTATEMENT\tEXPECTED\tWHAT TO DO", rows)
}

// printSection prints a table and an empty line. If there are no rows, it prints nothing.
func printSection(out io.Writer, head string, rows [][]string) error {
	if len(rows) == 0 {
		return nil
	}
	if err := terminal.PrintTable(out, terminal.NewPainter(out), head, rows); err != nil {
		return err
	}
	_, err := fmt.Fprintln(out)
	return err
}
