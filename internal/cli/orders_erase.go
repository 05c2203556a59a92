package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/payments"
)

func newOrdersErase() *cobra.Command {
	var a orderAction
	return a.complete(&cobra.Command{
		Use:   "erase ORDER --reason WHY",
		Short: "Erase an order's personal data",
		Long: `Erases the metadata, subjects and payment links of an order, of its charges and
refunds, and of its events. Amounts, IDs and the journal stay. Stored responses
go when their keys expire and are purged. The reason is kept, so put no personal
data in it. Connect as the owner of the schemas.

Exit code: 0 erased, 1 failed, 2 nothing was changed: not confirmed, no such
order, --merchant is needed, or a charge has no final status yet.`,
		Args: cobra.ExactArgs(1),
	}, a.erase)
}

func (a *orderAction) erase(cmd *cobra.Command, _ []string) error {
	order := a.order
	name := "order " + terminal.Sanitize(order.ID)
	if err := a.confirm(cmd, fmt.Sprintf("Erase the personal data of %s of %s: this cannot be undone.",
		name, terminal.Sanitize(order.Merchant))); err != nil {
		return err
	}
	outcome, err := a.desk.Erase(cmd.Context(), order, a.operation.Actor, a.operation.Reason)
	if err != nil {
		return err
	}
	result := struct {
		Merchant string        `json:"merchant"`
		OrderID  string        `json:"order_id"`
		Outcome  guard.Outcome `json:"outcome"`
	}{order.Merchant, order.ID, outcome}
	if outcome != payments.Erased {
		return printRejection(cmd, result,
			name+" has a charge without a final status: cancel the order or wait, then try again")
	}
	return printResult(cmd, result, "erased the personal data of "+name)
}
