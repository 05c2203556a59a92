package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/statements"
)

func newStatement() *cobra.Command {
	var s settings
	var day string
	var merchant *string
	cmd := &cobra.Command{
		Use:   "statement",
		Short: "Compare the providers' statements with payonce's payments",
		Long: `Downloads the providers' new statements, compares them with payonce's payments,
refunds and disputes, and opens a case for each difference. payonce serve does the
same every hour. Files that arrive another way need payonce statement import.

The providers are configured by the environment, as for serve. Beside ` + "`payonce dev`" + `
they are its simulated ones.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			var of time.Time
			if day != "" {
				var err error
				if of, err = parseDay(day); err != nil {
					return err
				}
			}
			return s.fetchStatements(cmd, *merchant, of)
		},
	}
	s.databaseFlags(cmd.Flags())
	s.booksFlags(cmd.Flags())
	cmd.Flags().StringVar(&day, "day", "", "only this day, also if it was read before, such as 2026-12-19")
	merchant = accountFlag(cmd.Flags(), "all accounts")
	cmd.AddCommand(newStatementRead(), newStatementImport(), newStatementShow(), newStatementLog(),
		newStatementImports(), newStatementUndo(), newStatementEmpty())
	return cmd
}

func newStatementRead() *cobra.Command {
	var asJSON bool
	reader := providers.StatementReader()
	cmd := &cobra.Command{
		Use:   "read FILE",
		Short: "Sum a statement by day, currency and kind",
		Long: `Reads a statement (CSV, .xlsx, zip or gzip), checks it against its own totals and
prints the sums of each day in the provider's time zone. It needs no database.
docs/statements.md lists the reports of each provider.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, size, err := openStatement(args[0])
			if err != nil {
				return err
			}
			defer func() { _ = file.Close() }()
			statement, lines, err := reader.Summarize(file, size)
			if err != nil {
				return explainFileError(args[0], err)
			}
			return printStatement(cmd.OutOrStdout(), statement, lines, asJSON)
		},
	}
	cmd.Flags().BoolVar(&reader.WithoutTotals, "without-totals", false, withoutTotalsUsage)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON object a line")
	return cmd
}

func printStatement(out io.Writer, statement statements.Statement, lines []statements.Line, asJSON bool) error {
	if asJSON {
		encoder := json.NewEncoder(out)
		for _, line := range lines {
			err := encoder.Encode(struct {
				Provider string `json:"provider"`
				Report   string `json:"report"`
				statements.Line
				Amount string `json:"amount"`
				Fees   string `json:"fees"`
				Net    string `json:"net"`
			}{statement.Format.Provider, statement.Format.Name, line, line.Amount.Text(line.Currency), line.Fee.Text(line.Currency), line.Net.Text(line.Currency)})
			if err != nil {
				return err
			}
		}
		return nil
	}
	rows := make([][]string, 0, len(lines))
	for _, line := range lines {
		rows = append(rows, []string{
			line.Day, line.Currency, string(line.Kind), strconv.Itoa(line.Entries), line.Amount.Text(line.Currency), line.Fee.Text(line.Currency), line.Net.Text(line.Currency),
		})
	}
	if err := table(out, painterFor(out), "DAY\tCURRENCY\tKIND\tENTRIES\tAMOUNT\tFEES\tNET", rows); err != nil {
		return err
	}
	proof := "The file has no totals of its own to hold them against."
	if statement.Verified {
		proof = fmt.Sprintf("All %d totals of the file's own agree.", statement.Checked)
	}
	_, err := fmt.Fprintf(out, "\n%s %s, %d entries. %s\n", statement.Format.Provider, statement.Format.Name, statement.Entries, proof)
	return err
}
