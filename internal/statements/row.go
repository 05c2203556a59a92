package statements

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/i18n"
)

// Row is one record of a file.
type Row struct {
	*layout
	line  int
	cells []string
	// unterminated is the last line of the file, if no line break follows it.
	unterminated string
	// last means that no line follows.
	last bool
}

// Has reports whether the file has a column for the field.
func (r Row) Has(f Field) bool { return r.at[f] >= 0 }

// HasColumn reports whether the file has a column of this normalized name.
func (r Row) HasColumn(name string) bool { return r.findColumn(name) >= 0 }

// Text returns a field's cell, or "" if the file has none.
func (r Row) Text(f Field) string { return r.Cell(r.at[f] + 1) }

// Cell returns the cell at a position counted from 1, or "".
func (r Row) Cell(position int) string {
	if position < 1 || position > len(r.cells) {
		return ""
	}
	return r.cells[position-1]
}

// Amount returns a field's amount, or 0 if its cell is empty. Only Format.Entry may call it, because the amounts
// are parsed just before that call.
func (r Row) Amount(f Field) Amount { return r.amounts[f] }

// name returns the name of a field's column, for error messages.
func (r Row) name(f Field) i18n.Text {
	if r.Has(f) && r.names != nil {
		return i18n.Text{r.names[r.at[f]], r.names[r.at[f]]}
	}
	return i18n.Text{fmt.Sprintf("column %d", r.at[f]+1), fmt.Sprintf("第 %d 列", r.at[f]+1)}
}

var sumLabel = regexp.MustCompile(`(?i)^((grand |sub)?totals?|sum|summe|合计|总计|小计|汇总)[:：]?$`)

// isEntry reports whether the row is a real entry, and not a comment, note or sum that somebody added.
func (r Row) isEntry() bool {
	filled := 0
	for _, cell := range r.cells {
		if cell != "" {
			filled++
		}
	}
	if filled <= 2 {
		return false
	}
	if at := r.Text(TimeField); at != "" && strings.Contains(digits, at[:1]) {
		return true
	}
	return !strings.HasPrefix(r.cells[0], "#") && !slices.ContainsFunc(r.cells, sumLabel.MatchString) &&
		r.Text(TimeField)+r.Text(NumberField)+r.Text(TradeField)+r.Text(KindField) != ""
}

// isTruncated reports whether the file may have been cut inside this row.
func (r Row) isTruncated() bool {
	if !r.last || r.part.workbook || !r.isEntry() {
		return false
	}
	if len(r.cells) < len(r.titles) {
		return r.unterminated != "" || strings.Count(strings.Join(r.cells, ""), `"`)%2 == 1
	}
	if r.unterminated == "" || strings.HasSuffix(r.unterminated, `"`) && strings.Count(r.unterminated, `"`)%2 == 0 {
		return false
	}
	// The file ends without a line break, so its last cell may have been cut short. Some values still look valid when
	// cut, such as an amount of 125 that became 12. So the row counts as truncated if it ends in an amount, or in a
	// field that is declared before AccountField, such as the time or the currency. A row that ends in the net amount
	// is accepted, because the formats that read NetField check it against other amounts.
	f := Field(slices.Index(r.at[:], len(r.cells)-1))
	return f >= 0 && (f < AccountField || f >= AmountField && f != NetField)
}

// joinFreeText repairs a row that has too many cells, because a free-text column contains unquoted separators. It
// joins the pieces of that text back into one cell. To decide how many cells are pieces, it tries each count, and
// picks the one that puts the most dates and amounts in their own columns.
func (l *layout) joinFreeText(cells []string) []string {
	for at, name := range l.names {
		surplus := len(cells) - len(l.names)
		if surplus <= 0 {
			break
		}
		if !slices.Contains(l.format.FreeText, name) {
			continue
		}
		best, bestScore := 0, -1
		for taken := range min(surplus, maxSeparators) + 1 {
			if score := l.countAligned(cells[taken:], at+1); score > bestScore {
				best, bestScore = taken, score
			}
		}
		cells = slices.Replace(cells, at, at+best+1, strings.Join(cells[at:at+best+1], l.separator))
	}
	return cells
}

// maxSeparators is the most separators that one free-text cell may contain.
const maxSeparators = 256

// countAligned counts the cells whose content fits their column's type (date or number), up
// to the next free-text column.
func (l *layout) countAligned(cells []string, from int) int {
	count := 0
	for at := from; at < len(l.names) && !slices.Contains(l.format.FreeText, l.names[at]); at++ {
		_, _, isDate := dateParts(cells[at])
		isNumber := cells[at] != "" && strings.Trim(tidy(cells[at]), digits+"-.,") == ""
		wantsNumber := slices.Contains(l.at[AmountField:], at) || strings.ContainsAny(l.titles[at], "(（") // a title with a unit
		if isDate && slices.Contains(l.format.Times, l.names[at]) || isNumber && wantsNumber {
			count++
		}
	}
	return count
}
