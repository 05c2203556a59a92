package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/cli/terminal"
)

func TestHelpFitsATerminal(t *testing.T) {
	t.Parallel()
	visitCommands(newRoot(), func(cmd *cobra.Command, path []string) {
		help := fitHelp(cmd, 80)
		for line := range strings.SplitSeq(help, "\n") {
			require.LessOrEqual(t, terminal.MeasureText(line), 80, "%v: %s", path, line)
		}
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			require.True(t, flag.Hidden || strings.Contains(help, "\n  --"+flag.Name) || flag.Shorthand != "", flag.Name)
		})
		if cmd.Name() == "serve" {
			require.Regexp(t, `(?s)Database flags:.*--database-url.*Network flags:.*--listen.*Console flags:`, help)
		}
	})
}
