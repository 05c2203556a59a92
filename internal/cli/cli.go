// Package cli implements the commands of the payonce program.
package cli

import (
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/signal"
	"regexp"
	"strconv"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/payonce/payonce/internal/cli/flagvalue"
	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/version"
)

// Run runs the process's command line and returns its exit code.
func Run() int {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := execute(ctx, checkBuiltInCommands(newRoot())); err != nil {
		code, silent := exitCode(err)
		if !silent {
			fmt.Fprintln(os.Stderr, "payonce:", hidePasswords(err.Error(), os.Args[1:]))
		}
		return code
	}
	return 0
}

var hasPassword = regexp.MustCompile(`(?i)://[^/@:]*:.*@|\bpassword\s*=`)

// hidePasswords removes each argument with a password from an error, which quotes a database URL that lacks its flag.
func hidePasswords(message string, args []string) string {
	for _, arg := range args {
		if hasPassword.MatchString(arg) {
			const hidden = "(an argument with a password)"
			message = strings.NewReplacer(strconv.Quote(arg), hidden, arg, hidden).Replace(message)
		}
	}
	return message
}

// execute runs the command line. With --help, cobra checks no arguments, so it would respond to a
// mistyped subcommand with its parent's help and exit code 0.
func execute(ctx context.Context, root *cobra.Command) error {
	var mistyped error
	printHelp := root.HelpFunc()
	root.SetHelpFunc(func(cmd *cobra.Command, args []string) {
		if rest := cmd.Flags().Args(); cmd.HasSubCommands() && len(rest) > 0 {
			mistyped = requireSubcommand(cmd, rest)
			return
		}
		if columns := terminal.MeasureWidth(cmd.OutOrStdout()); columns > 0 {
			_, _ = fmt.Fprint(cmd.OutOrStdout(), fitHelp(cmd, columns))
			return
		}
		printHelp(cmd, args)
	})
	if err := root.ExecuteContext(ctx); err != nil {
		return err
	}
	return mistyped
}

func newRoot() *cobra.Command {
	root := &cobra.Command{
		Use:   "payonce",
		Short: "Payments that happen exactly once, guarded inside PostgreSQL",
		Long: `payonce makes each payment happen exactly once. A client's idempotency key is
claimed, replayed, refused and completed by PL/pgSQL functions in your own
PostgreSQL; this program is the HTTP layer and the tools around them.

Every flag can be set in the environment too: --database-url is
PAYONCE_DATABASE_URL. Secrets can be read from a file, named by a variable such as
PAYONCE_DATABASE_URL_FILE. Choose --json, --csv or --format on the command line.`,
		Version:       version.Get().String(),
		SilenceUsage:  true,
		SilenceErrors: true,
		PersistentPreRunE: func(cmd *cobra.Command, _ []string) error {
			if err := resolveFormat(cmd); err != nil {
				return err
			}
			if err := fromEnvironment(cmd); err != nil {
				return err
			}
			if err := translateDatabaseURLs(cmd.Flags()); err != nil {
				return err
			}
			return clampLimit(cmd.Flags())
		},
	}
	addGroup(root, "Try payonce:", newDev(), newDemo(), newUnguarded())
	addGroup(root, "For every installation, also with only the guard:",
		newSQL(), newProxy(), newConsole(), newKeys(), newDoctor(), newHealthcheck())
	addGroup(root, "Install and run the payment API:", newMigrate(), newAPIKey(), newServe())
	addGroup(root, "Support and finance, with the payment API:",
		newOrders(), newPayments(), newRefunds(), newCases(), newEvents(), newStock(), newStatement())
	addGroup(root, "Check and repair the payment API:", newVerify(), newReconcile(), newRecover(), newDetachCopy())
	root.AddCommand(newVersion())
	root.SetVersionTemplate("payonce {{.Version}}\n")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		var unknown *pflag.NotExistError
		if errors.As(err, &unknown) && unknown.GetSpecifiedName() == "data-dir" {
			return fmt.Errorf("%w. %s", err, privateDatabaseAdvice)
		}
		return fmt.Errorf("%w (see %s --help)", err, cmd.CommandPath())
	})
	explainInput(root)
	flagvalue.AcceptTyped(root)
	return root
}

