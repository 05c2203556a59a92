package statements

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// ReadTable streams a table that is not a statement, but may be saved in the same ways. It gives each row's cells in
// the order of columns, and ignores other columns.
func ReadTable(file io.Reader, columns []string, each func(line int, cells []string) error) error {
	rows := newRecords(transform.NewReader(file, unicode.BOMOverride(unicode.UTF8.NewDecoder())), ",", 0)
	var positions []int
	for positions == nil {
		line, found := rows.peek(0)
		if !found || rows.line == maxTitle {
			return cmp.Or(rows.lines.Err(), fmt.Errorf("no CSV header has all the columns %s", strings.Join(columns, ", ")))
		}
		for _, separator := range separators {
			if _, cells, _ := newRecords(strings.NewReader(line), separator, 0).next(); positions == nil {
				positions, rows.separator, rows.width = locateColumns(cells, columns), separator, len(cells)
			}
		}
		rows.ahead, rows.line = nil, rows.line+1
	}
	for {
		line, cells, err := rows.next()
		if errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		} else if again := locateColumns(cells, columns); again != nil { // another file was appended
			positions, rows.width = again, len(cells)
			continue
		} else if strings.Join(cells[min(len(cells), rows.width):], "") != "" {
			return fmt.Errorf("line %d has more cells than the header: quote a cell that has a %q", line, rows.separator)
		}
		cells = append(cells, make([]string, rows.width)...)
		wanted := make([]string, len(columns))
		for i, position := range positions {
			wanted[i] = cells[position]
		}
		if strings.Join(wanted, "") != "" {
			if err := each(line, wanted); err != nil {
				return err
			}
		}
	}
}

// locateColumns returns the index of each column in a header, or nil if one is missing.
func locateColumns(cells, columns []string) (positions []int) {
	for _, column := range columns {
		at := slices.IndexFunc(cells, func(cell string) bool {
			return strings.ReplaceAll(normalizeName(cell), "_", "") == strings.ReplaceAll(column, "_", "")
		})
		if positions = append(positions, at); at < 0 {
			return nil
		}
	}
	return positions
}
