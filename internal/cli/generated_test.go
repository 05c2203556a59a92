package cli

import (
	"cmp"
	_ "embed"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/payonce/payonce/internal/testkit/generated"
)

//go:embed testdata/output-formats.md.in
var outputFormats string

func TestGeneratedCLI(t *testing.T) {
	t.Parallel()
	generated.Page(t, "cli", "Commands and settings", append([]string{outputFormats}, renderHelp(newRoot())...)...)
}

func renderHelp(cmd *cobra.Command) []string {
	if cmd.Hidden {
		return nil
	}
	if actor := cmd.Flags().Lookup("actor"); actor != nil {
		actor.DefValue = "$USER" // the real default differs between machines
	}
	help := cmd.UseLine() + "\n\n" + cmp.Or(cmd.Long, cmd.Short) + "\n\n" + cmd.LocalFlags().FlagUsages()
	blocks := []string{"## " + cmd.CommandPath(), "```text\n" + strings.TrimSpace(help) + "\n```"}
	for _, child := range cmd.Commands() {
		blocks = append(blocks, renderHelp(child)...)
	}
	return blocks
}
