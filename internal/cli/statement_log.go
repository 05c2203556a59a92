package cli

import (
	"errors"
	"fmt"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

func newStatementLog() *cobra.Command {
	var s settings
	var from, to string
	var merchant *string
	cmd := &cobra.Command{
		Use:   "log [DAY|MONTH]",
		Short: "Export all money that moved in a period, with totals",
		Long: `Exports each payment, refund, dispute, fee and payout of a period once, with the
IDs of payonce and of the provider, for auditors, tax offices and invoices.
Lines of other programs on the account are marked other_program. The totals of
each provider and currency follow. If a month has changed since its sign-off, so
do the signed totals and each day's adjustments. Recorded repayments outside the
providers come last, with totals of their own. Money that went out is negative.
Fees, tax and coupons are positive, and are deducted.

Connect as the owner of the schemas.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 1 && from+to == "" {
				period, err := statements.ParsePeriod(args[0])
				if err != nil {
					return err
				}
				from, to = period.First.Format(time.DateOnly), period.Last.Format(time.DateOnly)
			} else if len(args) == 1 || from == "" || to == "" {
				return errors.New("give either a day or month, such as 2026-12, or both --from and --to")
			}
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
			if getFormat(cmd) == formatText {
				return errors.New("this export has no text format: use --csv or --json")
			}
			return s.withBooks(cmd.Context(), *merchant, func(books *reconciliation.Books) error {
				write := books.WriteLogCSV
				if getFormat(cmd) == formatJSON {
					write = books.WriteLogJSON
				}
				return write(cmd.Context(), cmd.OutOrStdout(), statements.Period{First: first, Last: last})
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&from, "from", "", "the first day, such as 2026-12-01")
	cmd.Flags().StringVar(&to, "to", "", "the last day")
	addFormatFlags(cmd, "format")
	format := cmd.Flag("format")
	format.DefValue, format.Usage = formatCSV, "output format: json or csv"
	_ = format.Value.Set(formatCSV) // any string is valid
	merchant = accountFlag(cmd.Flags(), "all accounts")
	return cmd
}
