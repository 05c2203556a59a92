package terminal

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
)

// PrintTable prints aligned columns under a header, and colours the STATE column.
func PrintTable(out io.Writer, p Painter, head string, rows [][]string) error {
	names := strings.Split(head, "\t")
	if columns := MeasureWidth(out); columns > 0 {
		_, err := io.WriteString(out, fitTable(p, names, rows, columns))
		return err
	}
	w := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	line := func(paint func(column int, cell string) string, cells []string) {
		painted := make([]string, len(cells))
		for i, cell := range cells {
			painted[i] = paint(i, cell)
		}
		_, _ = fmt.Fprintln(w, strings.Join(painted, "\t"))
	}
	line(func(_ int, cell string) string { return p.Paint(Plain, cell) }, names)
	for _, row := range rows {
		line(func(column int, cell string) string {
			if names[column] == "STATE" {
				return p.PaintState(Sanitize(cell))
			}
			return p.Paint(Plain, Sanitize(cell))
		}, row)
	}
	return w.Flush()
}

// fitTable lays a table out for a terminal. It wraps the last column. If that is not enough, each row becomes a block
// with a line for each cell. No cell is cut short.
func fitTable(p Painter, names []string, rows [][]string, columns int) string {
	all := slices.Concat([][]string{names}, rows)
	sizes := make([]int, len(names))
	last, longestWord := len(names)-1, narrowestText
	for _, row := range all {
		for i, cell := range row {
			sizes[i] = max(sizes[i], MeasureText(Sanitize(cell)))
		}
		for word := range strings.FieldsSeq(Sanitize(row[len(row)-1])) {
			longestWord = max(longestWord, MeasureText(word))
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
			if cell = Sanitize(cell); i == last {
				out.WriteString(p.cell(names[i], WrapText(cell, indent, columns)))
			} else {
				out.WriteString(p.cell(names[i], cell) + strings.Repeat(" ", sizes[i]+2-MeasureText(cell)))
			}
		}
		out.WriteByte('\n')
	}
	return out.String()
}

func formatBlocks(p Painter, names []string, rows [][]string, columns int) string {
	indent := 0
	for _, name := range names {
		indent = max(indent, len(name)+2)
	}
	blocks := make([]string, len(rows))
	for n, row := range rows {
		for i, cell := range row {
			if cell != "" && cell != "-" {
				blocks[n] += fmt.Sprintf("%-*s%s\n", indent, names[i], p.cell(names[i], WrapText(Sanitize(cell), indent, columns)))
			}
		}
	}
	return strings.Join(blocks, "\n")
}

func (p Painter) cell(column, text string) string {
	if column == "STATE" {
		return p.PaintState(text)
	}
	return text
}
