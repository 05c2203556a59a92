package main

import (
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/operator"
)

const casesHelp = `Works as the owner of the schemas. docs/operators.md tells what to do about each
kind of case.`

func newCases() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "cases",
		Short: "List what a person has to settle, resolve what is settled",
		Long:  casesHelp,
	}
	cmd.AddCommand(newCasesList(), newCasesResolve(), newCasesDeliver())
	return cmd
}

func newCasesList() *cobra.Command {
	var s settings
	var filter operator.CaseFilter
	var asJSON, asCSV bool
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List cases: what is due first, and what to do about each",
		Long: `Lists money that moved in a way that payonce cannot settle by itself, with what
to do about it: what has to be answered first stands first, then the oldest. With
--state resolved it lists those that were, the newest first, with who did it and
why. ` + casesHelp,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return s.withDesk(cmd.Context(), func(desk *operator.Desk) error {
				if asCSV {
					return desk.WriteCSV(cmd.Context(), cmd.OutOrStdout(), operator.ListCases, operator.Query{State: filter.State, Kind: filter.Kind}, time.UTC)
				}
				cases, err := desk.Cases(cmd.Context(), filter)
				if err != nil {
					return err
				}
				return printCases(cmd.OutOrStdout(), cases, filter.Limit, asJSON)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&filter.Merchant, "merchant", "", "only cases of this merchant")
	cmd.Flags().StringVar(&filter.Kind, "kind", "", "only cases of this kind, such as second_payment")
	cmd.Flags().StringVar(&filter.OrderID, "order", "", "only cases of this order")
	cmd.Flags().StringVar(&filter.State, "state", "open", "only cases that are open or resolved; empty: both")
	cmd.Flags().DurationVar(&filter.OlderThan, "older-than", 0, "only cases that were opened longer ago, such as 48h")
	cmd.Flags().IntVar(&filter.Limit, "limit", 100, "at most so many, 1 to 100000")
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON object a line")
	cmd.Flags().BoolVar(&asCSV, "csv", false, "print all of a state and kind as CSV for spreadsheets")
	for _, flag := range []string{"json", "order", "older-than", "limit"} {
		cmd.MarkFlagsMutuallyExclusive("csv", flag)
	}
	return cmd
}

func newCasesResolve() *cobra.Command {
	var b byHand
	cmd := &cobra.Command{
		Use:   "resolve CASE --reason WHY",
		Short: "End a case that you have settled",
		Long: `Ends the case with this number, which ` + "`payonce cases list`" + ` prints. It moves no
money and changes no order: settle the case first. ` + casesHelp + `

Exit code: 0 done, 1 failed, 2 nothing was changed: not confirmed, resolved
before, or no such case.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			id, err := strconv.ParseInt(args[0], 10, 64)
			if err != nil || id < 1 {
				return fmt.Errorf("%s is no number of a case: `payonce cases list` prints them", shown(args[0]))
			}
			return b.withDesk(cmd.Context(), func(desk *operator.Desk) error { return b.resolveCase(cmd, desk, id) })
		},
	}
	b.flags(cmd)
	return cmd
}

// resolveCase asks, resolves the case and tells what became of it.
func (b *byHand) resolveCase(cmd *cobra.Command, desk *operator.Desk, id int64) error {
	found, err := desk.Cases(cmd.Context(), operator.CaseFilter{ID: id, Limit: 1})
	if err != nil {
		return err
	}
	outcome := operator.CaseGone
	for _, c := range found {
		if c.ResolvedAt == nil {
			err = b.confirm(cmd, fmt.Sprintf("Resolve case %d (%s of order %s, open since %s: %s): nobody is reminded of it any more.",
				id, c.Kind, shown(c.OrderID), at(c.OpenedAt), facts(c.Detail)))
			if err != nil {
				return err
			}
		}
		if outcome, err = desk.ResolveCase(cmd.Context(), id, b.operation.Actor, b.operation.Reason); err != nil {
			return err
		}
	}
	why := map[operator.Resolved]string{
		operator.CaseEnded: "was resolved before; `payonce cases list --state resolved` tells by whom and why",
		operator.CaseGone:  "does not exist; `payonce cases list` prints those that are open",
	}[outcome]
	switch {
	case b.asJSON:
		err = printJSON(cmd.OutOrStdout(), map[string]any{"outcome": outcome, "case_id": id})
		if err == nil && outcome != operator.CaseResolved {
			err = exitError{code: exitRefused}
		}
	case why != "":
		err = exitError{exitRefused, fmt.Errorf("nothing was changed: case %d %s", id, why)}
	default:
		_, err = fmt.Fprintf(cmd.OutOrStdout(), "resolved case %d\n", id)
	}
	return err
}
