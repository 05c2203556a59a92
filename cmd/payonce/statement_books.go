package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/reconciliation"
)

const feesUsage = "the highest fees that were agreed, such as alipay=0.6%,stripe=2.9%+0.30; a payment that cost more becomes a case"

// booksFlags are those that serve has too.
func (s *settings) booksFlags(flags *pflag.FlagSet) {
	flags.StringVar(&s.fees, "fees", "", feesUsage)
	flags.StringVar(&s.limits.NumberPrefix, "number-prefix", "", "the same as for `payonce serve`")
}

func (s *settings) books(pool *pgxpool.Pool) (*reconciliation.Books, error) {
	terms, err := reconciliation.ParseTerms(s.fees)
	if err != nil {
		return nil, fmt.Errorf("--fees: %w", err)
	}
	return &reconciliation.Books{DB: pool, Prefix: s.limits.NumberPrefix, Terms: terms}, nil
}

func (s *settings) withBooks(ctx context.Context, do func(*reconciliation.Books) error) error {
	return s.withPool(ctx, func(pool *pgxpool.Pool) error {
		opened, err := s.books(pool)
		if err != nil {
			return err
		}
		return do(opened)
	})
}

func (s *settings) fetchStatements(cmd *cobra.Command, day time.Time) error {
	url, err := s.findDatabase(cmd.Context())
	if err != nil {
		return err
	}
	set, err := s.loadMerchants(url)
	all := set[""].Providers
	if err != nil {
		return err
	}
	return s.withBooks(cmd.Context(), func(b *reconciliation.Books) error {
		done, err := b.Fetch(cmd.Context(), all, day)
		rows := make([][]string, 0, len(done))
		for _, f := range done {
			became := strconv.Itoa(f.Entries) + " lines compared"
			switch {
			case errors.Is(f.Err, psp.ErrStatementLater):
				became = "not published yet: ask again later"
			case f.Err != nil:
				became = f.Err.Error()
				err = errors.Join(err, fmt.Errorf("the statement of %s of %s: %w", f.Provider, f.Day.Format(time.DateOnly), f.Err))
			}
			rows = append(rows, []string{f.Provider, f.Report, f.Day.Format(time.DateOnly), became})
		}
		if len(rows) == 0 && err == nil {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), "All statements that are out were read before.")
			return err
		}
		return errors.Join(table(cmd.OutOrStdout(), painterFor(cmd.OutOrStdout()), "PROVIDER\tREPORT\tDAY\tSTATEMENT", rows), err)
	})
}

func newStatementImport() *cobra.Command {
	var s settings
	var day string
	cmd := &cobra.Command{
		Use:   "import FILE...",
		Short: "Compare statements that are in files",
		Long: `Reads files as ` + "`payonce statement read`" + ` does, compares them with payonce's payments,
refunds and disputes, and opens a case for each difference. Importing a file again
changes nothing. If a file cannot be read completely, nothing of it is stored.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			var whole time.Time
			if day != "" {
				var err error
				if whole, err = parseDay(day); err != nil {
					return err
				}
			}
			return s.withBooks(cmd.Context(), func(b *reconciliation.Books) error {
				for _, name := range args {
					if err := importStatement(cmd, b, name, whole); err != nil {
						return fmt.Errorf("%s: %w", name, err)
					}
				}
				return nil
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	s.booksFlags(cmd.Flags())
	cmd.Flags().StringVar(&day, "day", "", "the day that the files cover completely, such as 2026-12-19; empty: payonce finds out")
	return cmd
}

func importStatement(cmd *cobra.Command, b *reconciliation.Books, name string, whole time.Time) error {
	file, size, err := openStatement(name)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	statement, err := b.Import(cmd.Context(), file, size, whole)
	if err != nil {
		return err
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s %s, %d lines compared. `payonce statement show DAY` tells what differs.\n",
		shown(name), statement.Provider, statement.Report, statement.Entries)
	return err
}

// openStatement opens a file that can be read twice.
func openStatement(name string) (*os.File, int64, error) {
	file, err := os.Open(name) //nolint:gosec // the person names it
	if err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s cannot be read twice: save the statement to a file first", name)
	}
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, info.Size(), nil
}
