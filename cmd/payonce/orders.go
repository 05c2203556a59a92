package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

func newOrders() *cobra.Command {
	cmd := &cobra.Command{Use: "orders", Short: "Find, list and look at orders"}
	cmd.AddCommand(newOrdersFind(), newOrdersList(), newOrdersShow())
	return cmd
}

func newOrdersShow() *cobra.Command {
	var s settings
	var asJSON bool
	var zone, merchant string
	cmd := &cobra.Command{
		Use:   "show ORDER",
		Short: "Tell whether an order is paid, what to do, and what happened",
		Long: `Tells whether an order of any merchant is paid, what there is to do, and what
happened, in time order. --json has each event that the tables know of besides:
claims of keys, calls to providers and their answers, notifications and messages.
` + keysHelp + `

Exit code: 0 shown, 1 failed, 2 there is no such order, or --merchant is needed.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			clock, err := zoneOf(zone)
			if err != nil {
				return err
			}
			return s.withDesk(cmd.Context(), func(desk *operator.Desk) error {
				order, err := desk.Order(cmd.Context(), merchant, args[0])
				if _, ambiguous := errors.AsType[*operator.AmbiguousError](err); ambiguous {
					return exitError{exitRefused, fmt.Errorf("%w: choose one with --merchant", err)}
				}
				if errors.Is(err, operator.ErrNotFound) {
					return exitError{exitRefused, fmt.Errorf("there is no order %s", shown(args[0]))}
				}
				if err != nil {
					return err
				}
				if asJSON {
					return printJSON(cmd.OutOrStdout(), order)
				}
				return printOrder(cmd.OutOrStdout(), i18n.Locale{Zone: clock}, order)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().StringVar(&merchant, "merchant", "", "the order's merchant; needed only if several use this order ID")
	zoneFlag(cmd, &zone)
	cmd.Flags().BoolVar(&asJSON, "json", false, "print one JSON object, with each event")
	return cmd
}
