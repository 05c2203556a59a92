package cli

import (
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"golang.org/x/term"
	"golang.org/x/text/width"
)

// narrowestText is the fewest columns into which text is wrapped.
const narrowestText = 24

// measureTerminal returns the number of columns, or 0 if the output is not a terminal.
func measureTerminal(out io.Writer) int {
	if file, ok := out.(*os.File); ok {
		if columns, _, err := term.GetSize(int(file.Fd())); err == nil {
			return columns
		}
	}
	return 0
}

// measureText counts the columns that text takes. A Chinese character takes two.
func measureText(text string) (columns int) {
	for _, r := range text {
		columns++
		if kind := width.LookupRune(r).Kind(); kind == width.EastAsianWide || kind == width.EastAsianFullwidth {
			columns++
		}
	}
	return columns
}

// wrapText breaks text that starts at the column indent, and indents the further lines. It breaks only at spaces, so
// that IDs can still be copied. With 0 columns, it changes nothing.
func wrapText(text string, indent, columns int) string {
	if columns == 0 {
		return text
	}
	var out strings.Builder
	used, room := 0, max(columns-indent, narrowestText)
	for i, word := range strings.Split(text, " ") {
		size := measureText(word)
		if i > 0 && used+1+size > room {
			out.WriteString("\n" + strings.Repeat(" ", indent))
			used = 0
		} else if i > 0 {
			out.WriteByte(' ')
			used++
		}
		out.WriteString(word)
		used += size
	}
	return out.String()
}

// fitTable lays a table out for a terminal. It wraps the last column. If that is not enough, each row becomes a block
// with a line for each cell. No cell is cut short.
func fitTable(p painter, names []string, rows [][]string, columns int) string {
	all := slices.Concat([][]string{names}, rows)
	sizes := make([]int, len(names))
	last, longestWord := len(names)-1, narrowestText
	for _, row := range all {
		for i, cell := range row {
			sizes[i] = max(sizes[i], measureText(sanitize(cell)))
		}
		for word := range strings.FieldsSeq(sanitize(row[len(row)-1])) {
			longestWord = max(longestWord, measureText(word))
		}
	}
	indent := 0
	for _, size := range sizes[:last] {
		indent += size + 2
	}
	if indent+min(sizes[last], longestWord) > columns {
		return formatBlocks(p, names, rows, columns)
	}
	var out strings.Builder
	for _, row := range all {
		for i, cell := range row {
			if cell = sanitize(cell); i == last {
				out.WriteString(p.cell(names[i], wrapText(cell, indent, columns)))
			} else {
				out.WriteString(p.cell(names[i], cell) + strings.Repeat(" ", sizes[i]+2-measureText(cell)))
			}
		}
		out.WriteByte('\n')
	}
	return out.String()
}

func formatBlocks(p painter, names []string, rows [][]string, columns int) string {
	indent := 0
	for _, name := range names {
		indent = max(indent, len(name)+2)
	}
	blocks := make([]string, len(rows))
	for n, row := range rows {
		for i, cell := range row {
			if cell != "" && cell != "-" {
				blocks[n] += fmt.Sprintf("%-*s%s\n", indent, names[i], p.cell(names[i], wrapText(sanitize(cell), indent, columns)))
			}
		}
	}
	return strings.Join(blocks, "\n")
}

func (p painter) cell(column, text string) string {
	if column == "STATE" {
		return p.state(text)
	}
	return text
}
