package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/doctor"
	"github.com/payonce/payonce/internal/merchants"
	"github.com/payonce/payonce/migrations"
)

func newDoctor() *cobra.Command {
	var s settings
	var askProviders bool
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Check database, settings and providers, and say what to fix",
		Long: `Checks the database and says what is wrong, why it matters and what to do: settings
that can lose payments in a crash or failover, a schema of another version, missing
privileges, unresolved charges, undelivered webhooks. It changes nothing.
docs/reference/doctor.md lists all that it can find.

With --merchants it validates that file, and finds unresolved payments whose provider
account is missing. It also names the merchants with an API key that the file lacks.

With --ask-providers it also tries the calls that payonce needs at each configured
provider, and says which setting, product or permission is missing. That moves no
money and needs no database, but leaves unpaid test charges in the provider's
dashboard. Only payonce verify checks the provider's webhooks.

Exit code: 0 all is well (there may be notes), 1 the check failed, 2 it found
problems or warnings.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			report, problem := s.examine(cmd.Context(), askProviders)
			if problem != nil && !askProviders {
				return problem
			}
			err := printDocument(cmd, report, report.Findings, func(out io.Writer) error { return printReport(out, report, problem == nil) })
			if err = errors.Join(err, problem); err != nil {
				return err
			}
			if !report.Healthy() {
				return exitError{code: exitFound}
			}
			return nil
		},
	}
	s.databaseFlags(cmd.Flags())
	s.merchantsFlag(cmd.Flags())
	addFormatFlags(cmd, formatJSON)
	cmd.Flags().BoolVar(&askProviders, "ask-providers", false, "also test the credentials and permissions of each configured provider")
	return cmd
}

// examine checks the database and, with askProviders, the providers. The providers' findings are returned even if the
// database is unreachable or does not exist yet.
func (s *settings) examine(ctx context.Context, askProviders bool) (report doctor.Report, err error) {
	url, noDatabase := s.findDatabase(ctx)
	var set merchants.Set
	if askProviders || s.merchantsFile != "" {
		if set, err = s.loadMerchants(url); err != nil {
			return report, err
		}
	}
	if askProviders {
		report = doctor.AskAccounts(ctx, set.Providers())
		if noDatabase != nil {
			return report, nil //nolint:nilerr // there may be no database yet
		}
	}
	if noDatabase != nil {
		return report, noDatabase
	}
	err = withConnection(ctx, url, func(conn *pgx.Conn) error {
		examined, err := doctor.Examine(ctx, conn)
		report = examined.With(report)
		if err != nil || examined.HasNodeDown() {
			return err
		}
		if set == nil {
			return nil
		}
		// The account checks need the current schema. If its version differs, skip them: Examine has already
		// reported the mismatch.
		if have, want, err := migrations.Versions(ctx, conn); err != nil || have != want {
			return err
		}
		if askProviders {
			if _, err := set.CheckAccountIDs(ctx, conn); err != nil || s.merchantsFile == "" {
				return err
			}
		}
		accounts, err := doctor.CheckAccounts(ctx, conn, set.Providers())
		report = report.With(accounts)
		return errors.Join(err, set.CheckComplete(ctx, conn, nil))
	})
	return report, err
}

func printReport(out io.Writer, report doctor.Report, isComplete bool) error {
	colours := map[doctor.Severity]terminal.Colour{
		doctor.Problem: terminal.Red,
		doctor.Warning: terminal.Yellow,
		doctor.Note:    terminal.Plain,
	}
	p, columns := terminal.NewPainter(out), terminal.MeasureWidth(out)
	var text strings.Builder
	if report.Server == "" {
		fmt.Fprintf(&text, "no database was checked: %d checks\n", report.Checks)
	} else {
		fmt.Fprintf(&text, "PostgreSQL %s, database %s, role %s: %d checks\n", report.Server, report.Database, report.Role, report.Checks)
	}
	for _, finding := range report.Findings {
		fmt.Fprintf(&text, "\n%s  %s: %s\n  why  %s\n  do   %s\n",
			p.Paint(colours[finding.Severity], strings.ToUpper(string(finding.Severity))), finding.Code, finding.What,
			terminal.WrapText(finding.Why, len("  why  "), columns), terminal.WrapText(finding.Do, len("  do   "), columns))
	}
	if isComplete && report.Healthy() {
		fmt.Fprintf(&text, "\n%s\n", p.Paint(terminal.Green, "nothing has to be done"))
	}
	_, err := io.WriteString(out, terminal.FitLines(out, text.String()))
	return err
}
