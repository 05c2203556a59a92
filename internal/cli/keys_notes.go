package cli

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/cli/terminal"
	"github.com/payonce/payonce/internal/operator"
)

const (
	noteDropped = "The note is deleted, so no reconciler will look for a charge."
	noteMoved   = "No reconciler will look for a charge. Searches still find the note for 90 days."
	noteKept    = "The reconciler still checks this key, and refunds a charge that your application has not recorded."
)

// warnOfNote returns what an action means for a key's note, or "" if it has none.
func warnOfNote(key *operator.Key, action string) string {
	switch {
	case key.Note == nil:
		return ""
	case action == "resolve":
		return noteKept
	case action == "release":
		return noteMoved
	}
	return noteDropped
}

// bindAttempt ties a decision to --attempt, or else to the attempt that the prompt shows, and prints its risks.
func (b *manualAction) bindAttempt(cmd *cobra.Command, story operator.KeyTimeline) (err error) {
	key := story.Key
	switch {
	case story.IsOfPayments() && b.attempt != "":
		return errors.New("--attempt is for keys of a package or the proxy, and this one belongs to the payment API")
	case story.IsOfPayments():
		return nil
	}
	if warning := warnOfNote(key, cmd.Name()); warning != "" {
		cmd.PrintErrln(warning)
	}
	if b.operation.Fence = key.Fence; b.attempt != "" {
		b.operation.Fence, err = operator.ParseAttempt(b.attempt)
	}
	return err
}

func newKeysEraseNote() *cobra.Command {
	var b manualAction
	cmd := &cobra.Command{
		Use:   "erase-note SCOPE KEY --reason WHY",
		Short: "Delete a key's note, which ends its reconciling",
		Long: `Deletes a key's note, also after a release, and logs that. The key and its
response stay. No reconciler will look for its charge, so check the provider.
` + keysHelp + `

Exit code: 0 done, 1 failed, 2 nothing was changed: not confirmed, or no note.`,
		Args: cobra.ExactArgs(2),
		RunE: func(cmd *cobra.Command, args []string) (err error) {
			b.operation.Scope, b.operation.Key = args[0], args[1]
			question := fmt.Sprintf("Key %s of scope %s: %s",
				terminal.Sanitize(args[1]), terminal.Sanitize(args[0]), noteDropped)
			if err := b.confirm(cmd, question); err != nil {
				return err
			}
			return b.withDesk(cmd.Context(), func(desk *operator.Desk) error {
				result := struct {
					Scope  string `json:"scope"`
					Key    string `json:"key"`
					Erased bool   `json:"erased"`
				}{Scope: args[0], Key: args[1]}
				if result.Erased, err = desk.EraseNote(cmd.Context(), b.operation); err != nil {
					return err
				}
				if !result.Erased {
					return printRejection(cmd, result, "there is no such key with a note")
				}
				return printResult(cmd, result, noteDropped)
			})
		},
	}
	b.flags(cmd)
	return cmd
}
