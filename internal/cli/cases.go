package cli

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/operator"
)

const casesHelp = `Connect as the owner of the schemas. docs/reference/cases.md explains
each kind of case.`

func newCases() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cases",
		Short: "List and resolve cases that need manual review",
		Long:  casesHelp,
	}
	cmd.AddCommand(newCasesList(), newCasesResolve(), newCasesReopen(), newCasesDeliver())
	return cmd
}

func newCasesList() *cobra.Command {
	var s settings
	var filter operator.CaseFilter
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List cases by deadline, with the next step for each",
		Long: `Lists open cases by deadline, then by age, with the next step for each.
--state resolved lists resolved cases, newest first, with the operator and reason.
CSV has no row limit.
` + casesHelp,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.withDesk(cmd.Context(), func(desk *operator.Desk) error {
				if getFormat(cmd) == formatCSV {
					if slices.ContainsFunc([]string{"order", "older-than", "limit"}, cmd.Flags().Changed) {
						return errors.New("the CSV export can be filtered only by --merchant, --state and --kind")
					}
					query := operator.Query{Merchant: filter.Merchant, State: filter.State, Kind: filter.Kind}
					return desk.WriteCSV(cmd.Context(), cmd.OutOrStdout(), operator.ListCases, query, time.UTC)
				}
				cases, err := desk.Cases(cmd.Context(), filter)
				if err != nil {
					return err
				}
				return printCases(cmd, cases, filter.Limit)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&filter.Merchant, "merchant", "", "only cases of this merchant")
	cmd.Flags().StringVar(&filter.Kind, "kind", "", "only cases of this kind, such as second_payment")
	cmd.Flags().StringVar(&filter.OrderID, "order", "", "only cases of this order")
	cmd.Flags().StringVar(&filter.State, "state", "open", "only cases that are open or resolved; empty: both")
	cmd.Flags().DurationVar(&filter.OlderThan, "older-than", 0, "only cases that were opened longer ago, such as 48h")
	cmd.Flags().IntVar(&filter.Limit, "limit", 100, "maximum number of rows, 1 to 100000")
	addFormatFlags(cmd, formatJSON, formatCSV)
	return cmd
}

// newCaseAction completes a command that changes one case.
func newCaseAction(
	cmd *cobra.Command, act func(*manualAction, *cobra.Command, *operator.Desk, operator.Case) error,
) *cobra.Command {
	var b manualAction
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return b.withCase(cmd, args[0], func(desk *operator.Desk, c operator.Case) error { return act(&b, cmd, desk, c) })
	}
	b.flags(cmd)
	return cmd
}

// withCase looks up the case that a command names, and calls the given function.
func (b *manualAction) withCase(cmd *cobra.Command, text string, do func(*operator.Desk, operator.Case) error) error {
	id, err := strconv.ParseInt(text, 10, 64)
	if err != nil || id < 1 {
		return fmt.Errorf("%s is not a case ID: `payonce cases list` prints them", terminal.Sanitize(text))
	}
	return b.withDesk(cmd.Context(), func(desk *operator.Desk) error {
		found, err := desk.Cases(cmd.Context(), operator.CaseFilter{ID: id, Limit: 1})
		if err != nil {
			return err
		} else if len(found) > 0 {
			return do(desk, found[0])
		}
		why := fmt.Sprintf("case %d does not exist; `payonce cases list` prints those that are open", id)
		return printRejection(cmd, caseResult{ID: id, Outcome: operator.CaseNotFound}, why)
	})
}

// caseResult is the output of a command that changes a case.
type caseResult struct {
	ID         int64             `json:"case_id"`
	Outcome    operator.Resolved `json:"outcome"`
	WrittenOff int64             `json:"written_off,omitempty"`
}

