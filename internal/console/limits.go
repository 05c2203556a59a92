package console

import "strconv"

// A list that is not split into pages shows usualRows rows. The parameter "rows" raises that up to mostRows.
const (
	usualRows = 100
	mostRows  = 10_000
)

// readLimit returns how many rows each list of this page may have.
func (v *visit) readLimit() int {
	asked, _ := strconv.Atoi(v.r.URL.Query().Get("rows"))
	return min(max(asked, usualRows), mostRows)
}

// keepFirst cuts a list to the page's limit. If that drops a row, the page says so and offers more.
func keepFirst[T any](v *visit, rows []T) []T {
	v.isCut = v.isCut || len(rows) > v.readLimit()
	return rows[:min(len(rows), v.readLimit())]
}

// keepLast is keepFirst for a list whose newest rows come last.
func keepLast[T any](v *visit, rows []T) []T { return rows[len(rows)-len(keepFirst(v, rows)):] }
