package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"strings"
	"unicode/utf8"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/config/textfile"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/providers/psp"
)

func newCasesDeliver() *cobra.Command {
	var b manualAction
	var account string
	cmd := &cobra.Command{
		Use:   "deliver CASE --account FILE",
		Short: "Redirect an undeliverable refund to another account",
		Long: `Redirects the refund of a refund_undelivered case to another account. FILE
holds the provider's own fields as a JSON object; docs/psp/wechat.md lists WeChat
Pay's. The case closes when the refund arrives. If it goes to your own account,
the buyer is still owed it, and the case refund_failed says so.

The providers are configured by the environment, as for serve. ` + casesHelp + `

Exit code: 0 redirected now or before, 1 failed or the result is unknown, 2 nothing
was changed: not confirmed, no such open case, or the account is rejected. After
exit code 1, do not repay the buyer in another way. Running the command again is safe.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			fields, err := readAccount(cmd, account)
			if err != nil {
				return err
			}
			return b.withCase(cmd, args[0], func(desk *operator.Desk, c operator.Case) error {
				return b.deliver(cmd, desk, c, fields)
			})
		},
	}
	b.databaseFlags(cmd.Flags())
	b.merchantsFlag(cmd.Flags())
	cmd.Flags().StringVar(&account, "account", "", "JSON file with the account, in the provider's format")
	cmd.Flags().StringVar(&b.operation.Actor, "actor", accountName(), "operator's name, for the audit log")
	cmd.Flags().BoolVar(&b.yes, "yes", false, "skip the confirmation prompt")
	_ = cmd.MarkFlagRequired("account")
	return cmd
}

// readAccount reads an account from a JSON file. Its errors never quote the file, which holds bank
// details.
func readAccount(cmd *cobra.Command, path string) (map[string]string, error) {
	content, err := textfile.Read(path)
	if err != nil {
		return nil, fmt.Errorf("read the account: %w", err)
	}
	var fields map[string]string
	if json.Unmarshal(content, &fields) != nil || len(fields) == 0 {
		return nil, fmt.Errorf(`%s is not a JSON object of strings in UTF-8, such as {"type":"MERCHANT_BANK_CARD"}`, path)
	}
	// A damaged name must not reach the bank. The provider may not need that field, so only its adapter refuses.
	maps.DeleteFunc(fields, func(name, value string) bool {
		isDamaged := strings.ContainsRune(value, utf8.RuneError)
		if isDamaged {
			cmd.PrintErrf("Warning: %s: ignoring %q, which is not UTF-8: save the file as UTF-8\n", path, name)
		}
		return isDamaged
	})
	return fields, nil
}

func (b *manualAction) deliver(
	cmd *cobra.Command, desk *operator.Desk, c operator.Case, fields map[string]string,
) error {
	if c.Kind != "refund_undelivered" || c.ResolvedAt != nil {
		return printRejection(cmd, c, fmt.Sprintf("case %d is not an open refund_undelivered case", c.ID))
	}
	refundID, _ := c.Detail["refund_id"].(string)
	order, err := desk.Order(cmd.Context(), c.Merchant, c.OrderID)
	if err != nil {
		return err
	}
	if err := b.confirm(cmd, fmt.Sprintf("Send refund %s of order %s to the account in the file.",
		terminal.Sanitize(refundID), terminal.Sanitize(order.ID))); err != nil {
		return err
	}
	service, done, err := b.service(cmd.Context())
	if err != nil {
		return err
	}
	defer done()
	result, err := service.Deliver(cmd.Context(), order.Merchant, refundID, fields)
	if err != nil {
		return err
	}
	reason := terminal.Sanitize(strings.TrimSpace(result.Code + " " + result.Message))
	isUnsent := errors.Is(result.Err, psp.ErrNotRedirected)
	isOnItsWay := result.Verdict == psp.Pending || result.Verdict == psp.Succeeded
	switch {
	case result.Destination == psp.Undelivered:
		return exitError{exitRefused, fmt.Errorf("nothing was changed: the redirect was rejected: %s", reason)}
	case isUnsent && result.Verdict == psp.Terminal:
		return exitError{exitRefused, fmt.Errorf("nothing was changed: the refund has failed at the provider: %s", reason)}
	case isUnsent && !isOnItsWay:
		return fmt.Errorf("nothing was sent, because the provider did not report the refund's status (%s): "+
			"run the command again", cmp.Or(reason, "no response"))
	case isUnsent:
		cmd.PrintErrln("Warning: the refund had been redirected before, so the account in this file was not sent.")
	}
	// This schedules a status query and journals who redirected the refund.
	_, err = desk.MakeDue(cmd.Context(), order, "", refundID, b.operation.Actor)
	if !isOnItsWay {
		return errors.Join(fmt.Errorf("the result is unknown (%s): the money may be on its way, so do not repay the buyer "+
			"in another way; run the command again with the same file", cmp.Or(reason, "no response")), err)
	}
	_, errPrint := fmt.Fprintf(cmd.OutOrStdout(), "refund %s is on its way (%s)\n", refundID, result.Verdict)
	return errors.Join(err, errPrint)
}
