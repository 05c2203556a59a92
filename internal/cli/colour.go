package cli

import (
	"io"
	"os"

	"golang.org/x/term"
)

// colour is an ANSI terminal colour code. Every code has two digits, because tables measure their cells
// in bytes, and codes of different lengths would misalign a column.
type colour string

const (
	plain  colour = "39"
	red    colour = "31"
	yellow colour = "33"
	green  colour = "32"
)

// painter colours text. A false painter leaves the text plain.
type painter bool

// painterFor returns a painter that uses colour only if the output is a terminal and NO_COLOR is not set
// (https://no-color.org).
func painterFor(out io.Writer) painter {
	file, ok := out.(*os.File)
	return painter(ok && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" && term.IsTerminal(int(file.Fd())))
}

func (p painter) paint(c colour, text string) string {
	if !p {
		return text
	}
	return "\x1b[" + string(c) + "m" + text + "\x1b[39m"
}
