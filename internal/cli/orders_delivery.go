package cli

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/timeline"
)

// decisionResults complete a sentence that begins with the order's name.
var decisionResults = map[operator.OrderOutcome]string{
	operator.OrderDelivered: "is released.",
	operator.OrderRefused:   "is refused.",
	operator.OrderUnchanged: "is unchanged.",
	"undeliverable":         "is not released.",
	"changed":               "is not released, because it has just changed: read it again.",
	"recovering":            "is not released: the database may have lost a refund. Try again in a few minutes.",
	"order_unknown":         "does not exist.",
}

func newOrdersDeliver() *cobra.Command {
	return newOrderDecision(&cobra.Command{
		Use:   "deliver ORDER --reason WHY",
		Short: "Withdraw an order's debt or end its hold, and deliver it",
		Long: `Withdraws a refund that the order's own payment still owes, and ends its hold. If
the order was not deliverable, even after a write-off, its shop gets
order_deliverable, or its first order_confirmation. Connect as the owner of the
schemas.

Exit code: 0 deliverable, 1 failed, 2 nothing was changed: not confirmed, no
such order, --merchant is needed, or something else prevents its delivery.`,
	}, (*manualAction).deliverOrder)
}

func (b *manualAction) deliverOrder(
	cmd *cobra.Command, desk *operator.Desk, order operator.Order,
) (operator.OrderOutcome, error) {
	var seen operator.Hold // Without a hold, the call only reports why it changes nothing.
	if order.Hold != nil {
		seen = *order.Hold
		question := fmt.Sprintf("Tell the shop to deliver order %s, of whose %s you still have %s.",
			terminal.Sanitize(order.ID), amount(order.Amount, order.Currency), amount(seen.Amount, order.Currency))
		if !order.KnowsRemainder() {
			question = fmt.Sprintf("Tell the shop to deliver order %s, although all of its payment may have gone back.",
				terminal.Sanitize(order.ID))
		}
		if seen.Owed > 0 {
			question = fmt.Sprintf("Withdraw the refund of %s, and let the shop deliver order %s.",
				amount(seen.Owed, order.Currency), terminal.Sanitize(order.ID))
		}
		if err := b.confirm(cmd, question); err != nil {
			return "", err
		}
	}
	return desk.DeliverOrder(cmd.Context(), order, seen, b.operation.Actor, b.operation.Reason)
}

func newOrdersRefuse() *cobra.Command {
	return newOrderDecision(&cobra.Command{
		Use:   "refuse ORDER --reason WHY",
		Short: "Refuse an order for good, and refund its payment",
		Long: `Records that the order will not be delivered, as POST /v1/orders/{id}/refuse
does. A running server refunds what is left of its payment, or opens a case. An
unpaid order is cancelled. payonce cannot know whether the goods have been sent,
so check that first. Connect as the owner of the schemas.

Exit code: 0 refused, 1 failed, 2 nothing was changed: not confirmed, no such
order, or --merchant is needed.`,
	}, (*manualAction).refuseOrder)
}

func (b *manualAction) refuseOrder(
	cmd *cobra.Command, desk *operator.Desk, order operator.Order,
) (operator.OrderOutcome, error) {
	question := fmt.Sprintf("Refuse order %s of %s, so that it is refunded or gets a case: this cannot be undone.",
		terminal.Sanitize(order.ID), amount(order.Amount, order.Currency))
	if err := b.confirm(cmd, question); err != nil {
		return "", err
	}
	return desk.RefuseOrder(cmd.Context(), order, b.operation.Actor, b.operation.Reason)
}

// newOrderDecision completes a command that decides about one order, and prints what happens to it next.
func newOrderDecision(
	cmd *cobra.Command,
	decide func(*manualAction, *cobra.Command, *operator.Desk, operator.Order) (operator.OrderOutcome, error),
) *cobra.Command {
	var b manualAction
	var merchant string
	cmd.Args = cobra.ExactArgs(1)
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return b.withDesk(cmd.Context(), func(desk *operator.Desk) error {
			order, err := findOrder(cmd.Context(), desk, merchant, args[0])
			if err != nil {
				return err
			}
			outcome, err := decide(&b, cmd, desk, order)
			if err != nil {
				return err
			}
			if order, err = findOrder(cmd.Context(), desk, order.Merchant, order.ID); err != nil {
				return err
			}
			return printDecision(cmd, order, outcome)
		})
	}
	b.flags(cmd)
	cmd.Flags().StringVar(&merchant, "merchant", "", "the order's merchant; needed only if several use this order ID")
	return cmd
}

func printDecision(cmd *cobra.Command, order operator.Order, outcome operator.OrderOutcome) error {
	result := struct {
		Merchant string                `json:"merchant"`
		OrderID  string                `json:"order_id"`
		Outcome  operator.OrderOutcome `json:"outcome"`
		NextStep string                `json:"next_step,omitempty"`
	}{order.Merchant, order.ID, outcome, order.NextStep}
	message := terminal.Sanitize(fmt.Sprintf("order %s %s %s %s", order.ID, decisionResults[outcome],
		timeline.DescribeDelivery(i18n.Locale{}, order), timeline.Next(i18n.Locale{}, order)))
	if outcome == operator.OrderDelivered || outcome == operator.OrderRefused || outcome == operator.OrderUnchanged {
		return printResult(cmd, result, message)
	}
	return printRejection(cmd, result, message)
}
