package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/payments"
)

var endChargeRefusals = map[guard.Outcome]string{
	"not_stuck": "has no charge_stuck case, so its buyer may still pay it: cancel the order instead, or add --force",
	"submitted": "awaits the money of a voucher, bank transfer or bank debit: wait, cancel the order, or add --force",
	"held":      "is being sent or queried right now: try again in a minute",
	"final":     "already has a final status",
	"gone":      "does not belong to this order",
}

func newOrdersEndCharge() *cobra.Command {
	var a orderAction
	cmd := a.complete(&cobra.Command{
		Use:   "end-charge ORDER [CHARGE] --reason WHY",
		Short: "End a charge that its provider no longer reports",
		Long: `Records a charge as closed unpaid, without calling its provider. That resolves
its charge_stuck case, and frees its order and its stock. First make sure in the
provider's dashboard that it is unpaid. A payment that is reported later still
counts. CHARGE is needed only if several charges of the order are open.
Connect as the owner of the schemas.

Exit code: 0 ended, 1 failed, 2 nothing was changed: not confirmed, no such
order or open charge, --merchant is needed, or the charge is not stuck or
awaits its money.`,
		Args: cobra.RangeArgs(1, 2),
	}, a.endCharge)
	cmd.Flags().BoolVar(&a.operation.Force, "force", false, "end the charge even if it has no charge_stuck case")
	return cmd
}

func (a *orderAction) endCharge(cmd *cobra.Command, named []string) error {
	order := a.order
	id, err := chooseCharge(order, named)
	if err != nil {
		return err
	}
	name := fmt.Sprintf("charge %s of order %s", terminal.Sanitize(id), terminal.Sanitize(order.ID))
	if err := a.confirm(cmd, "Record "+name+" as closed unpaid: this cannot be undone."); err != nil {
		return err
	}
	outcome, err := a.desk.EndCharge(cmd.Context(), order, id, a.operation)
	if err != nil {
		return err
	}
	result := struct {
		Merchant string        `json:"merchant"`
		OrderID  string        `json:"order_id"`
		ChargeID string        `json:"charge_id"`
		Outcome  guard.Outcome `json:"outcome"`
	}{order.Merchant, order.ID, id, outcome}
	if outcome != operator.ChargeEnded {
		return printRejection(cmd, result, name+" "+endChargeRefusals[outcome])
	}
	return printResult(cmd, result, "ended "+name)
}

// chooseCharge returns the ID of the charge to end. If the command line names none, it picks the order's only open
// charge, or the latest charge if none is open. With several open charges, it returns an error.
func chooseCharge(order operator.Order, named []string) (string, error) {
	if len(named) > 0 {
		return named[0], nil
	}
	if len(order.Charges) == 0 {
		return "", exitError{exitRefused, fmt.Errorf("order %s has no charge", terminal.Sanitize(order.ID))}
	}
	var open []string
	for _, charge := range order.Charges {
		if !slices.Contains([]payments.Status{payments.Succeeded, payments.Failed}, payments.Status(charge.Status)) {
			open = append(open, charge.ChargeID)
		}
	}
	switch len(open) {
	case 0:
		return order.Charges[len(order.Charges)-1].ChargeID, nil
	case 1:
		return open[0], nil
	}
	return "", exitError{exitRefused, fmt.Errorf("order %s has several open charges, so name one: %s",
		terminal.Sanitize(order.ID), strings.Join(open, ", "))}
}
