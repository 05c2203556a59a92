package orderlist

import (
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"
)

const maxIDLength = 64

func isOrderID(text string) bool {
	return text != "" && len(text) <= maxIDLength && !strings.ContainsFunc(text, isForeign)
}

func isForeign(r rune) bool { return r < ' ' || r > '~' }

var (
	// formattedNumber matches a whole number that may have thousands separators or end in ".00", such as 100,200.00.
	formattedNumber = regexp.MustCompile(`^(?:(\d{1,3}(?:(?:[,.' ]\d{2})*[,.' ]\d{3})+)|(\d+))(?:[.,]0{1,2})?$`)
	spacedNumber    = regexp.MustCompile(`\b\d{1,3}( \d{3})+\b`)
	notDigit        = regexp.MustCompile(`\D`)
)

// listReadings returns every order ID that a cell could mean. The candidates are the whole cell, because an ID may
// contain any printable ASCII character, and each word in it. A candidate is also returned without a leading # and
// without number formatting. For example, the readings of "Order: #100,200" include 100200.
func listReadings(cell string) []string {
	cell = unquoteCell(cell)
	if isOrderID(cell) && !strings.ContainsFunc(cell, func(r rune) bool { return !isAlphanumeric(r) && r != '-' && r != '_' }) {
		return []string{cell}
	}
	cell = unquoteCell(strings.Map(func(r rune) rune {
		if unicode.Is(unicode.Cf, r) { // invisible
			return -1
		}
		return r
	}, norm.NFKC.String(cell)))
	parts := append(spacedNumber.FindAllString(cell, -1), cell)
	// Split the cell three times, with a growing set of separators. Only the last set has the comma, so "100,200 paid"
	// yields 100,200 as well as 100 and 200.
	for _, cuts := range []string{" ", " |;\"'`()[]{}<>", " |;\"'`()[]{}<>,:="} {
		parts = append(parts, strings.FieldsFunc(cell, func(r rune) bool { return isForeign(r) || strings.ContainsRune(cuts, r) })...)
	}
	var readings []string
	for _, part := range parts {
		bare := strings.TrimRight(strings.TrimLeft(part, "#"), ".,")
		readings = append(readings, part, bare)
		if number := formattedNumber.FindStringSubmatch(bare); number != nil {
			readings = append(readings, notDigit.ReplaceAllString(number[1]+number[2], ""))
		}
	}
	return slices.DeleteFunc(readings, func(id string) bool { return !isOrderID(id) || !strings.ContainsFunc(id, isAlphanumeric) && id != cell })
}

func isAlphanumeric(r rune) bool {
	return !isForeign(r) && (unicode.IsLetter(r) || unicode.IsDigit(r))
}

// unquoteCell removes the characters that exports add so that spreadsheets keep a number as text. The number 123 may
// be written as ="123", as `123, as '123, or next to a tab.
func unquoteCell(cell string) string {
	cell = strings.TrimSpace(cell)
	for _, quotes := range [][2]string{{`="`, `"`}, {"'", "'"}, {"`", ""}} {
		if rest, found := strings.CutPrefix(cell, quotes[0]); found {
			return strings.TrimSpace(strings.TrimSuffix(rest, quotes[1]))
		}
	}
	return cell
}
