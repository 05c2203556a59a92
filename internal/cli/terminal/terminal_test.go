package terminal

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestColoursAreForTerminals(t *testing.T) {
	require.Equal(t, "x", Painter(false).Paint(Red, "x"))
	require.Equal(t, "\x1b[31mx\x1b[39m", Painter(true).Paint(Red, "x"))
	t.Setenv("TERM", "xterm")
	t.Setenv("NO_COLOR", "")
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	require.NoError(t, err)
	defer func() { _ = terminal.Close() }()
	require.True(t, bool(NewPainter(terminal)))
	t.Setenv("NO_COLOR", "1")
	require.False(t, bool(NewPainter(terminal)))
	t.Setenv("NO_COLOR", "")
	file, err := os.Create(filepath.Join(t.TempDir(), "out"))
	require.NoError(t, err)
	defer func() { _ = file.Close() }()
	require.False(t, bool(NewPainter(file)))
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

func TestChineseWrapsWithoutSpaces(t *testing.T) {
	t.Parallel()
	const message = "输入源“/body/payer/openid”映射到值字段“用户标识”字符串规则校验失败，字符串必须匹配正则表达式"
	wrapped := WrapText("failed: "+message, 16, 80)
	for line := range strings.SplitSeq(strings.Repeat(" ", 16)+wrapped, "\n") {
		require.LessOrEqual(t, MeasureText(line), 80, line)
	}
	require.Contains(t, wrapped, "/body/payer/openid")
	require.Equal(t, "failed:"+message, strings.Join(strings.Fields(wrapped), ""))

	id := "订单-" + strings.Repeat("7", 12)
	require.Contains(t, WrapText(strings.Repeat("x", 20)+" "+id, 0, 24), "\n"+id, "a word that fits a line stays whole")
}
