package cli

import (
	"context"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/timeline"
	"github.com/payonce/payonce/internal/providers/psp"
)

var repaymentRefusals = map[string]string{
	"order_not_paid":     "the order is not paid",
	"reference_used":     "that reference has another amount, so reverse it first; or this repayment was reversed, so add --again",
	"refund_in_progress": "a refund of the order is being sent or is in doubt: wait for its result first",
	"exceeds_payment":    "with the order's other refunds, this is more than the buyer paid",
	"gone":               "the order has no repayment with that reference",
}

const awaitedRefundWarning = "Warning: payonce keeps sending the refund of an extra payment of %s. A repayment " +
	"counts against the order's own payment, so the buyer would get both back.\n"

// repaymentCommand holds the flags that record-repayment and reverse-repayment share.
type repaymentCommand struct {
	manualAction

	merchant, reference string
}

func (c *repaymentCommand) addFlags(cmd *cobra.Command) {
	c.flags(cmd)
	cmd.Flags().StringVar(&c.reference, "reference", "", "what identifies the repayment, such as the bank's number of the transfer")
	cmd.Flags().StringVar(&c.merchant, "merchant", "", "the order's merchant; needed only if several use this order ID")
	_ = cmd.MarkFlagRequired("reference")
}

// withOrder validates --reference, looks the order up, and calls the given function.
func (c *repaymentCommand) withOrder(ctx context.Context, id string, do func(*operator.Desk, operator.Order, operator.Repayment) error) error {
	if n := utf8.RuneCountInString(strings.TrimSpace(c.reference)); n < 1 || n > operator.MaxRepaymentReference {
		return exitError{exitRefused, fmt.Errorf("--reference must have 1 to %d characters", operator.MaxRepaymentReference)}
	}
	return c.withDesk(ctx, func(desk *operator.Desk) error {
		order, err := findOrder(ctx, desk, c.merchant, id)
		if err != nil {
			return err
		}
		return do(desk, order, operator.Repayment{Reference: strings.TrimSpace(c.reference), Actor: c.operation.Actor, Reason: c.operation.Reason})
	})
}

func printRepayment(cmd *cobra.Command, order operator.Order, result operator.RepaymentResult, verb string) error {
	printed := struct {
		operator.RepaymentResult

		Merchant string `json:"merchant"`
		OrderID  string `json:"order_id"`
	}{result, order.Merchant, order.ID}
	if !result.IsRecorded() {
		return printRejection(cmd, printed, repaymentRefusals[result.Outcome])
	}
	if result.Pending > 0 {
		cmd.PrintErrf("Warning: %s of this order is still being refunded. If that succeeds, the buyer is repaid twice, and a case opens.\n",
			i18n.Locale{}.Money(result.Pending, order.Currency))
	}
	if result.Outcome == "exists" {
		verb = "already " + verb
	}
	return printResult(cmd, printed, fmt.Sprintf("%s: refund %s of order %s",
		verb, terminal.Sanitize(result.RefundID), terminal.Sanitize(order.ID)))
}

func newOrdersRecordRepayment() *cobra.Command {
	var again bool
	var c repaymentCommand
	cmd := &cobra.Command{
		Use:   "record-repayment ORDER AMOUNT --reference REFERENCE --reason WHY",
		Short: "Record that the buyer was repaid outside the provider",
		Long: `Records money that you have sent to the buyer yourself, such as by bank transfer.
AMOUNT is a decimal in the order's currency, such as 12.34. It counts as a refund
of the order, and the shop gets refund_notice. It replaces a queued refund of that
amount, or else the newest failed one, and closes its case. No money moves, and
repeating the command with the same --reference changes nothing. Do not record a
refund from the provider's dashboard. Connect as the owner of the schemas.

To correct a record, reverse it and record the right amount under the same
reference.

A refund that the provider has accepted cannot be stopped, so send no money while
one is pending. If you have, the command warns, and that refund's success opens
the case refunded_twice.

Exit code: 0 recorded now or before, 1 failed, 2 nothing was changed: not confirmed,
no such paid order, a refund is being sent or is in doubt, or the amount or
reference is refused.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.withOrder(cmd.Context(), args[0], func(desk *operator.Desk, order operator.Order, repayment operator.Repayment) error {
				amount, err := money.ParseDecimal(args[1], order.Currency)
				if err != nil || amount.Amount < 1 {
					return exitError{exitRefused, fmt.Errorf("AMOUNT must be a decimal above zero in %s, not %q", order.Currency, args[1])}
				}
				if repayment.Amount = amount.Amount; again {
					repayment.Reversals = new(order.CountReversals(repayment.Reference))
				}
				if result, err := desk.CheckRepayment(cmd.Context(), order, repayment); err != nil {
					return err
				} else if !result.IsRecorded() {
					return printRepayment(cmd, order, result, "recorded")
				}
				if awaited := order.SumAwaitedRefunds(); awaited > 0 {
					cmd.PrintErrf(awaitedRefundWarning, i18n.Locale{}.Money(awaited, order.Currency))
				}
				if order.DecideRefundRemedy() == psp.FindEarlierRefund {
					cmd.PrintErrln("Warning:", timeline.MayBeRepaid[i18n.English])
				}
				question := fmt.Sprintf("Record that %s of order %s went back to the buyer.",
					i18n.Locale{}.Money(amount.Amount, amount.Currency), terminal.Sanitize(order.ID))
				if err := c.confirm(cmd, question); err != nil {
					return err
				}
				result, err := desk.RecordRepayment(cmd.Context(), order, repayment)
				if err != nil {
					return err
				}
				return printRepayment(cmd, order, result, "recorded")
			})
		},
	}
	cmd.Flags().BoolVar(&again, "again", false, "record it although the same reference and amount were reversed")
	c.addFlags(cmd)
	return cmd
}

func newOrdersReverseRepayment() *cobra.Command {
	var c repaymentCommand
	cmd := &cobra.Command{
		Use:   "reverse-repayment ORDER --reference REFERENCE --reason WHY",
		Short: "Reverse a recorded repayment that came back or was a mistake",
		Long: `Fails a repayment of record-repayment, because the transfer came back or the record
was a mistake. Its amount can be refunded again, the shop gets refund_failed, and
that case opens. Connect as the owner of the schemas.

Exit code: 0 reversed now or before, 1 failed, 2 nothing was changed: not confirmed,
or no such order or repayment.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			return c.withOrder(cmd.Context(), args[0], func(desk *operator.Desk, order operator.Order, repayment operator.Repayment) error {
				question := fmt.Sprintf("Reverse repayment %s of order %s.",
					terminal.Sanitize(repayment.Reference), terminal.Sanitize(order.ID))
				if err := c.confirm(cmd, question); err != nil {
					return err
				}
				result, err := desk.ReverseRepayment(cmd.Context(), order, repayment)
				if err != nil {
					return err
				}
				return printRepayment(cmd, order, result, "reversed")
			})
		},
	}
	c.addFlags(cmd)
	return cmd
}
