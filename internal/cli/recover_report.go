package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/payments/recovery"
	"github.com/payonce/payonce/internal/providers/psp"
)

var recoveredList = list[operator.RecoveredMovement]{
	what: "payments or refunds", head: "MERCHANT\tORDER\tKIND\tPROVIDER\tREFERENCE\tAMOUNT",
	row: func(m operator.RecoveredMovement) []string {
		return []string{cmp.Or(m.Merchant, "(unproven)"), orDash(m.OrderID), m.Kind, m.Provider, m.Number, amount(m.Amount, m.Currency)}
	},
}

var outstandingList = list[operator.Outstanding]{
	what: "lists or orders", head: "MERCHANT\tPROVIDER\tOUTSTANDING\tLAST ERROR",
	row: func(o operator.Outstanding) []string {
		what := "event list"
		if o.Orders > 0 {
			what = fmt.Sprintf("orders: %d", o.Orders)
		}
		return []string{cmp.Or(o.Merchant, "(shared account)"), o.Provider, what, orDash(o.Error)}
	},
}

const refundsStayCautious = "\nRefunds of earlier payments therefore follow the rules for lost commits (docs/reference/lost-commits.md)."

var verdictTexts = map[operator.LossVerdict]string{
	operator.Harmless:     "It was declared harmless: nothing was lost, and nothing has to be repeated.",
	operator.MissedCommit: "It is not harmless: a server found one of its commits missing." + refundsStayCautious,
	operator.Adopted:      "It is not harmless: a provider reported a payment or refund that the database did not have." + refundsStayCautious,
	operator.TookOver:     "It is not harmless: it took over an earlier window that was still open." + refundsStayCautious,
}

const endedTooEarly = "Warning: the window was ended early, so a retry of a lost charge can now debit the buyer twice.\n" +
	"To open it again, run: payonce recover --since "

const endIfPlanned = `
If this was a planned switch that lost nothing, such as an upgrade of PostgreSQL or a failover to a synchronous
standby, run payonce recover --end now, and repeat nothing. After any other restore, leave the window open.
`

const manualSteps = `
Open cases: %d (payonce cases list).

Repeat what was done between %s and %s, in this order:
`

func describeProgress(window *operator.RecoveryWindow) string {
	progress := fmt.Sprintf("Orders: %d checked, %d waiting", window.Checked, window.Waiting)
	var unread []string
	for _, o := range window.Outstanding {
		if o.Orders == 0 && !slices.Contains(unread, o.Provider) {
			unread = append(unread, o.Provider)
		}
	}
	if len(unread) > 0 {
		progress += "; unread event lists: " + strings.Join(unread, ", ")
	}
	switch {
	case window.EndsAfter == nil:
		return progress + ". No server has begun yet: payonce serve does the look-ups."
	case !window.Swept:
		return progress + ", more are being queued."
	}
	return progress + "."
}

// describeProof returns a warning against ending the recovery window if there is proof that commits were lost.
// Otherwise, it returns "".
func describeProof(verdict operator.LossVerdict, hasRecovered bool) string {
	const proven = " Ending the window now lets a retry pay a lost charge or refund twice. Left open, it ends by itself."
	switch {
	case verdict == operator.MissedCommit:
		return "Commits were lost: a server found one of its commits missing." + proven
	case verdict == operator.Adopted || hasRecovered:
		return "Commits were probably lost: a provider reported a payment or refund that the database did not have." + proven
	}
	return ""
}

func printRecovery(out io.Writer, report operator.RecoveryReport) error {
	window := report.Window
	lines := []string{"No recovery window is open."}
	if window.IsOpen() {
		var lists []string
		for _, name := range window.Listed {
			lists = append(lists, terminal.Sanitize(strings.TrimSuffix(name, "/")))
		}
		lines = []string{
			"A recovery window has been open since " + at(window.DetectedAt) + ".", "Earliest end: " + atOrDash(window.EndsAfter),
			describeProgress(window), "Provider event lists read: " + cmp.Or(strings.Join(lists, ", "), "none yet"),
		}
	} else if window != nil {
		lines = append(lines, "The last one ended at "+at(*window.EndedAt)+".")
	}
	if window != nil && window.Verdict != "" {
		lines = append(lines, verdictTexts[window.Verdict])
	}
	if window.EndedDespiteLoss() {
		lines = append(lines, endedTooEarly+at(window.Since))
	}
	if !report.Automatic {
		lines = append(lines, "Automatic recovery is off: after a restore, run payonce recover --since.")
	}
	if _, err := fmt.Fprintln(out, strings.Join(lines, "\n")); err != nil || window == nil || window.Verdict == operator.Harmless && !window.IsBusy() {
		return err
	}
	if len(window.Outstanding) > 0 {
		_, err := fmt.Fprintln(out, "\nThese stay in recovery until their provider responds:")
		if err = cmp.Or(err, outstandingList.printTable(out, window.Outstanding, 0)); err != nil {
			return err
		}
	}
	errTable := printRecovered(out, "\nRecovered from the providers", report.Recovered)
	steps := fmt.Sprintf(manualSteps, report.OpenCases, at(window.Since), at(window.DetectedAt))
	for _, change := range casetext.UnreportedChanges {
		steps += "  - " + change.What + "\n"
	}
	if window.IsOpen() && window.Verdict == "" && len(report.Recovered) == 0 {
		steps += endIfPlanned
	}
	_, err := io.WriteString(out, steps)
	return cmp.Or(errTable, err)
}

