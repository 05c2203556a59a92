package main

import (
	"io"
	"os"

	"golang.org/x/term"
)

// colour is a terminal's SGR colour code. Every code has two digits, so that
// the cells of a column stay equally wide in a table that measures them in
// bytes.
type colour string

const (
	plain  colour = "39"
	red    colour = "31"
	yellow colour = "33"
	green  colour = "32"
)

// painter colours text if it is true.
type painter bool

// painterFor colours only what goes to a terminal, and nothing where NO_COLOR
// is set (https://no-color.org).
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
