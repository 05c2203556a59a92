package cli

import (
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/stretchr/testify/require"
)

func TestHelpFitsATerminal(t *testing.T) {
	t.Parallel()
	visitCommands(newRoot(), func(cmd *cobra.Command, path []string) {
		help := fitHelp(cmd, 80)
		for line := range strings.SplitSeq(help, "\n") {
			require.LessOrEqual(t, measureText(line), 80, "%v: %s", path, line)
		}
		cmd.LocalFlags().VisitAll(func(flag *pflag.Flag) {
			require.True(t, flag.Hidden || strings.Contains(help, "\n  --"+flag.Name) || flag.Shorthand != "", flag.Name)
		})
		if cmd.Name() == "serve" {
			require.Regexp(t, `(?s)Database flags:.*--database-url.*Network flags:.*--listen.*Console flags:`, help)
		}
	})
}

func TestTablesFitATerminal(t *testing.T) {
	t.Parallel()
	names := []string{"ORDER", "SUBJECT", "TO DO"}
	rows := [][]string{{"1", "龙井茶", "Refund the second payment at the provider."}, {"\x1b", "-", "Wait."}}
	require.Equal(t, `ORDER   SUBJECT  TO DO
1       龙井茶   Refund the second payment at
                 the provider.
"\x1b"  -        Wait.
`, fitTable(false, names, rows, 45))
	require.Equal(t, `ORDER    1
SUBJECT  龙井茶
TO DO    Refund the second payment
         at the provider.

ORDER    "\x1b"
TO DO    Wait.
`, fitTable(false, names, rows, 35))
}
