package cli

import (
	"errors"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/operator"
)

var repaymentRefusals = map[string]string{
	"order_not_paid":  "the order is not paid",
	"reference_used":  "that reference has another amount, so reverse it first; or this repayment was reversed, so add --again",
	"charge_needed":   "several payments of the order are owed or written off, so name one with --charge",
	"charge_unknown":  "--charge names no payment of this order",
	"exceeds_payment": "this is more than the buyer paid",
	"gone":            "the order has no repayment with that reference",
}

// repaymentCommand is record-repayment or reverse-repayment.
type repaymentCommand struct {
	orderAction

	repayment operator.Repayment
	again     bool
}

// addReference adds --reference to cmd, and completes c.repayment before cmd runs.
func (c *repaymentCommand) addReference(cmd *cobra.Command) *cobra.Command {
	r := &c.repayment
	cmd.Flags().StringVar(&r.Reference, "reference", "",
		"what identifies the repayment, such as the bank's number of the transfer")
	_ = cmd.MarkFlagRequired("reference")
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		r.Reference, r.Actor, r.Reason = strings.TrimSpace(r.Reference), c.operation.Actor, c.operation.Reason
		if n := utf8.RuneCountInString(r.Reference); n < 1 || n > operator.MaxRepaymentReference {
			return exitError{exitRefused,
				fmt.Errorf("--reference must have 1 to %d characters", operator.MaxRepaymentReference)}
		}
		return run(cmd, args)
	}
	return cmd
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
	if result.Outcome == "exists" {
		verb = "already " + verb
	}
	return printResult(cmd, printed, fmt.Sprintf("%s: refund %s of order %s",
		verb, terminal.Sanitize(result.RefundID), terminal.Sanitize(order.ID)))
}

func newOrdersRecordRepayment() *cobra.Command {
	var c repaymentCommand
	cmd := c.complete(&cobra.Command{
		Use:   "record-repayment ORDER AMOUNT --reference REFERENCE --reason WHY",
		Short: "Record that the buyer was repaid outside the provider",
		Long: `Records money that you have sent to the buyer yourself, such as by bank transfer.
AMOUNT is a decimal in the payment's currency, such as 12.34. It counts as a refund
of the payment that is owed or written off, or else of the order's own, and pays
its debt first. For the order's own payment, the shop gets refund_notice. It
replaces a queued refund of that amount, or else the newest failed one. No money
moves, and repeating the command with the same --reference changes nothing. Do not
record a refund from the provider's dashboard. Connect as the owner of the schemas.

To correct a record, reverse it and record the right amount under the same
reference.

A refund that has reached the provider cannot be stopped, so send no money while
one has no result. If you have, the command warns, and that refund's success opens
the case refunded_twice.

Exit code: 0 recorded now or before, 1 failed, 2 nothing was changed: not confirmed,
no such paid order, --charge is needed, or the amount or reference is refused.`,
		Args: cobra.ExactArgs(2),
	}, c.record)
	cmd.Flags().StringVar(&c.repayment.ChargeID, "charge", "",
		"the payment that was repaid; needed only if several are owed or written off")
	cmd.Flags().BoolVar(&c.again, "again", false, "record it although the same reference and amount were reversed")
	return c.addReference(cmd)
}

func (c *repaymentCommand) record(cmd *cobra.Command, args []string) error {
	order, repayment := c.order, c.repayment
	currency := order.FindCurrency(repayment.ChargeID)
	if currency == "" {
		return exitError{exitRefused, errors.New("the order has payments in several currencies: name one with --charge")}
	}
	amount, err := money.ParseDecimal(args[0], currency)
	if err != nil || amount.Amount < 1 {
		return exitError{exitRefused,
			fmt.Errorf("AMOUNT must be a decimal above zero in %s, not %q", currency, args[0])}
	}
	if repayment.Amount = amount.Amount; c.again {
		repayment.Reversals = new(order.CountReversals(repayment.Reference))
	}
	checked, err := c.desk.CheckRepayment(cmd.Context(), order, repayment)
	if err != nil {
		return err
	} else if !checked.IsRecorded() {
		return printRepayment(cmd, order, checked, "recorded")
	}
	repayment.ChargeID = checked.ChargeID
	question := describeRepayment(cmd, order, repayment, checked.Pending)
	if err := c.confirm(cmd, question); err != nil {
		return err
	}
	result, err := c.desk.RecordRepayment(cmd.Context(), order, repayment)
	if err != nil {
		return err
	}
	return printRepayment(cmd, order, result, "recorded")
}

// describeRepayment returns what the operator must confirm, and warns if the buyer may have that money already.
func describeRepayment(cmd *cobra.Command, order operator.Order, repayment operator.Repayment, pending int64) string {
	account, which := order.FindAccount(repayment.ChargeID), "the extra payment "+repayment.ChargeID+" of order"
	if order.PaidChargeID != nil && account.ChargeID == *order.PaidChargeID {
		which = "order"
	}
	if pending > 0 {
		cmd.PrintErrf("Warning: %s of this payment is still being refunded. If that succeeds, the buyer is repaid "+
			"twice, and a case opens.\n", i18n.Locale{}.Money(pending, account.Currency))
	}
	if account.MayBeRepaid() {
		cmd.PrintErrln("Warning: the provider reports that money has gone back already. Check its dashboard.")
	}
	if account.WrittenOff > 0 {
		cmd.PrintErrf("Warning: %s is written off. If that was this transfer, run `payonce cases reopen` first, "+
			"or it goes on lowering what can be refunded.\n", amount(account.WrittenOff, account.Currency))
	}
	return terminal.Sanitize(fmt.Sprintf("Record that %s of %s %s went back to the buyer.",
		i18n.Locale{}.Money(repayment.Amount, account.Currency), which, order.ID))
}

func newOrdersReverseRepayment() *cobra.Command {
	var c repaymentCommand
	return c.addReference(c.complete(&cobra.Command{
		Use:   "reverse-repayment ORDER --reference REFERENCE --reason WHY",
		Short: "Reverse a recorded repayment that came back or was a mistake",
		Long: `Fails a repayment of record-repayment, because the transfer came back or the record
was a mistake. Its amount is then owed, the shop gets refund_failed, and a case
opens. If nothing is owed, withdraw the debt with "orders deliver".
Connect as the owner of the schemas.

Exit code: 0 reversed now or before, 1 failed, 2 nothing was changed: not confirmed,
or no such order or repayment.`,
		Args: cobra.ExactArgs(1),
	}, c.reverse))
}

func (c *repaymentCommand) reverse(cmd *cobra.Command, _ []string) error {
	order, repayment := c.order, c.repayment
	question := fmt.Sprintf("Reverse repayment %s of order %s.",
		terminal.Sanitize(repayment.Reference), terminal.Sanitize(order.ID))
	if err := c.confirm(cmd, question); err != nil {
		return err
	}
	result, err := c.desk.ReverseRepayment(cmd.Context(), order, repayment)
	if err != nil {
		return err
	}
	return printRepayment(cmd, order, result, "reversed")
}
