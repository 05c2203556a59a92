package cli

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/payments"
)

func newOrdersFind() *cobra.Command {
	var s settings
	var limit int
	cmd := &cobra.Command{
		Use:   "find TEXT",
		Short: "Find a payment by an ID or a metadata value",
		Long: `Finds orders, payments, refunds and cases by order ID, charge ID, refund ID,
provider transaction ID or idempotency key. Spaces and the case of letters
do not matter, and a whole line from a provider's website or a file will do.
It also finds orders by a whole metadata value, such as an email address. If
nothing matches, it lists the orders with an ID that starts with TEXT.

Exit code: 0 found, 1 failed, 2 no match.`,
		Args: cobra.MinimumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			text := strings.Join(args, " ")
			if utf8.RuneCountInString(text) > operator.MaxSearch {
				return fmt.Errorf("that is too long: give at most %d characters", operator.MaxSearch)
			}
			return s.withDesk(cmd.Context(), func(desk *operator.Desk) error {
				found, keys, err := desk.Find(cmd.Context(), text, limit)
				if err != nil {
					return err
				}
				bought, err := desk.ReadFoundPurchases(cmd.Context(), found)
				if err != nil {
					return err
				}
				row := func(f operator.Found) []string { return append(foundRow(f), orDash(bought[f.OrderKey()].Subject)) }
				for _, key := range keys {
					found = append(found, operator.Found{Kind: "key", ID: key.Key, Scope: &key.Scope, Status: key.State, At: key.CreatedAt})
				}
				if len(found) == 0 {
					return exitError{exitRefused, fmt.Errorf("nothing matches %s", terminal.Sanitize(text))}
				}
				return list[operator.Found]{"numbers", "first", "WHAT\tNUMBER\tORDER\tSTATE\tAMOUNT\tPROVIDER\tMERCHANT\tTIME (UTC)\tSUBJECT", row}.
					print(cmd, found, limit)
			})
		},
	}
	s.databaseFlags(cmd.Flags())
	cmd.Flags().IntVar(&limit, "limit", 20, "maximum number of rows")
	addFormatFlags(cmd, formatJSON)
	return cmd
}

func foundRow(f operator.Found) []string {
	sum := "-"
	if f.Amount != nil {
		sum = amount(*f.Amount, derefOrDash(f.Currency))
	}
	kind, state := f.Kind, f.Status
	if kind == "dispute" {
		state = payments.Status(state).DisputeOutcome()
	}
	if f.Partial {
		kind += " (similar ID)"
	} else if f.Part != "" {
		kind += " (matches " + f.Part + ")"
	}
	return []string{kind, f.ID, orDash(f.OrderID), state, sum, derefOrDash(f.Provider), derefOrDash(f.Scope), at(f.At)}
}
