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
	var a orderAction
	return a.complete(&cobra.Command{
		Use:   "deliver ORDER --reason WHY",
		Short: "Withdraw an order's debt or end its hold, and deliver it",
		Long: `Withdraws a refund that the order's own payment still owes, and ends its hold. If
the order was not deliverable, even after a write-off, its shop gets
order_deliverable, or its first order_confirmation. Connect as the owner of the
schemas.

Exit code: 0 deliverable, 1 failed, 2 nothing was changed: not confirmed, no
such order, --merchant is needed, or something else prevents its delivery.`,
		Args: cobra.ExactArgs(1),
	}, a.deliverOrder)
}

func (a *orderAction) deliverOrder(cmd *cobra.Command, _ []string) error {
	order := a.order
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
			question += " This withdraws the refund of " + amount(seen.Owed, order.Currency) + "."
		}
		if err := a.confirm(cmd, question); err != nil {
			return err
		}
	}
	outcome, err := a.desk.DeliverOrder(cmd.Context(), order, seen, a.operation.Actor, a.operation.Reason)
	if err != nil {
		return err
	}
	return a.printDecision(cmd, outcome)
}

func newOrdersRefuse() *cobra.Command {
	var a orderAction
	return a.complete(&cobra.Command{
		Use:   "refuse ORDER --reason WHY",
		Short: "Refuse an order for good, and refund its payment",
		Long: `Records that the order will not be delivered, as POST /v1/orders/{id}/refuse
does. A running server refunds what is left of its payment, or opens a case. An
unpaid order is cancelled. payonce cannot know whether the goods have been sent,
so check that first. Connect as the owner of the schemas.

Exit code: 0 refused, 1 failed, 2 nothing was changed: not confirmed, no such
order, or --merchant is needed.`,
		Args: cobra.ExactArgs(1),
	}, a.refuseOrder)
}

func (a *orderAction) refuseOrder(cmd *cobra.Command, _ []string) error {
	order := a.order
	question := fmt.Sprintf("Refuse order %s of %s, so that it is refunded or gets a case: this cannot be undone.",
		terminal.Sanitize(order.ID), amount(order.Amount, order.Currency))
	if err := a.confirm(cmd, question); err != nil {
		return err
	}
	outcome, err := a.desk.RefuseOrder(cmd.Context(), order, a.operation.Actor, a.operation.Reason)
	if err != nil {
		return err
	}
	return a.printDecision(cmd, outcome)
}

// printDecision prints the result of a decision about the order, and what happens to it next.
func (a *orderAction) printDecision(cmd *cobra.Command, outcome operator.OrderOutcome) error {
	order, err := findOrder(cmd.Context(), a.desk, a.order.Merchant, a.order.ID)
	if err != nil {
		return err
	}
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
