package cli

import (
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5"
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/operator"
)

func newDetachCopy() *cobra.Command {
	var b manualAction
	cmd := &cobra.Command{
		Use:   "detach-copy",
		Short: "Keep a copy of a database from acting on the original's payments",
		Long: `Run this on a staging copy before its first start, as the database's owner. It
sets a new installation ID, freezes all inherited charges and refunds, cancels
unpaid orders and withdraws all merchant webhooks. It cannot be undone: never
run it on production, or on a backup that is to replace production.

Exit code: 0 done, 1 failed, 2 not confirmed, or other sessions are connected.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			return b.withDatabase(cmd.Context(), func(conn *pgx.Conn) error {
				at := conn.Config()
				if err := b.confirm(cmd, fmt.Sprintf("This permanently freezes every payment in database %q on %s.", at.Database, at.Host)); err != nil {
					return err
				}
				attempts, events, err := operator.DetachCopy(cmd.Context(), conn)
				if errors.Is(err, operator.ErrDatabaseInUse) {
					return exitError{exitRefused, fmt.Errorf("nothing was changed: %w; check that it is the copy, and close them", err)}
				}
				if err != nil {
					return err
				}
				return printResult(cmd, struct {
					Attempts int64 `json:"attempts_frozen"`
					Events   int64 `json:"webhooks_withdrawn"`
				}{attempts, events}, fmt.Sprintf("new installation ID set; attempts frozen: %d, webhooks withdrawn: %d", attempts, events))
			})
		},
	}
	b.databaseFlags(cmd.Flags())
	cmd.Flags().BoolVar(&b.yes, "yes", false, "skip the confirmation prompt")
	addFormatFlags(cmd)
	return cmd
}
