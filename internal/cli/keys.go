package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/user"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

const keysHelp = `Connect as the owner of the schemas. docs/charged-but-no-order.md has the procedure.
If a key begins with a hyphen, put it last and after --, so that it is not read as a flag. For example:
payonce keys show 17 -- -key-1`

func newKeys() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "keys",
		Short: "List, inspect and manually resolve idempotency keys",
		Long:  keysHelp,
	}
	cmd.AddCommand(newKeysList(), newKeysFind(), newKeysShow(), newKeysRelease(), newKeysResolve(), newKeysApply(),
		newKeysForget(), newKeysEraseNote())
	return cmd
}

func (s *settings) withDesk(ctx context.Context, do func(*operator.Desk) error) error {
	return s.withPool(ctx, func(pool *pgxpool.Pool) error {
		desk, err := operator.New(ctx, pool, api.Stored)
		if err != nil {
			return err
		}
		return do(desk)
	})
}

func newKeysShow() *cobra.Command {
	var s settings
	cmd := &cobra.Command{
		Use:   "show SCOPE KEY",
		Short: "Show the timeline of a key",
		Long: `Shows the timeline of a key and of the order that it charged or refunded.
Replays are not recorded.
` + keysHelp + `

Exit code: 0 shown, 1 failed, 2 there is no such key.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.withDesk(cmd.Context(), func(desk *operator.Desk) error {
				story, err := desk.Key(cmd.Context(), args[0], args[1])
				if errors.Is(err, operator.ErrNotFound) {
					return exitError{exitRefused, fmt.Errorf("there is no key %s in scope %s",
						terminal.Sanitize(args[1]), terminal.Sanitize(args[0]))}
				}
				if err != nil {
					return err
				}
				return printDocument(cmd, story, story.Story, func(out io.Writer) error { return printKeyTimeline(out, story) })
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	addFormatFlags(cmd, formatJSON)
	return cmd
}

// manualAction has the settings that the commands for manual changes share.
type manualAction struct {
	settings
	operation guard.Operation
	yes       bool
	recent    bool
	attempt   string
}

func (b *manualAction) flags(cmd *cobra.Command) {
	b.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&b.operation.Reason, "reason", "", "reason, for the audit log")
	cmd.Flags().StringVar(&b.operation.Actor, "actor", accountName(), "operator's name, for the audit log")
	cmd.Flags().BoolVar(&b.yes, "yes", false, "skip the confirmation prompt")
	addFormatFlags(cmd, formatJSON)
	_ = cmd.MarkFlagRequired("reason")
}

func (b *manualAction) keyFlags(cmd *cobra.Command) {
	b.flags(cmd)
	cmd.Flags().BoolVar(&b.operation.Force, "force", false, "take the key over even if its lease is active")
	cmd.Flags().StringVar(&b.attempt, "attempt", "", "change nothing if another attempt has run since this one")
	cmd.Flags().BoolVar(&b.recent, "recent", false, "release or decline even if an attempt may have run in the past hour")
}

// confirm prompts for confirmation, unless --yes was given.
func (b *manualAction) confirm(cmd *cobra.Command, question string) error {
	if b.yes || confirmed(cmd.ErrOrStderr(), cmd.InOrStdin(), question+" Type yes to go on: ") {
		return nil
	}
	return exitError{exitRefused, errors.New("not confirmed: nothing was changed (--yes does not ask)")}
}

// accountName is the name of whoever runs the program, or empty.
func accountName() string {
	account, err := user.Current()
	if err != nil {
		return os.Getenv("USER")
	}
	return account.Username
}

const manualExitCodes = `

Exit code: 0 done, 1 failed, 2 nothing was changed: not confirmed, still held,
completed already, retried since, too recent, or no such key.`

func newKeysRelease() *cobra.Command {
	var b manualAction
	cmd := &cobra.Command{
		Use:   "release SCOPE KEY --reason WHY",
		Short: "Release a key whose request had no effect",
		Long: `Releases an unresolved key, so that a retry runs again. Use it only if you are
certain that no money moved, because it cannot be undone. With the payment API,
run ` + "`payonce reconcile`" + ` first to query the provider. The key's charge or refund
is recorded as unsent.
` + keysHelp + manualExitCodes,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return b.run(cmd, args, operator.Decision{})
		},
	}
	b.keyFlags(cmd)
	return cmd
}

func newKeysResolve() *cobra.Command {
	var b manualAction
	var decision operator.Decision
	var moved, refused bool
	var status int
	var bodyFile string
	cmd := &cobra.Command{
		Use:   "resolve SCOPE KEY --reason WHY (--moved | --refused | --status CODE)",
		Short: "Resolve a key and store the response for its retries",
		Long: `Resolves a key. For a charge or refund, give the outcome from the provider's
dashboard, --moved or --refused; it determines the order, stock, webhooks and
response. For any other key, give the response with --status and --body-file.
A response that a client could not read, such as invalid JSON, is refused.
` + keysHelp + manualExitCodes,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			if moved {
				decision.Verdict = operator.Moved
			}
			if refused {
				decision.Verdict = operator.Refused
			}
			if bodyFile != "" {
				body, err := os.ReadFile(bodyFile) //nolint:gosec // the operator's own file
				if err != nil {
					return fmt.Errorf("read the response: %w", err)
				}
				decision.Body = body
			}
			if decision.Verdict == "" {
				decision.Status = strconv.Itoa(status)
			}
			return b.run(cmd, args, decision)
		},
	}
	b.keyFlags(cmd)
	flags := cmd.Flags()
	flags.BoolVar(&moved, "moved", false, "the provider moved the money")
	flags.BoolVar(&refused, "refused", false, "the provider declined")
	flags.StringVar(&decision.TradeNo, "trade-no", "", "the provider's transaction ID, kept only for searches")
	flags.StringVar(&decision.Code, "code", "operator", "the provider's code, with --refused")
	flags.IntVar(&status, "status", 0, "status of the response, 200 to 599")
	flags.StringVar(&bodyFile, "body-file", "", "file with the body of the response")
	flags.StringVar(&decision.ContentType, "content-type", "application/json", "type of that body")
	cmd.MarkFlagsOneRequired("moved", "refused", "status")
	cmd.MarkFlagsMutuallyExclusive("moved", "refused", "status")
	return cmd
}

// run checks a decision, asks for confirmation, resolves or releases the key, and prints the result.
func (b *manualAction) run(cmd *cobra.Command, args []string, decision operator.Decision) error {
	verb, consequence := "Release", "the retry moves money again"
	if b.operation.Action = cmd.Name(); b.operation.Action == "resolve" {
		verb, consequence = "Resolve", "every retry gets this result"
	}
	b.operation.Scope, b.operation.Key = args[0], args[1]
	return b.withDesk(cmd.Context(), func(desk *operator.Desk) error {
		story, err := desk.Key(cmd.Context(), args[0], args[1])
		if err != nil && !errors.Is(err, operator.ErrNotFound) {
			return err
		}
		if err != nil {
			return b.printUnchanged(cmd, operator.Ended{Outcome: guard.Gone})
		}
		if story.Key == nil {
			return printRejection(cmd, operator.Ended{Outcome: guard.Gone}, explainAbsence(story))
		}
		if story.Key.CompletedAt != nil {
			return b.printUnchanged(cmd, operator.Ended{Outcome: guard.Completed})
		}
		if err := b.bindAttempt(cmd, story); err != nil {
			return err
		}
		decision.Operation = b.operation
		response, err := decision.Check(story.Work)
		if err != nil {
			return fmt.Errorf("nothing was changed: %w", err)
		}
		if outcome, key, err := desk.Preview(cmd.Context(), decision); err != nil {
			return err
		} else if outcome == operator.Recent && !b.recent {
			return printRejection(cmd, operator.Ended{Outcome: outcome},
				"a charge may still appear at the provider until "+at(key.QuietAt())+": check again then, or give --recent")
		}
		if !b.yes || getFormat(cmd) == formatText {
			cmd.PrintErr(describeDecision(decision, response))
		}
		if err := b.confirm(cmd, fmt.Sprintf("%s key %s of scope %s (%s, claimed %s ago%s): %s.",
			verb, terminal.Sanitize(args[1]),
			terminal.Sanitize(args[0]), story.Key.State, age(story.Key.Age), ordersOf(story), consequence)); err != nil {
			return err
		}
		ended, err := desk.Decide(cmd.Context(), decision)
		if err != nil {
			return err
		}
		if ended.Outcome != guard.Taken {
			return b.printUnchanged(cmd, ended)
		}
		message := strings.ToLower(verb) + "d"
		if ended.ID != "" {
			message += fmt.Sprintf("; %s of order %s is %s",
				terminal.Sanitize(ended.ID), terminal.Sanitize(ended.OrderID), ended.Status)
		}
		return printResult(cmd, ended, message)
	})
}

// describeDecision returns the lines that show what a decision is about to store.
func describeDecision(decision operator.Decision, response guard.Response) string {
	const maxShown = 2000
	switch {
	case decision.Action == "release":
		return "To store: no response.\n"
	case decision.Verdict != "":
		return terminal.Sanitize(fmt.Sprintf("To store: %s, transaction ID %s.",
			decision.Verdict, orDash(decision.TradeNo))) + "\n"
	}
	text := fmt.Sprintf("To store: status %d, content type %s, %s.\n",
		response.Status, orDash(response.Headers["Content-Type"]), formatCount(len(response.Body), "byte"))
	for line := range strings.Lines(string(response.Body[:min(len(response.Body), maxShown)])) {
		text += "  " + terminal.Sanitize(strings.TrimRight(line, "\r\n")) + "\n"
	}
	if len(response.Body) > maxShown {
		text += "  …\n"
	}
	return text
}

// explainAbsence says what became of a key of which only the history remains, and what to do.
func explainAbsence(story operator.KeyTimeline) string {
	if text := story.ExplainDeletion(i18n.English); text != "" {
		return terminal.Sanitize(text)
	}
	if key := story.Latest(); key != nil && key.State == operator.Dropped {
		return "the key was in doubt, and no longer exists: if the provider shows a charge, write the order or refund it"
	}
	return "the key is gone: released or purged"
}

// printUnchanged prints why nothing was changed.
func (b *manualAction) printUnchanged(cmd *cobra.Command, ended operator.Ended) error {
	why := map[guard.Outcome]string{
		guard.Held:         "a request holds this key: wait for its lease to expire, or give --force",
		guard.Completed:    "this key has its response already, which is what every retry gets",
		guard.StaleAttempt: "another attempt has run since: check the provider again",
		guard.Gone:         "there is no such key",
	}[ended.Outcome]
	return printRejection(cmd, ended, why)
}

func ordersOf(story operator.KeyTimeline) string {
	if len(story.Orders) == 0 {
		return ""
	}
	return ", order " + terminal.Sanitize(strings.Join(story.Orders, ", "))
}

// confirmed prompts and accepts only "yes".
func confirmed(out io.Writer, in io.Reader, question string) bool {
	_, _ = fmt.Fprint(out, question)
	line, err := bufio.NewReader(in).ReadString('\n')
	if err != nil {
		_, _ = fmt.Fprintln(out)
	}
	return strings.TrimSpace(line) == "yes"
}

// age formats a duration with at most two units, such as 3d4h.
func age(d time.Duration) string {
	switch {
	case d >= 48*time.Hour:
		return fmt.Sprintf("%dd%dh", d/(24*time.Hour), d%(24*time.Hour)/time.Hour)
	case d >= time.Hour:
		return fmt.Sprintf("%dh%dm", d/time.Hour, d%time.Hour/time.Minute)
	default:
		return d.Round(time.Second).String()
	}
}
