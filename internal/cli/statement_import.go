package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/payonce/payonce/internal/cli/terminal"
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
			return importStatements(cmd, accounts[0], args, file)
		})
	}
	s.databaseFlags(cmd.Flags())
	s.booksFlags(cmd.Flags())
	cmd.Flags().StringVar(&period, "day", "", "the day or month that the files cover completely, such as 2026-12-19 or 2026-12")
	cmd.Flags().Int64Var(&file.Replaces, "replace", 0, "the number of the import that this file corrects")
	cmd.Flags().BoolVar(&file.WithoutTotals, "without-totals", false, withoutTotalsUsage)
	cmd.Flags().BoolVar(&file.SameAccount, "same-account", false, "accept a funds report that seems to be of another account")
	cmd.Flags().StringVar(&file.Actor, "actor", accountName(), "who imports; it is recorded")
	addFormatFlags(cmd)
	return cmd
}

func explainFileError(name string, err error) error {
	if errors.Is(err, statements.ErrNoTotals) {
		return fmt.Errorf("%s: %w, or confirm it with --without-totals", terminal.Sanitize(name), err)
	}
	if errors.Is(err, reconciliation.ErrStrayFunds) {
		return fmt.Errorf("%s: %w, or confirm it with --same-account", terminal.Sanitize(name), err)
	}
	return fmt.Errorf("%s: %w", terminal.Sanitize(name), err)
}

// importedFile is the result of importing one file.
type importedFile struct {
	File     string `json:"file"`
	Provider string `json:"provider"`
	Report   string `json:"report"`
	ID       int64  `json:"import_id"`
	Status   string `json:"status"`
	Lines    int    `json:"lines"`
	Changed  int64  `json:"changed_lines"`
}

func importStatements(cmd *cobra.Command, books *reconciliation.Books, names []string, file reconciliation.File) (failed error) {
	var results []importedFile
	for _, name := range names {
		result, message, err := importStatement(cmd, books, name, file)
		if err != nil {
			failed = errors.Join(failed, explainFileError(name, err))
		} else if results = append(results, result); getFormat(cmd) == formatText {
			failed = errors.Join(failed, printResult(cmd, result, message)) // print now, as the next file may take minutes
		}
		if cmd.Context().Err() != nil {
			failed = cmp.Or(failed, cmd.Context().Err())
			break
		}
	}
	return errors.Join(failed, printRecords(cmd, results, func(io.Writer) error { return nil }))
}

func importStatement(cmd *cobra.Command, books *reconciliation.Books, name string, file reconciliation.File) (importedFile, string, error) {
	content, size, err := openStatement(name)
	if err != nil {
		return importedFile{}, "", err
	}
	defer func() { _ = content.Close() }()
	progress, endProgress := showProgress(cmd.ErrOrStderr())
	file.Content, file.Size, file.Name, file.Progress = content, size, filepath.Base(name), progress
	imported, err := books.ImportFile(cmd.Context(), file)
	if endProgress(); err != nil {
		return importedFile{}, "", err
	}
	result := importedFile{name, imported.Format.Provider, imported.Format.Name, imported.ID, "imported", imported.Entries, imported.Changed}
	lines := formatCount(imported.Entries, "line")
	message := fmt.Sprintf("%s compared. This is import %d.", lines, imported.ID)
	switch {
	case imported.Replaced:
		result.Status, message = "skipped", fmt.Sprintf("skipped. This file is import %d, which was replaced: undo the replacement to restore it.", imported.ID)
	case imported.Duplicate:
		result.Status, message = "duplicate", fmt.Sprintf("%s compared. Import %d already has this file.", lines, imported.ID)
	case imported.Changed > 0:
		message += fmt.Sprintf(" Lines that override earlier amounts: %d.", imported.Changed)
	}
	if imported.Shift != 0 {
		cmd.PrintErrf("Warning: %s was cut in another time zone than %s, so %s stays incomplete. Export it in %[2]s, or with one more day at each end.\n",
			terminal.Sanitize(name), imported.Format.Zone, imported.PartialDay.Format(time.DateOnly))
	}
	return result, fmt.Sprintf("%s: %s %s, %s", terminal.Sanitize(name), result.Provider, result.Report, message), nil
}

// showProgress returns two functions: progress shows a percentage on the terminal's last line, and end clears that
// line. If the output is not a terminal, progress is nil.
func showProgress(out io.Writer) (progress func(done float64), end func()) {
	if file, ok := out.(*os.File); !ok || !term.IsTerminal(int(file.Fd())) {
		return nil, func() {}
	}
	return func(done float64) { _, _ = fmt.Fprintf(out, "\rReading: %3.0f%%", 100*done) },
		func() { _, _ = fmt.Fprintf(out, "\r%13s\r", "") }
}

// openStatement opens a table and returns its size. The file has to be read twice, so it must be a
// regular file, not a pipe.
func openStatement(name string) (*os.File, int64, error) {
	file, err := os.Open(name) //nolint:gosec // the operator names the file
	if err != nil {
		return nil, 0, err
	}
	info, err := file.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = fmt.Errorf("%s cannot be read twice: save it to a file first", name)
	}
	if err != nil {
		return nil, 0, errors.Join(err, file.Close())
	}
	return file, info.Size(), nil
}