// clampLimit keeps --limit within the range of PostgreSQL's integer. The SQL function then validates it, and its error
// names the flag.
func clampLimit(flags *pflag.FlagSet) error {
	if limit, err := flags.GetInt("limit"); err == nil && int(int32(limit)) != limit { //nolint:gosec // this is the overflow check
		return flags.Set("limit", strconv.Itoa(min(max(limit, math.MinInt32), math.MaxInt32)))
	}
	return nil
}

// addGroup adds commands that the help lists under one title.
func addGroup(root *cobra.Command, title string, commands ...*cobra.Command) {
	root.AddGroup(&cobra.Group{ID: title, Title: title})
	for _, cmd := range commands {
		cmd.GroupID = title
	}
	root.AddCommand(commands...)
}

// checkBuiltInCommands makes cobra's own commands, help and completion, fail on a mistyped argument too.
func checkBuiltInCommands(root *cobra.Command) *cobra.Command {
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	for _, cmd := range root.Commands() {
		switch cmd.Name() {
		case "completion":
			cmd.Args, cmd.RunE = nil, requireSubcommand
		case "help":
			cmd.Args = func(_ *cobra.Command, args []string) error {
				topic, rest, err := root.Find(args)
				if err == nil && len(rest) > 0 {
					return requireSubcommand(topic, rest)
				}
				return err
			}
		}
	}
	return root
}

// requireSubcommand runs a command that only has subcommands. Left to itself, cobra would respond to a
// mistyped one with the help and exit code 0, and a script would carry on.
func requireSubcommand(cmd *cobra.Command, args []string) error {
	if len(args) == 0 {
		return cmd.Help()
	}
	hint := "see " + cmd.CommandPath() + " --help"
	cmd.SuggestionsMinimumDistance = 2
	if similar := cmd.SuggestionsFor(args[0]); len(similar) > 0 {
		hint = "did you mean " + strings.Join(similar, " or ") + "?"
	}
	return fmt.Errorf("unknown command %q for %q (%s)", args[0], cmd.CommandPath(), hint)
}

// explainInput improves the errors of all subcommands: wrong arguments get the usage, and SQL errors get advice.
func explainInput(cmd *cobra.Command) {
	for _, below := range cmd.Commands() {
		explainInput(below)
		if !below.Runnable() {
			below.Args, below.RunE = nil, requireSubcommand
		}
		takes, run := below.Args, below.RunE
		if takes == nil || run == nil {
			continue
		}
		below.Args = func(cmd *cobra.Command, args []string) error {
			if err := takes(cmd, args); err != nil {
				return fmt.Errorf("%w (usage: %s)", err, cmd.UseLine())
			}
			return nil
		}
		below.RunE = func(cmd *cobra.Command, args []string) error { return explainSQLError(cmd, run(cmd, args)) }
	}
}

// explainSQLError adds advice to an SQL error, and names the flag (--older-than) instead of the parameter (p_older_than).
func explainSQLError(cmd *cobra.Command, err error) error {
	refused, ok := errors.AsType[*pgconn.PgError](err)
	if !ok {
		return err
	}
	switch refused.Code {
	case "42501": // insufficient_privilege
		return fmt.Errorf("%w: connect as the owner of the schemas; the owner admits serve's role with "+
			"`payonce migrate --role NAME`, and the proxy's with SELECT guard.grant_access('NAME')", err)
	case "3F000": // invalid_schema_name
		return fmt.Errorf("%w: payonce is not installed in this database: check its name, or run `payonce migrate`", err)
	case "42P05", "26000": // duplicate_prepared_statement, invalid_sql_statement_name
		return fmt.Errorf("%w: a transaction pooler such as PgBouncer is in between: connect directly, or add default_query_exec_mode=exec to the URL", err)
	case "42704": // undefined_object, which is fatal only for a parameter of a new connection
		if refused.SeverityUnlocalized == "FATAL" {
			return fmt.Errorf("%w: remove that parameter from the database URL", err)
		}
		return err
	case guard.InvalidOperation:
	default:
		return err
	}
	parameter, rest, _ := strings.Cut(refused.Message, " ")
	name := strings.ReplaceAll(strings.TrimPrefix(parameter, "p_"), "_", "-")
	if cmd.Flags().Lookup(name) == nil {
		return err
	}
	return fmt.Errorf("--%s %s", name, rest)
}
