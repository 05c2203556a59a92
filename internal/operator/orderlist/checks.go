package orderlist

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// spreadsheetDigits is how many digits of a number a spreadsheet keeps.
const spreadsheetDigits = 15

var scientific = regexp.MustCompile(`^\d([.,]\d+)?[eE]\+\d+$`)

const roundingAdvice = "export the file again with that column formatted as text"

// Rounding detects that a spreadsheet has rounded a column of IDs. One sign is an ID such as 2.02612E+15.
//
// The other sign is that every numeric ID of more than 15 digits has only zeros after the 15th. That can also happen
// by chance, so Rounding adds up those zero digits over all IDs. For example, 12345678901234500 adds two. A total
// of one to five digits gives a warning, and six or more give an error.
type Rounding struct {
	zeros   int
	example string
	intact  bool
}

// Add examines one ID, and returns an error for the first sign.
func (r *Rounding) Add(id string) error {
	switch {
	case scientific.MatchString(id):
		return fmt.Errorf("a spreadsheet has rounded the ID %s: %s", id, roundingAdvice)
	case len(id) <= spreadsheetDigits || strings.Trim(id, "0123456789") != "":
	case strings.Trim(id[spreadsheetDigits:], "0") == "":
		r.zeros, r.example = r.zeros+len(id)-spreadsheetDigits, id
	default:
		r.intact = true
	}
	return nil
}

// Check reports the second sign.
func (r *Rounding) Check() (warnings []string, err error) {
	switch {
	case r.intact || r.zeros == 0:
		return nil, nil
	case r.zeros >= 6:
		return nil, fmt.Errorf("a spreadsheet has rounded IDs such as %s to %d digits: %s",
			r.example, spreadsheetDigits, roundingAdvice)
	}
	return []string{fmt.Sprintf("a spreadsheet may have rounded the ID %s; if so, %s", r.example, roundingAdvice)}, nil
}

var (
	alphanumericRun = regexp.MustCompile(`[0-9]*[A-Za-z][0-9A-Za-z]*`)
	digitRun        = regexp.MustCompile(`[0-9]+`)
)

// ResembleAny reports whether any of ids looks like one of the known IDs. Two IDs look alike if they have the same
// pattern of words, numbers and punctuation, and their lengths differ by at most two.
func ResembleAny(ids, known []string) bool {
	type form struct {
		runs   string
		length int
	}
	runsOf := func(id string) string {
		return digitRun.ReplaceAllString(alphanumericRun.ReplaceAllString(id, "a"), "0")
	}
	forms := map[form]bool{}
	for _, id := range known {
		for length := len(id) - 2; length <= len(id)+2; length++ {
			forms[form{runsOf(id), length}] = true
		}
	}
	return slices.ContainsFunc(ids, func(id string) bool { return forms[form{runsOf(id), len(id)}] })
}
