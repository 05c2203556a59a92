package terminal

import (
	"io"
	"os"
	"regexp"

	"golang.org/x/term"
)

// Colour is an ANSI terminal colour code. Every code has two digits, because tables measure their cells
// in bytes, and codes of different lengths would misalign a column.
type Colour string

// The colours. Plain is the terminal's default.
const (
	Plain  Colour = "39"
	Red    Colour = "31"
	Yellow Colour = "33"
	Green  Colour = "32"
)

var colourCode = regexp.MustCompile(`\x1b\[\d\dm`)

// Painter colours text. A false painter leaves the text plain.
type Painter bool

// NewPainter returns a painter that uses colour only if the output is a terminal and NO_COLOR is not set
// (https://no-color.org).
func NewPainter(out io.Writer) Painter {
	file, ok := out.(*os.File)
	return Painter(ok && os.Getenv("NO_COLOR") == "" && os.Getenv("TERM") != "dumb" && term.IsTerminal(int(file.Fd())))
}

// Paint returns the text in the given colour.
func (p Painter) Paint(c Colour, text string) string {
	if !p {
		return text
	}
	return "\x1b[" + string(c) + "m" + text + "\x1b[39m"
}

// stateColours has the colour for each state of a key, charge, refund or order.
var stateColours = map[string]Colour{
	"in_doubt": Red, "failed": Red,
	"held": Yellow, "processing": Yellow, "pending": Yellow,
	"completed": Green, "succeeded": Green, "paid": Green,
}

// PaintState returns the name of a state in the colour of that state.
func (p Painter) PaintState(text string) string {
	c, ok := stateColours[text]
	if !ok {
		c = Plain
	}
	return p.Paint(c, text)
}
