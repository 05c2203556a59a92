package statements

import (
	"cmp"
	"io"
	"slices"
	"time"
)

// Line sums the entries of one day, kind and currency.
type Line struct {
	// Day is in the provider's time zone.
	Day      string `json:"day"`
	Currency string `json:"currency"`
	Kind     Kind   `json:"kind"`
	Entries  int    `json:"entries"`
	Amount   Amount `json:"-"`
	Fee      Amount `json:"-"`
	Net      Amount `json:"-"`
}

type group struct {
	year     int
	month    time.Month
	day      int
	currency string
	kind     Kind
}

// Summarize sums the entries of a statement by day, currency and kind.
func (r Reader) Summarize(file io.ReaderAt, size int64) (Statement, []Line, error) {
	groups := map[group]*Line{}
	statement, err := r.Read(file, size, func(e Entry) error {
		year, month, day := e.At.Date()
		of := func(currency string) *Line {
			g := group{year, month, day, currency, e.Kind}
			if groups[g] == nil {
				groups[g] = &Line{Day: e.At.Format(time.DateOnly), Currency: currency, Kind: e.Kind}
			}
			return groups[g]
		}
		line := of(e.Currency)
		line.Entries++
		line.Amount += e.Amount
		settled := of(e.SettledCurrency)
		settled.Fee += e.Fee
		settled.Net += e.Settled - e.Fee
		return nil
	})
	if err != nil {
		return statement, nil, err
	}
	lines := make([]Line, 0, len(groups))
	for _, line := range groups {
		lines = append(lines, *line)
	}
	slices.SortFunc(lines, func(a, b Line) int {
		return cmp.Or(cmp.Compare(a.Day, b.Day), cmp.Compare(a.Currency, b.Currency), cmp.Compare(a.Kind, b.Kind))
	})
	return statement, lines, nil
}
