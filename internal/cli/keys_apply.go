package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/operator/decisions"
)

// applying implements payonce keys apply.
type applying struct {
	manualAction

	preview bool
}

// applied is the outcome of a row whose decision was carried out.
const applied guard.Outcome = "done"

// rowResult is the preview or the result of one decision.
type rowResult struct {
	Line    int           `json:"line"`
	Scope   string        `json:"scope"`
	Key     string        `json:"key"`
	Action  string        `json:"action"`
	Status  int           `json:"status,omitempty"`
	Body    string        `json:"body,omitempty"`
	Outcome guard.Outcome `json:"outcome"`
	Remark  string        `json:"remark"`
}

var rowResults = list[rowResult]{
	"decisions", "first", "LINE\tSCOPE\tKEY\tACTION\tOUTCOME\tREMARK",
	func(r rowResult) []string {
		if r.Status != 0 {
			r.Action = fmt.Sprintf("%s %d %.200s", r.Action, r.Status, r.Body)
		}
		return []string{strconv.Itoa(r.Line), r.Scope, r.Key, r.Action, string(r.Outcome), orDash(r.Remark)}
	},
}

var obstacles = map[guard.Outcome]string{
	guard.Gone:          "There is no such key. It was released for good, or its scope or name was changed.",
	guard.Completed:     "The key has its response already.",
	guard.Held:          "A request holds the key.",
	guard.StaleAttempt:  "Another attempt has run since. Check the provider again.",
	operator.Recent:     "A charge may still appear at the provider. Check again later, or give --recent.",
	operator.Unfinished: "The key has no response to forget. Release or resolve it.",
	operator.OfPayment:  "The key belongs to the payment API. Use payonce keys resolve.",
}

func newKeysApply() *cobra.Command {
	var a applying
	cmd := &cobra.Command{
		Use:   "apply FILE --reason WHY",
		Short: "Release, resolve or forget the keys in a CSV file, after a preview",
		Long: `Shows what the decisions in a CSV file would do, and asks before it applies
them. Export keys with payonce keys list --csv, keep the columns scope, key
and attempt, and add these:

  action        release, resolve, forget, or empty to leave the key alone
  status        with resolve: the status that retries get
  body          with resolve: their body
  content_type  optional; the default is application/json
  reason        optional; replaces --reason for this row

A key is skipped if another attempt has run since the export, so it is safe to
apply a file again. docs/charged-but-no-order.md has the procedure.

Exit code: 0 done, 1 failed, 2 not confirmed, or some decisions were skipped.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			file, err := os.Open(args[0])
			if err != nil {
				return err
			}
			defer func() { _ = file.Close() }()
			rows, undecided, err := decisions.Read(file)
			if err != nil || len(rows) == 0 {
				return fmt.Errorf("%s: %w", args[0], cmp.Or(err, errors.New("no row has an action")))
			}
			return a.withDesk(cmd.Context(), func(desk *operator.Desk) error { return a.decide(cmd, desk, rows, undecided) })
		},
	}
	a.flags(cmd)
	cmd.Flags().BoolVar(&a.preview, "preview", false, "only show what would be done")
	cmd.Flags().BoolVar(&a.recent, "recent", false,
		"also release, forget or decline keys whose last attempt may have run in the past hour")
	return cmd
}

func (a *applying) decide(cmd *cobra.Command, desk *operator.Desk, rows []decisions.Row, undecided int) error {
	results := make([]rowResult, len(rows))
	ready := map[string]int{}
	for i, row := range rows {
		outcome, key, err := desk.Preview(cmd.Context(), row.Decision)
		if err != nil {
			return decisions.AtLine(row.Line, err)
		}
		remark := obstacles[outcome]
		if outcome == operator.Ready || outcome == operator.Recent && a.recent {
			outcome, remark = operator.Ready, warnOfNote(key, row.Action)
			ready[row.Action]++
		}
		if row.Ignored != "" {
			remark = strings.TrimSpace(remark + " Ignored: " + row.Ignored)
		}
		response, _ := row.Check(operator.Request) // reading the file has checked it
		results[i] = rowResult{
			row.Line, row.Scope, row.Key, row.Action, response.Status, string(response.Body), outcome, remark,
		}
	}
	summary := fmt.Sprintf("To resolve: %d. To release: %d. To forget: %d. To skip: %d. Without an action: %d.",
		ready["resolve"], ready["release"], ready["forget"], countSkipped(results), undecided)
	if a.preview || len(ready) == 0 {
		return printRowResults(cmd, results, summary+" Nothing was changed.")
	}
	if !a.yes {
		if err := rowResults.printTable(cmd.ErrOrStderr(), results, 0); err != nil {
			return err
		}
	}
	if ready["resolve"] > 0 {
		summary += "\nEvery retry of a resolved key gets its stored response."
	}
	if ready["release"]+ready["forget"] > 0 {
		summary += "\nA retry of a released or forgotten key moves money again."
	}
	if err := a.confirm(cmd, "\n"+summary); err != nil {
		return err
	}
	return a.apply(cmd, desk, rows, results)
}

func (a *applying) apply(cmd *cobra.Command, desk *operator.Desk, rows []decisions.Row, results []rowResult) error {
	done := 0
	for i, row := range rows {
		if results[i].Outcome != operator.Ready {
			continue
		}
		row.Actor, row.Reason = a.operation.Actor, cmp.Or(row.Reason, a.operation.Reason)
		switch ended, err := desk.Decide(cmd.Context(), row.Decision); {
		case err != nil:
			cmd.PrintErrf("Stopped at line %d, after %s. It is safe to apply the file again.\n",
				row.Line, formatCount(done, "key"))
			return err
		case ended.Outcome == guard.Taken:
			results[i].Outcome = applied
			done++
		default:
			results[i].Outcome, results[i].Remark = ended.Outcome, obstacles[ended.Outcome]
		}
	}
	return printRowResults(cmd, results, fmt.Sprintf("Done: %d. Skipped: %d.", done, countSkipped(results)))
}

func countSkipped(results []rowResult) (count int) {
	for _, result := range results {
		if result.Outcome != operator.Ready && result.Outcome != applied {
			count++
		}
	}
	return count
}

func printRowResults(cmd *cobra.Command, results []rowResult, summary string) error {
	if err := rowResults.print(cmd, results, 0); err != nil {
		return err
	}
	cmd.PrintErrln("\n" + summary)
	if countSkipped(results) > 0 {
		return exitError{code: exitRefused}
	}
	return nil
}
