package statements

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/i18n"
)

// Field is the meaning of a column, whatever a provider calls it.
type Field int

// The fields. Those from AmountField on are amounts.
const (
	TimeField Field = iota
	ClockField
	KindField
	StateField
	IDField
	CurrencyField
	PaidCurrencyField
	AccountField
	NumberField
	TradeField
	RefundField
	SourceField
	MarkField
	OrderField
	CardCountryField
	// LocalTimeField repeats the time in the zone that the merchant chose for the export.
	LocalTimeField
	AmountField
	PaidField
	RefundedField
	SettledField
	InField
	OutField
	FeeField
	TaxField
	WithheldField
	BalanceField
	NetField
	fields
)

// Coverage says how much of a day one file of a format lists.
type Coverage int

const (
	// WholeDays files list everything of their days, if their totals are intact.
	WholeDays Coverage = iota
	// Batches means that a day may have several files, and that a file may have lines of other days too.
	Batches
	// Subset files list only some kinds of lines, and never complete a day.
	Subset
)

// Format describes one kind of file of one provider.
type Format struct {
	Provider, Name string
	// ChineseName is what the provider or its Chinese users call the report.
	ChineseName string
	// Funds means that the file lists each change of the balance, while another file
	// lists the payments.
	Funds    bool
	Coverage Coverage
	// UniqueIDs means that Entry.ID alone identifies a line, in all of the provider's files.
	UniqueIDs bool
	// SharedFiles means that a file may also have the lines of other merchant accounts.
	SharedFiles bool
	// OmitsVoids means that a payment that was voided before settlement is not listed, nor is its refund.
	OmitsVoids bool
	Zone       *time.Location
	// DayFirst means that the provider writes dates as day/month/year.
	DayFirst bool
	// Currency applies to files without a currency column.
	Currency string

	// Columns lists the names of each field's column, the preferred one first: in lower
	// case, without spaces and units. Required fields identify the format.
	Columns  map[Field][]string
	Required []Field
	// FreeText names the columns in which the provider leaves separators unquoted. The
	// columns named in Times, and those with amounts, show where such a text ends.
	FreeText, Times []string
	// Positions, counted from 1, replace Columns in a file without column names.
	// IsFirstRecord identifies such a file.
	Positions     map[Field]int
	IsFirstRecord func(cells []string) bool
	// Refusal marks a known but unusable report. It says what to download instead.
	Refusal i18n.Text

	// Entry completes an entry whose plain fields are set, and adds it to the tally.
	Entry func(Row, *Entry, *Tally) error
	// Totals is nil if the format has none.
	Totals TotalsReader
	// Title, if set, reads the account or the period from a line outside the table.
	Title func(line string) (account string, period Period)
}

// Label names the report for people.
func (f *Format) Label() i18n.Text { return i18n.Text{f.Name, cmp.Or(f.ChineseName, f.Name)} }

// IsUsable reports whether the format has no Refusal.
func (f *Format) IsUsable() bool { return f.Refusal == i18n.Text{} }

// header is the position of a format's columns in one file.
type header struct {
	format *Format
	// at has the index of each field, or -1.
	at [fields]int
	// titles are the cells of the header row, and names their normalized forms.
	titles, names []string
}

// findColumn returns the index of a name, or -1. People write reporting_category as Reporting Category too.
func (h *header) findColumn(wanted string) int {
	return slices.IndexFunc(h.names, func(name string) bool {
		for want := wanted; ; name, want = name[1:], want[1:] {
			if name, want = strings.TrimLeft(name, "_-"), strings.TrimLeft(want, "_-"); name == "" || want == "" || name[0] != want[0] {
				return name == want
			}
		}
	})
}

// matchHeader finds the format that has these column names. If none matches and one format needs only one
// more column, the error names that column.
func matchHeader(formats []*Format, cells []string) (*header, error) {
	for len(cells) > 0 && cells[len(cells)-1] == "" {
		cells = cells[:len(cells)-1]
	}
	names := make([]string, len(cells))
	for i, cell := range cells {
		names[i] = normalizeName(cell)
	}
	err := errUnknown
	for _, format := range formats {
		if format.Positions != nil {
			continue
		}
		h := &header{format: format, titles: cells, names: names}
		var missing []string
		for f := range fields {
			h.at[f] = -1
			for _, name := range format.Columns[f] {
				if h.at[f] = h.findColumn(name); h.at[f] >= 0 {
					break
				}
			}
			if h.at[f] < 0 && slices.Contains(format.Required, f) {
				missing = append(missing, format.Columns[f][0])
			}
		}
		if len(missing) == 0 {
			return h, nil
		}
		if len(missing) == 1 && format.IsUsable() && (errors.Is(err, errUnknown) || format.Coverage != Subset) {
			err = i18n.Errorf(i18n.Text{
				"this %s report (%s) lacks the column %s: download it with all columns",
				"该 %s 报表（%s）缺少 %s 列：请下载包含全部列的报表",
			}, format.Provider, format.Label(), missing[0])
		}
	}
	return nil, err
}

// matchFirstRecord finds the format without column names that begins with this record.
func matchFirstRecord(formats []*Format, cells []string) *header {
	for _, format := range formats {
		if format.Positions != nil && format.IsFirstRecord(cells) {
			h := &header{format: format, titles: cells}
			for f := range fields {
				h.at[f] = format.Positions[f] - 1
			}
			return h
		}
	}
	return nil
}

var nameReplacer = strings.NewReplacer("(utc)", "_utc", "（", "(", "）", ")", " ", "", "\u00a0", "", "\u3000", "", `"`, "", "\ufeff", "")

// normalizeName removes a column name's unit, spaces and letter case.
func normalizeName(cell string) string {
	name := nameReplacer.Replace(strings.ToLower(cell))
	if begin, end := strings.IndexByte(name, '('), strings.IndexByte(name, ')'); begin >= 0 && end > begin {
		name = name[:begin] + name[end+1:]
	}
	return name
}