func newCasesResolve() *cobra.Command {
	return newCaseAction(&cobra.Command{
		Use:   "resolve CASE --reason WHY",
		Short: "Mark a case as resolved",
		Long: `Resolves the case with this ID, which ` + "`payonce cases list`" + ` prints. It moves no
money: follow the case's advice first. Resolving the case of a debt or hold
writes off its amount, which then counts as returned until "cases reopen".
` + casesHelp + `

Exit code: 0 done, 1 failed, 2 nothing was changed: not confirmed, resolved
before, its order has just changed, or no such case.`,
	}, (*manualAction).resolveCase)
}

var resolveRejections = map[operator.Resolved]string{
	operator.CaseAlreadyResolved: "was resolved before; `payonce cases list --state resolved` shows by whom and why",
	operator.CaseChanged:         "is about an order that has just changed, so read it again",
}

func (b *manualAction) resolveCase(cmd *cobra.Command, desk *operator.Desk, c operator.Case) error {
	state := cmp.Or(c.State, &casetext.State{})
	if c.ResolvedAt == nil {
		effect := "it will no longer raise alerts"
		switch state.Follows {
		case casetext.Debt:
			effect = "you write off " + amount(state.AtStake, c.Currency) + ", which then counts as returned"
		case casetext.Hold:
			effect = "you write off whatever has not gone back, which then counts as returned to the buyer"
		}
		if adviceOn(c).UnknownRemainder {
			delete(c.Detail, "amount")
		}
		err := b.confirm(cmd, fmt.Sprintf("Resolve case %d (%s of order %s, open since %s: %s): %s.",
			c.ID, c.Kind, terminal.Sanitize(c.OrderID), at(c.OpenedAt), facts(c.Detail), effect))
		if err != nil {
			return err
		}
	}
	outcome, err := desk.Expecting(state.Version).
		ResolveCase(cmd.Context(), c.ID, b.operation.Actor, b.operation.Reason)
	if err != nil {
		return err
	} else if outcome != operator.CaseResolved {
		why := fmt.Sprintf("case %d %s", c.ID, resolveRejections[outcome])
		return printRejection(cmd, caseResult{ID: c.ID, Outcome: outcome}, why)
	}
	message := fmt.Sprintf("resolved case %d", c.ID)
	if _, hasAmount := c.Detail["amount"]; state.IsHeld && state.AtStake > 0 && !hasAmount {
		message += ", and wrote off whatever has not gone back"
	} else if state.AtStake > 0 {
		message += ", and wrote off " + amount(state.AtStake, c.Currency)
	}
	return printResult(cmd, caseResult{c.ID, outcome, state.AtStake}, message)
}

func newCasesReopen() *cobra.Command {
	return newCaseAction(&cobra.Command{
		Use:   "reopen CASE --reason WHY",
		Short: "Undo the write-off of a resolved case",
		Long: `Undoes what resolving this case wrote off. The money is then owed or held again,
under a new case, and can be refunded. Check first that nobody has returned it
without a record. ` + casesHelp + `

Exit code: 0 done, 1 failed, 2 nothing was changed: not confirmed, or no such
case with a write-off.`,
	}, (*manualAction).reopenCase)
}

func (b *manualAction) reopenCase(cmd *cobra.Command, desk *operator.Desk, c operator.Case) error {
	if c.WrittenOff > 0 {
		question := fmt.Sprintf("Undo the write-off of %s of order %s, so that it can be refunded.",
			amount(c.WrittenOff, c.Currency), terminal.Sanitize(c.OrderID))
		if err := b.confirm(cmd, question); err != nil {
			return err
		}
	}
	outcome, err := desk.ReopenCase(cmd.Context(), c.ID, b.operation.Actor, b.operation.Reason)
	if err != nil {
		return err
	}
	result := caseResult{ID: c.ID, Outcome: outcome}
	if outcome != operator.CaseReopened {
		return printRejection(cmd, result, fmt.Sprintf("case %d has no write-off", c.ID))
	}
	return printResult(cmd, result, fmt.Sprintf("undid the write-off of case %d", c.ID))
}
