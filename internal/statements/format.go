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

// These are the fields. AmountField and all fields after it are amounts.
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

// Coverage says whether a single statement file lists all of a day's lines, or only some of them.
type Coverage int

const (
	// WholeDays means that a file lists every line of its days, provided that its totals are intact.
	WholeDays Coverage = iota
	// Batches means that a day may have several files, and that a file may have lines of other days too.
	Batches
	// Subset means that a file lists only some kinds of lines, so it never makes a day complete.
	Subset
)

// Format describes one kind of file of one provider.
type Format struct {
	Provider, Name string
	// ChineseName is what the provider or its Chinese users call the report.
	ChineseName string
	// Funds means that the file is a funds report, which lists each change of the account's balance. The provider
	// lists the payments themselves in a separate report.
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

	// Columns lists the possible column names of each field, with the preferred one first. Write each name as
	// normalizeName returns it: in lower case, without spaces or a unit in parentheses. For example, "Amount (CNY)"
	// becomes "amount". A file has this format if it has a column for each Required field.
	Columns  map[Field][]string
	Required []Field
	// FreeText names the columns that may contain an unquoted separator, such as a product name with a comma. Times
	// names the columns that hold dates. If a row has too many cells, the reader rejoins the free text so that the
	// dates and amounts after it land in their own columns.
	FreeText, Times []string
	// Positions is used instead of Columns for a file without column names. It gives each field's column, counted
	// from 1. IsFirstRecord recognizes such a file by its first record.
	Positions     map[Field]int
	IsFirstRecord func(cells []string) bool
	// Refusal is set for a report that is recognized but cannot be reconciled. It tells the user what to download
	// instead.
	Refusal i18n.Text

	// Entry does the format-specific part of reading a row. It completes the entry that readEntry began, and adds
	// it to the tally.
	Entry func(Row, *Entry, *Tally) error
	// Totals checks the file's own totals. It is nil if the format has none.
	Totals TotalsReader
	// Title, if set, reads the account or the period from a line outside the table.
	Title func(line string) (account string, period Period)
}

// Label names the report for people.
func (f *Format) Label() i18n.Text { return i18n.Text{f.Name, cmp.Or(f.ChineseName, f.Name)} }

// IsUsable reports whether the format has no Refusal.
func (f *Format) IsUsable() bool { return f.Refusal == i18n.Text{} }

// header describes the header row of one file: which format it matches, and where each of that format's columns is.
type header struct {
	format *Format
	// at has the column index of each field, or -1 if the file has no such column.
	at [fields]int
	// titles has the cells of the header row. names has the same cells in normalized form.
	titles, names []string
}

// findColumn returns the index of the column with the wanted name, or -1. It ignores underscores and hyphens, so
// that reporting_category also finds a column titled "Reporting Category".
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

// matchFirstRecord finds the format of a file that has no column names, from the file's first record.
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

// normalizeName converts a column name to lower case, and removes its spaces and any unit in parentheses.
func normalizeName(cell string) string {
	name := nameReplacer.Replace(strings.ToLower(cell))
	if begin, end := strings.IndexByte(name, '('), strings.IndexByte(name, ')'); begin >= 0 && end > begin {
		name = name[:begin] + name[end+1:]
	}
	return name
}