func printRecovered(out io.Writer, title string, found []operator.RecoveredMovement) error {
	if _, err := fmt.Fprintf(out, "%s: %d\n", title, len(found)); err != nil || len(found) == 0 {
		return err
	}
	return recoveredList.printTable(out, found, 0)
}

// preview implements --dry-run: it prints the payments and refunds that the providers have and the database lacks. If
// one provider fails, the results of the others are still printed.
func (c *recoverCall) preview(cmd *cobra.Command, desk *operator.Desk, window *operator.RecoveryWindow) error {
	if c.since.IsZero() && window.IsOpen() {
		c.since = window.Since
	}
	if c.since.IsZero() && c.orderIDs == nil {
		return errors.New("no recovery window is open: --dry-run needs --since or --orders")
	}
	if c.since.IsZero() {
		cmd.PrintErrln("Warning: without --since or an open window no event list is read, so lost Stripe payments and refunds are not found.")
	}
	service, done, err := c.service(cmd.Context())
	if err != nil {
		return err
	}
	defer done()
	found := map[operator.RecoveredMovement]bool{}
	err = errors.Join(c.previewEvents(cmd.Context(), desk, service, found), c.previewOrders(cmd.Context(), service, found))
	missing := slices.AppendSeq([]operator.RecoveredMovement{}, maps.Keys(found))
	slices.SortFunc(missing, func(a, b operator.RecoveredMovement) int {
		return slices.Compare(recoveredList.row(a), recoveredList.row(b))
	})
	return errors.Join(err, printDocument(cmd, map[string]any{"missing": missing, "complete": err == nil && !c.since.IsZero()}, missing, func(out io.Writer) error {
		return printRecovered(out, "Dry run. Missing from the database", missing)
	}))
}

func (c *recoverCall) previewEvents(ctx context.Context, desk *operator.Desk, service *payments.Service, found map[operator.RecoveredMovement]bool) (failed error) {
	if c.since.IsZero() {
		return nil
	}
	for account, prefix := range service.NumberPrefixes() {
		for _, provider := range service.ProvidersOf(account) {
			err := recovery.New(service, newWarningLog()).ListEvents(ctx, account, provider, c.since, func(n psp.Notification) error {
				movement, missing, err := desk.FindUnrecorded(ctx, account, provider, prefix, n)
				if missing {
					found[movement] = true
				}
				return err
			})
			if err != nil {
				failed = errors.Join(failed, fmt.Errorf("%s: %w", cmp.Or(account, "shared account"), err))
			}
		}
	}
	return failed
}

func (c *recoverCall) previewOrders(ctx context.Context, service *payments.Service, found map[operator.RecoveredMovement]bool) (failed error) {
	for _, orderID := range c.orderIDs {
		lookup, err := recovery.New(service, newWarningLog()).LookUp(ctx, c.merchant, orderID, true)
		if err != nil {
			return err
		}
		if failed == nil && len(lookup.Unchecked) > 0 {
			failed = fmt.Errorf("the list is incomplete: %s did not respond, first for order %q", strings.Join(lookup.Unchecked, ", "), orderID)
		}
		for _, paid := range lookup.Payments {
			movement := operator.RecoveredMovement{
				OrderID: orderID, Kind: "charge", Provider: paid.Provider, Number: paid.Number, Amount: paid.Money.Amount, Currency: paid.Money.Currency,
			}
			if paid.Verified {
				movement.Merchant = c.merchant
			}
			found[movement] = true
		}
	}
	return failed
}
