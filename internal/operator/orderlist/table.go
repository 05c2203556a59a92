package orderlist

import (
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
)

const (
	// headerLines is how many lines are searched for the header. Providers' exports begin with a few lines of
	// description.
	headerLines = 20
	// separators are tried in this order. The first is the least likely to occur inside a cell.
	separators = "\t|;,"
	digits     = "0123456789"
)

var (
	// decoration matches a line without data, such as a table border or a row count in the output of psql, mysql,
	// Excel or Markdown.
	decoration = regexp.MustCompile("^\\s*([-+|: ]{3,}|\\(\\d+ (rows?|行记录)\\)|sep=.|```[a-z]*)?\\s*$")
	// remark matches a comment line before or after a provider's table, but not an ID such as #1001 or #A17.
	remark = regexp.MustCompile(`^#(\D*$|[^!-~]|-)`)
)

func isDecoration(line string) bool { return matchesEitherSpelling(line, decoration.MatchString) }

// readTable reads the columns whose names are in orderColumns. If it finds no such header, it reads every cell.
func (c *collector) readTable(lines []string) error {
	for at, line := range lines[:min(len(lines), headerLines)] {
		separator := findSeparator(line)
		if !slices.ContainsFunc(splitCells(line, separator), isOrderColumn) {
			continue
		}
		for _, above := range lines[:at] { // usually a title, but it may be another file's rows
			if strings.ContainsAny(above, digits) && !remark.MatchString(above) {
				c.addLine(above)
			}
		}
		return c.readColumns(lines, at, separator)
	}
	for n, line := range lines {
		if !isDecoration(line) && !c.addLine(line) && n > 0 { // the first line may be a header
			return fmt.Errorf("line %d is not an order ID: %.70q", n+1, line)
		}
	}
	return nil
}

// addLine collects the possible order IDs from a line that is not part of a table with a known header. It reports
// whether it found any.
func (c *collector) addLine(line string) bool {
	cells := splitCells(line, findSeparator(line))
	if len(cells) == 1 {
		return c.addCell(cells[0])
	}
	c.warn("lines such as %.70q are below no column named order_id, so every cell is looked up", line)
	return len(c.add(append(cells, line)...)) > 0 // an ID may itself contain a separator
}

// table is the layout of the rows below a header.
type table struct {
	header    []string
	separator rune
	// inSummary is true in the totals section at the end of a provider's statement. That section has its own header
	// and no order IDs.
	inSummary bool
}

// readColumns reads the rows below the header, which is lines[at]. A cell may span lines.
func (c *collector) readColumns(lines []string, at int, separator rune) error {
	t := table{header: splitCells(lines[at], separator), separator: separator}
	text := strings.Join(lines[at+1:], "\n")
	rows := newCellReader(text, separator)
	for {
		start := rows.InputOffset()
		row, err := rows.Read()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		line, _ := rows.FieldPos(0)
		line += at + 1
		spansLines := slices.ContainsFunc(row, func(cell string) bool { return strings.Contains(strings.TrimSpace(cell), "\n") })
		switch first := lines[line-1]; {
		case spansLines && (len(row) != len(t.header) || !isStrictCSV(text[start:rows.InputOffset()], separator)):
			return fmt.Errorf("line %d has a quotation mark that is not closed", line)
		case isDecoration(first), len(row) < len(t.header) && remark.MatchString(first):
		case !strings.ContainsAny(strings.Join(row, ""), digits) && slices.ContainsFunc(row, isOrderColumn): // another file was appended
			t.header, t.inSummary = row, false
		default:
			c.addRow(&t, row, line)
		}
	}
}

func (c *collector) addRow(t *table, row []string, line int) {
	surplus := len(row) - len(t.header)
	if t.inSummary = surplus < 0 && (t.inSummary || isSummaryHeader(row)); t.inSummary {
		return
	}
	for column, name := range t.header {
		switch {
		case !isOrderColumn(name):
		case surplus != 0:
			if len(c.add(listShiftedCells(row, column, surplus, t.separator)...)) > 1 {
				c.warn("line %d has %d cells and its header has %d, so in such lines every cell that may be the order ID is looked up", line, len(row), len(t.header))
			}
		case !c.addCell(row[column]) && strings.TrimSpace(row[column]) != "": // a row of totals, or a damaged one
			c.warn("rows without an order ID in column %q are skipped, first line %d: %.70q", name, line, row[column])
		}
	}
}

// isSummaryHeader recognizes the titles above the totals of a WeChat Pay bill.
func isSummaryHeader(row []string) bool {
	return len(row) > 2 && !strings.ContainsAny(strings.Join(row, ""), digits) &&
		matchesEitherSpelling(row[0], func(title string) bool { return strings.HasPrefix(title, "总") })
}

// listShiftedCells returns the candidates for the ID in a row that has more or fewer cells than the header. `column`
// is the ID's index in the header. `surplus` is the number of extra cells, and is negative if cells are missing. The
// ID may be at any index between `column` and `column+surplus`. Adjacent cells are also returned joined, in case an
// unquoted separator has split the ID itself.
func listShiftedCells(row []string, column, surplus int, separator rune) (cells []string) {
	window := row[min(len(row), max(0, column+min(0, surplus))):min(len(row), column+max(0, surplus)+1)]
	for i, joined := range window {
		cells = append(cells, joined)
		for _, next := range window[i+1:] {
			if joined += string(separator) + next; surplus < 0 || strings.TrimSpace(next) == "" || len(joined) > maxIDLength {
				break
			}
			cells = append(cells, joined)
		}
	}
	return cells
}

func findSeparator(line string) rune {
	// Providers put a tab next to an ID so that spreadsheets keep it as text. That tab is not a separator.
	line = strings.NewReplacer("\t,", ",", "\t\"", "\"", ",\t", ",").Replace(strings.TrimSpace(line))
	for _, separator := range separators {
		if strings.ContainsRune(line, separator) {
			return separator
		}
	}
	return '\t'
}

func newCellReader(text string, separator rune) *csv.Reader {
	reader := csv.NewReader(strings.NewReader(text))
	reader.Comma, reader.LazyQuotes, reader.FieldsPerRecord, reader.TrimLeadingSpace = separator, true, -1, separator != '\t'
	return reader
}

func isStrictCSV(record string, separator rune) bool {
	reader := newCellReader(record, separator)
	reader.LazyQuotes = false
	_, err := reader.Read()
	return err == nil
}

func splitCells(line string, separator rune) []string {
	if !strings.Contains(line, `"`) {
		return strings.Split(line, string(separator))
	}
	cells, _ := newCellReader(line, separator).Read() // with lazy quotes, only an empty line fails
	return cells
}
