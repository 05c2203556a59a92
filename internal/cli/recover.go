package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/config/units"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/orderlist"
)

// recoverCall is one run of payonce recover.
type recoverCall struct {
	manualAction

	sinceText, ordersFile, merchant, automatic string
	dryRun, end, force                         bool
	wait                                       time.Duration

	since    time.Time
	orderIDs []string
	warnings []string
}

func newRecover() *cobra.Command {
	var c recoverCall
	cmd := &cobra.Command{
		Use:   "recover",
		Short: "Show and control recovery after a failover or restore",
		Long: `Reports the recovery window, the payments and refunds recovered in it, and what
you must repeat by hand. Running servers do the look-ups. Connect as the
database's owner. The runbook is docs/failover.md.

Only --dry-run calls the providers itself. It needs the provider settings and
--merchants of serve.

An ambiguous value in --orders is looked up in every reading, with a warning.
Broken JSON and IDs that a spreadsheet has rounded are refused.

Exit code: 0 done, 1 failed, 2 not confirmed, --wait ran out, or --end left the
window open because payonce has proof of a loss.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := c.readInput(); err != nil {
				return err
			}
			return c.withDesk(cmd.Context(), func(desk *operator.Desk) error { return c.run(cmd, desk) })
		},
	}
	flags := cmd.Flags()
	c.databaseFlags(flags)
	c.merchantsFlag(flags)
	c.prefixFlag(flags)
	flags.StringVar(&c.sinceText, "since", "", "open a window for commits lost after this time: 2026-01-02T15:04:05Z, or 2h for two hours ago")
	flags.StringVar(&c.ordersFile, "orders", "", "look up the order IDs in this file: a list, JSON or a table with a column order_id, up to 64 MiB")
	flags.StringVar(&c.merchant, "merchant", "", "the merchant of --orders, if there are several")
	flags.BoolVar(&c.dryRun, "dry-run", false, "list what the providers' event lists and --orders would add, and record none of it")
	flags.DurationVar(&c.wait, "wait", 0, "show progress until all queued orders are checked and all lists are read, for at most this long")
	flags.BoolVar(&c.end, "end", false, "declare that nothing was lost, and end the window now")
	flags.BoolVar(&c.force, "force", false, "with --end, end the window although payonce has proof of a loss")
	flags.StringVar(&c.automatic, "automatic", "", "on or off: whether a crash, failover or restore opens a window by itself")
	flags.BoolVar(&c.yes, "yes", false, "do not ask before --end")
	addFormatFlags(cmd, formatJSON)
	for _, other := range []string{"since", "orders", "wait"} {
		cmd.MarkFlagsMutuallyExclusive("end", other)
	}
	for _, other := range []string{"end", "automatic", "wait"} {
		cmd.MarkFlagsMutuallyExclusive("dry-run", other)
	}
	return cmd
}

func (c *recoverCall) readInput() (err error) {
	if !slices.Contains([]string{"", "on", "off"}, c.automatic) {
		return errors.New("--automatic must be on or off")
	}
	if c.force && !c.end {
		return errors.New("--force needs --end")
	}
	if c.sinceText != "" {
		now := time.Now()
		c.since, _ = time.Parse(time.RFC3339, c.sinceText) // the zero time is refused below
		if ago, err := units.ParseDuration(c.sinceText); err == nil {
			c.since = now.Add(-ago)
		}
		if !c.since.Before(now) || c.since.Before(now.AddDate(-1, 0, 0)) {
			return errors.New("--since must be within the past year: a time with its zone (2026-01-02T15:04:05+08:00) or a duration (2h)")
		}
	}
	if c.ordersFile != "" {
		if err = c.readOrders(); err != nil {
			return fmt.Errorf("--orders: %w", err)
		}
	}
	return nil
}

func (c *recoverCall) readOrders() error {
	file, err := os.Open(c.ordersFile)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()
	c.orderIDs, c.warnings, err = orderlist.Read(file)
	return err
}

func (c *recoverCall) run(cmd *cobra.Command, desk *operator.Desk) error {
	ctx := cmd.Context()
	window, err := desk.GetRecovery(ctx)
	if err == nil && c.orderIDs != nil {
		if err = chooseMerchant(ctx, desk, &c.merchant); err == nil {
			err = c.warnOfOrderIDs(cmd, desk)
		}
	}
	if err != nil {
		return err
	}
	if c.dryRun {
		return c.preview(cmd, desk, window)
	}
	if err := c.applyChanges(cmd, desk, window); err != nil {
		return err
	}
	errWait := c.awaitLookups(cmd, desk)
	report, err := desk.ReportRecovery(ctx)
	if err != nil {
		return err
	}
	err = printDocument(cmd, report, report.Recovered, func(out io.Writer) error { return printRecovery(out, report) })
	return cmp.Or(err, errWait)
}

// chooseMerchant sets --merchant if it was omitted and only one merchant exists. It refuses an unknown merchant.
func chooseMerchant(ctx context.Context, desk *operator.Desk, merchant *string) error {
	names, err := desk.ListMerchants(ctx)
	if *merchant == "" && len(names) == 1 {
		*merchant = names[0]
	}
	if err == nil && !slices.Contains(names, *merchant) {
		return errors.New("the file needs --merchant with a name that payonce apikey list shows")
	}
	return err
}

// warnOfOrderIDs warns if the IDs in the --orders file do not look like the merchant's order IDs. If the operator
// exported the wrong column, the providers would find no payment for those IDs, as if nothing had been lost.
func (c *recoverCall) warnOfOrderIDs(cmd *cobra.Command, desk *operator.Desk) error {
	recent, err := desk.ListRecentOrderIDs(cmd.Context(), c.merchant)
	if err == nil && len(recent) == 0 {
		c.warnings = append(c.warnings, fmt.Sprintf("the merchant has no orders to compare the file with; check that its IDs look like %q", c.orderIDs[0]))
	} else if len(recent) > 0 && !orderlist.ResembleAny(c.orderIDs, recent) {
		c.warnings = append(c.warnings, fmt.Sprintf("no ID in the file looks like this merchant's order IDs: it has %q, and a recent order is %q",
			c.orderIDs[0], recent[0]))
	}
	for _, warning := range c.warnings {
		cmd.PrintErrln("Warning: " + warning + ".")
	}
	return err
}

func (c *recoverCall) applyChanges(cmd *cobra.Command, desk *operator.Desk, window *operator.RecoveryWindow) (err error) {
	ctx := cmd.Context()
	switch {
	case !c.since.IsZero():
		err = desk.OpenRecovery(ctx, c.since)
	case c.orderIDs != nil && !window.IsOpen():
		err = errors.New("no recovery window is open: add --since")
	case c.end && (window.IsOpen() || window.IsBusy()):
		err = c.endWindow(cmd, desk)
	}
	if err == nil && c.automatic != "" {
		err = desk.SetAutomaticRecovery(ctx, c.automatic == "on")
	}
	if err != nil {
		return err
	}
	return desk.QueueLookups(ctx, c.merchant, c.orderIDs)
}

func (c *recoverCall) endWindow(cmd *cobra.Command, desk *operator.Desk) error {
	report, err := desk.ReportRecovery(cmd.Context())
	if err != nil || report.Window == nil {
		return err
	}
	proof := describeProof(report.Window.Verdict, len(report.Recovered) > 0)
	if proof != "" && !c.force {
		return rejectToEnd(proof)
	}
	if report.Window.IsBusy() {
		cmd.PrintErrln("Orders or lists have not been checked yet, so payonce may not know of a loss. Go on only if the failover was synchronous.")
	}
	question := cmp.Or(proof, "This declares that nothing was lost. If commits were lost, a charge or refund can then be paid twice.")
	if err := c.confirm(cmd, question); err != nil {
		return err
	}
	verdict, err := desk.EndRecovery(cmd.Context()) // The final report states the verdict.
	if proof = describeProof(verdict, false); err != nil || proof == "" || c.force {
		return err
	}
	// EndRecovery found evidence of lost commits that the report did not show. It has ended the recovery window anyway,
	// so open the window again.
	return cmp.Or(desk.OpenRecovery(cmd.Context(), report.Window.Since), rejectToEnd(proof))
}

func rejectToEnd(proof string) error {
	return exitError{exitRefused, errors.New("the window stays open. " + proof + " To end it anyway, add --force")}
}

func (c *recoverCall) awaitLookups(cmd *cobra.Command, desk *operator.Desk) error {
	if c.wait <= 0 {
		return nil
	}
	for deadline, last := time.After(c.wait), ""; ; {
		window, err := desk.GetRecovery(cmd.Context())
		if err != nil || !window.IsBusy() {
			return err
		}
		if progress := describeProgress(window); progress != last {
			cmd.PrintErrln(progress)
			last = progress
		}
		select {
		case <-time.After(time.Second):
		case <-deadline:
			orders, err := desk.ListWaitingOrders(cmd.Context())
			if err != nil {
				return err
			}
			if len(orders) > 0 {
				cmd.PrintErrln("The first waiting orders: " + terminal.Sanitize(strings.Join(orders, ", ")))
			}
			return exitError{exitFound, errors.New("orders or lists are still waiting. That is normal in the first minute of a window. " +
				"After that, check that a server runs, and see the errors that payonce recover lists")}
		}
	}
}
