package statements

import (
	"errors"
	"io"
	"slices"
	"strings"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/unicode"

	"github.com/payonce/payonce/internal/i18n"
)

// layout describes how one part of a file is written: its columns, its separator, and its notation of amounts and
// dates.
type layout struct {
	header
	part      part
	formats   []*Format
	separator string
	// firstLine is the first line below the column names.
	firstLine int
	marks     decimalMarks
	dates     dateOrder
	// amounts holds the parsed amounts of the row that is being read, by field.
	amounts  [fields]Amount
	progress func(done float64)
}

// maxTitle limits the lines above the column names.
const maxTitle = 100

var separators = []string{",", ";", "\t", "|"}

// spellings are the encodings in which column names occur. Alipay writes GBK, the others write UTF-8, and spreadsheets
// turn one into the other.
var spellings = []encoding.Encoding{unicode.UTF8, simplifiedchinese.GB18030}

// findHeader finds the line that identifies the format, and with it the separator and the encoding.
func findHeader(formats []*Format, p part) (found *layout, err error) {
	for _, p.encoding = range spellings {
		if found, err = findSpelledHeader(formats, p); !errors.Is(err, errUnknown) {
			break
		}
	}
	return found, err
}

func findSpelledHeader(formats []*Format, p part) (*layout, error) {
	text, err := p.open()
	if err != nil {
		return nil, err
	}
	defer func() { _ = text.Close() }()
	lines, unknown := newRecords(text, ",", 0), errUnknown
	for i := range maxTitle {
		line, found := lines.peek(i)
		if !found {
			if err := lines.end(); !errors.Is(err, io.EOF) {
				return nil, err
			}
			break
		}
		for _, separator := range separators {
			_, cells, err := newRecords(strings.NewReader(line), separator, 0).next()
			if err != nil || len(cells) < 3 {
				continue
			}
			if h := matchFirstRecord(formats, cells); h != nil {
				return &layout{header: *h, part: p, formats: formats, separator: separator, firstLine: i + 1}, nil
			}
			switch h, err := matchHeader(formats, cells); {
			case err == nil && !h.format.IsUsable():
				return nil, i18n.Errorf(i18n.Text{"this %s report (%s) cannot be reconciled: %s", "该 %s 报表（%s）无法用于对账：%s"}, h.format.Provider, h.format.Label(), h.format.Refusal)
			case err == nil:
				return &layout{header: *h, part: p, formats: formats, separator: separator, firstLine: i + 2}, nil
			case !errors.Is(err, errUnknown):
				unknown = lineError(i+1, err)
			}
		}
	}
	return nil, unknown
}

// learnNotation reads the whole part to find out how it writes amounts and dates. A value such as 1,234 or
// 05/12/2026 is ambiguous by itself, so the other rows decide what it means.
func (l *layout) learnNotation() error {
	var marks marksSeen
	var dates datesSeen
	err := l.forEachRow(0, func(r Row) error {
		if r.line < l.firstLine || !r.isEntry() {
			return nil
		}
		for f := AmountField; f < fields; f++ {
			currency := r.Text(CurrencyField)
			if f == PaidField {
				currency = r.Text(PaidCurrencyField)
			}
			marks.see(r.Text(f), currency)
		}
		dates.see(r.line, r.Text(TimeField))
		return nil
	})
	if err != nil {
		return err
	}
	if l.marks, err = marks.decide(l.part.workbook); err != nil {
		return err
	}
	documented := unknownOrder
	if l.format.DayFirst {
		documented = dayFirst
	}
	l.dates, err = dates.decide(documented)
	return err
}

const progressLines = 10_000

// forEachRow calls the given function for every non-empty record. pass is used only to report progress. It is 0 when
// learnNotation scans the rows, and 1 when they are read again as entries.
func (l *layout) forEachRow(pass int, each func(Row) error) error {
	text, err := l.part.open()
	if err != nil {
		return err
	}
	defer func() { _ = text.Close() }()
	defer func(first header) { l.header = first }(l.header)
	lines := newRecords(text, l.separator, len(l.titles))
	for {
		line, cells, err := lines.next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		if line%progressLines == 0 {
			l.progress((float64(pass) + min(1, float64(line)/float64(l.part.lines))) / 2)
		}
		if !slices.ContainsFunc(cells, func(cell string) bool { return cell != "" }) {
			continue
		}
		_, more := lines.peek(0)
		row := Row{layout: l, line: line, cells: cells, last: !more, unterminated: lines.unterminated}
		if len(cells) > 3 && !strings.ContainsAny(row.Text(TimeField), digits) {
			// This row may be the header of another statement that was appended to the
			// file.
			if next, err := matchHeader(l.formats, cells); err == nil {
				if next.format != l.format {
					return lineError(line, mixedFormats(l.format, next.format))
				}
				l.header, lines.width = *next, len(cells)
				continue
			}
		}
		row.cells = l.joinFreeText(cells)
		if err := each(row); err != nil {
			return lineError(line, err)
		}
	}
}
