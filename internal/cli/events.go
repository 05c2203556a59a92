package cli

import (
	"errors"
	"fmt"
	"strconv"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/outbox"
)

func newEvents() *cobra.Command {
	cmd := &cobra.Command{Use: "events", Short: "Inspect and resend merchant webhooks"}
	cmd.AddCommand(newEventsList(), newEventsResend())
	return cmd
}

func newEventsList() *cobra.Command {
	var s settings
	var filter outbox.Filter
	var limit int
	cmd := &cobra.Command{
		Use:   "list [ORDER]",
		Short: "List an order's events, or all undelivered ones, with the last delivery result",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			events := list[outbox.Delivery]{"undelivered events", "oldest", "ORDER\tEVENT\tMERCHANT\tSTATE\tATTEMPTS\tLAST ATTEMPT\tNEXT ATTEMPT\tLAST RESULT", deliveryRow}
			if len(args) == 1 {
				filter.OrderID, events.what = args[0], "events"
			}
			return s.withPool(cmd.Context(), func(pool *pgxpool.Pool) error {
				found, err := outbox.List(cmd.Context(), pool, filter, limit)
				if err != nil {
					return err
				}
				return events.print(cmd, found, limit)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&filter.Merchant, "merchant", "", "only events of this merchant")
	cmd.Flags().IntVar(&limit, "limit", 100, "maximum number of events, 1 to 10000")
	addFormatFlags(cmd, formatJSON)
	return cmd
}

func deliveryRow(d outbox.Delivery) []string {
	return []string{
		d.OrderID, d.ID, orDash(d.Merchant), d.State, strconv.Itoa(d.Attempts), atOrDash(d.LastAttemptAt), atOrDash(d.NextAttemptAt), orDash(d.LastResult),
	}
}

func newEventsResend() *cobra.Command {
	var s settings
	var actor string
	cmd := &cobra.Command{
		Use:   "resend ORDER EVENT",
		Short: "Deliver an event again, under the same ID",
		Long: `Queues an event for delivery now, even if it was delivered before. A running
server sends it. ORDER and EVENT are the first two columns of payonce events list.

Exit code: 0 queued, 1 failed, 2 the event is unknown or was withdrawn.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return s.withPool(cmd.Context(), func(pool *pgxpool.Pool) error {
				err := outbox.Resend(cmd.Context(), pool, outbox.Filter{OrderID: args[0]}, args[1], actor)
				if errors.Is(err, outbox.ErrUnknownEvent) || errors.Is(err, outbox.ErrWithdrawn) {
					return exitError{exitRefused, err}
				}
				if err != nil {
					return err
				}
				_, err = fmt.Fprintf(cmd.OutOrStdout(), "%s is queued for delivery\n", args[1])
				return err
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&actor, "actor", accountName(), "operator's name, for the audit log")
	return cmd
}
