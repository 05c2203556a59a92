package main

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

const withoutTotalsUsage = "accept a bill whose totals are missing"

func newStatementImport() *cobra.Command {
	var s settings
	var file reconciliation.File
	var period string
	cmd := &cobra.Command{
		Use:   "import FILE...",
		Short: "Import and reconcile statement files",
		Long: `Compares each file with payonce's payments, refunds and disputes, and opens a case
for each difference. A file is stored whole or not at all, and a bad file does not
stop the others. Importing a file again changes nothing. A line that was imported
before gets the amounts of the newer file.`,
		Args: cobra.MinimumNArgs(1),
	}
	merchant := accountFlag(cmd.Flags(), "the accounts from the environment")
	cmd.RunE = func(cmd *cobra.Command, args []string) (err error) {
		if period != "" {
			if file.Period, err = statements.ParsePeriod(period); err != nil {
				return err
			}
		}
		if file.Replaces != 0 && len(args) > 1 {
			return errors.New("--replace takes one file")
		}
		return s.withAccounts(cmd.Context(), *merchant, false, func(accounts []*reconciliation.Books) error {
			var failed error
			for _, name := range args {
				if err := importStatement(cmd, accounts[0], name, file); err != nil {
					failed = errors.Join(failed, explainFileError(name, err))
				}
				if cmd.Context().Err() != nil {
					return cmp.Or(failed, cmd.Context().Err())
				}
			}
			return failed
		})
	}
	s.databaseFlags(cmd.Flags())
	s.booksFlags(cmd.Flags())
	cmd.Flags().StringVar(&period, "day", "", "the day or month that the files cover completely, such as 2026-12-19 or 2026-12")
	cmd.Flags().Int64Var(&file.Replaces, "replace", 0, "the number of the import that this file corrects")
	cmd.Flags().BoolVar(&file.WithoutTotals, "without-totals", false, withoutTotalsUsage)
	cmd.Flags().StringVar(&file.Actor, "actor", accountName(), "who imports; it is recorded")
	return cmd
}

func explainFileError(name string, err error) error {
	if errors.Is(err, statements.ErrNoTotals) {
		return fmt.Errorf("%s: %w, or confirm it with --without-totals", shown(name), err)
	}
	return fmt.Errorf("%s: %w", shown(name), err)
}

func importStatement(cmd *cobra.Command, books *reconciliation.Books, name string, file reconciliation.File) error {
	content, size, err := openStatement(name)
	if err != nil {
		return err
	}
	defer func() { _ = content.Close() }()
	progress, endProgress := showProgress(cmd.ErrOrStderr())
	file.Content, file.Size, file.Name, file.Progress = content, size, filepath.Base(name), progress
	imported, err := books.ImportFile(cmd.Context(), file)
	if endProgress(); err != nil {
		return err
	}
	result := fmt.Sprintf("%d lines compared. This is import %d.", imported.Entries, imported.ID)
	switch {
	case imported.Replaced:
		result = fmt.Sprintf("skipped. This file is import %d, which was replaced: undo the replacement to restore it.", imported.ID)
	case imported.Duplicate:
		result = fmt.Sprintf("%d lines compared. Import %d already has this file.", imported.Entries, imported.ID)
	case imported.Changed > 0:
		result += fmt.Sprintf(" Lines that override earlier amounts: %d.", imported.Changed)
	}
	_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s: %s %s, %s\n", shown(name), imported.Format.Provider, imported.Format.Name, result)
	return err
}

// showProgress keeps a percentage in the last line of a terminal, until end clears it.
func showProgress(out io.Writer) (progress func(done float64), end func()) {
	if file, ok := out.(*os.File); !ok || !term.IsTerminal(int(file.Fd())) {
		return nil, func() {}
	}
	return func(done float64) { _, _ = fmt.Fprintf(out, "\rReading: %3.0f%%", 100*done) },
		func() { _, _ = fmt.Fprintf(out, "\r%13s\r", "") }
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
