package cli

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/reconciliation"
	"github.com/payonce/payonce/internal/statements"
)

func newStatementSignOff() *cobra.Command {
	return addSignOffAction(&cobra.Command{
		Use:   "sign-off MONTH",
		Short: "Lock a reconciled month against imports and undo",
		Long: `Stores the figures of a month and who signed them, and refuses every import, declaration
and undo of its days from then on. A change that still reaches the month shows as an
adjustment. If one of the accounts is not reconciled, none is signed off.

Connect as the owner of the schemas.`,
	}, (*reconciliation.Books).SignOff, "signed off", "a note for the record")
}

func newStatementReopen() *cobra.Command {
	return addSignOffAction(&cobra.Command{
		Use:   "reopen MONTH",
		Short: "Unlock a month that was signed off",
		Long: `Records who reopened a month and why, and allows imports and undo again.

Connect as the owner of the schemas.`,
	}, (*reconciliation.Books).Reopen, "reopened", "why; it is required and recorded")
}

type signOffAction func(b *reconciliation.Books, ctx context.Context, provider string, month statements.Period, actor, reason string) ([]string, error)

func addSignOffAction(cmd *cobra.Command, act signOffAction, done, reasonUsage string) *cobra.Command {
	var s settings
	merchant := accountFlag(cmd.Flags(), "the accounts from the environment")
	provider := cmd.Flags().String("provider", "", "only this provider; empty: all that have statements")
	actor := cmd.Flags().String("actor", accountName(), "who does it; it is recorded")
	reason := cmd.Flags().String("reason", "", reasonUsage)
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		month, err := statements.ParsePeriod(args[0])
		if err != nil {
			return err
		}
		return s.withBooks(cmd.Context(), *merchant, func(books *reconciliation.Books) error {
			changed, err := act(books, cmd.Context(), *provider, month, *actor, *reason)
			if err == nil {
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is %s for %s.\n", month, done, strings.Join(changed, ", "))
			}
			return err
		})
	}
	s.databaseFlags(cmd.Flags())
	return cmd
}
