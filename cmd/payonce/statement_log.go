package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

func newStatementLog() *cobra.Command {
	var s settings
	var from, to, format string
	var merchant *string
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
			if format != "csv" && format != "json" {
				return fmt.Errorf("--format is %q; it may be csv or json", format)
			}
			return s.withBooks(cmd.Context(), *merchant, func(books *reconciliation.Books) error {
				write := books.WriteLogCSV
				if format == "json" {
					write = books.WriteLogJSON
				}
				return write(cmd.Context(), cmd.OutOrStdout(), statements.Period{First: first, Last: last})
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&from, "from", "", "the first day, such as 2026-12-01")
	cmd.Flags().StringVar(&to, "to", "", "the last day")
	cmd.Flags().StringVar(&format, "format", "csv", "csv (for spreadsheets) or json (one object a line)")
	merchant = accountFlag(cmd.Flags(), "all accounts")
	return cmd
}
