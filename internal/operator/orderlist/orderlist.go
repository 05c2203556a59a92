// Package orderlist reads the order IDs that a shop exports so that payonce can look for lost payments after a
// database failure. The file is a list, a table or JSON.
//
// Missing an ID can hide a lost payment, whereas reading an extra ID costs only a few queries. So if a file is
// ambiguous, the result has every possible interpretation (a "reading") and a warning. A file in which an ID could be
// missed is refused.
package orderlist

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding/simplifiedchinese"

	"github.com/payonce/payonce/internal/config/textfile"
)

// orderColumns lists the names that identify a column or JSON member as holding order IDs. They are in lower case and
// without punctuation.
var orderColumns = []string{
	"orderid", "orderids", "outtradeno", "merchantorderno", "merchantorderid", "商户订单号", "商家订单号", "orderno", "ordernumber", "invoiceno",
	"订单号", "订单编号",
}

var punctuation = regexp.MustCompile(`[^\pL\d\x{fffd}]`)

func isOrderColumn(name string) bool {
	return matchesEitherSpelling(name, func(name string) bool {
		return slices.Contains(orderColumns, strings.ToLower(punctuation.ReplaceAllString(name, "")))
	})
}

// matchesEitherSpelling tests a title in UTF-8 and in GBK. IDs are ASCII, so a file's other text needs no decoding.
func matchesEitherSpelling(title string, matches func(string) bool) bool {
	fromGBK, _ := simplifiedchinese.GB18030.NewDecoder().String(title) // invalid bytes are replaced
	return matches(title) || fromGBK != title && matches(fromGBK)
}

// Read returns the distinct order IDs of a file, sorted.
func Read(file io.Reader) (ids, warnings []string, err error) {
	text, err := textfile.ReadTable(file)
	if err != nil {
		return nil, nil, err
	}
	found := &collector{ids: map[string]bool{}, warned: map[string]bool{}}
	if looksLikeJSON(text) {
		err = found.readJSON(text)
	} else {
		err = found.readTable(strings.Split(text, "\n"))
	}
	if err != nil || len(found.ids) == 0 {
		return nil, nil, cmp.Or(err, errors.New("the file has no order ID"))
	}
	ids = slices.Sorted(maps.Keys(found.ids))
	var rounding Rounding
	for _, id := range ids {
		err = cmp.Or(err, rounding.Add(id))
	}
	warnings, rounded := rounding.Check()
	return ids, append(found.warnings, warnings...), cmp.Or(err, rounded)
}

// collector gathers the IDs of a file, and the first warning of each kind.
type collector struct {
	ids      map[string]bool
	warnings []string
	warned   map[string]bool
}

func (c *collector) warn(format string, args ...any) {
	if !c.warned[format] {
		c.warned[format], c.warnings = true, append(c.warnings, fmt.Sprintf(format, args...))
	}
}

// add adds every ID that the cells may stand for, and returns those IDs without duplicates.
func (c *collector) add(cells ...string) []string {
	var readings []string
	for _, cell := range cells {
		readings = append(readings, listReadings(cell)...)
	}
	for _, id := range readings {
		c.ids[id] = true
	}
	slices.Sort(readings)
	return slices.Compact(readings)
}

// addCell adds every possible reading of a cell as an ID (see listReadings). The cell should hold one ID, so addCell
// warns if there are several readings. It reports whether it found at least one.
func (c *collector) addCell(cell string) bool {
	readings := c.add(cell)
	if len(readings) > 1 {
		c.warn("values such as %.70q can be read in several ways, and each is looked up: %.70q", cell, readings[:min(len(readings), 4)])
	}
	return len(readings) > 0
}
