// Package statements reads the files in which payment providers list the money they moved. It accepts a file as it
// was downloaded, or after a spreadsheet has saved it again, and verifies it against its own totals. Each provider
// describes its files as a Format.
package statements

import (
	"cmp"
	"errors"
	"io"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/i18n"
)

// Statement describes a file that was read to its end.
type Statement struct {
	Format *Format
	// Account is the provider's number of the merchant account, if the file has it.
	Account string
	// Accounts lists the merchant accounts that have lines in the file. It is empty unless Format.SharedFiles is true.
	Accounts []string
	// Period is the range of days that the file states, if any.
	Period  Period
	Entries int
	// Checked counts the file's stated totals that were compared with the sums of its lines. All of them matched.
	Checked int
	// Verified means that every entry is included in a total that the file states and that was checked.
	Verified bool
}

// Reader reads statements of the given formats.
type Reader struct {
	Formats []*Format
	// WithoutTotals accepts a file that lacks the totals which its format normally has.
	WithoutTotals bool
	// Limits, if set, replace the default limits. The defaults are high: they suit a command that can use all of
	// the machine's memory.
	Limits Limits
	// Progress, if set, is called now and then with the part that is done, from 0 to 1.
	Progress func(done float64)
}

// ErrNoTotals means that a file lacks the totals of its format.
var ErrNoTotals = i18n.Errorf(i18n.Text{
	"the totals at the end of the file are missing, so it may be truncated: download it again",
	"文件末尾缺少合计行，文件可能不完整：请重新下载",
})

// File is a statement that is within the limits and has a known format.
type File struct {
	Format *Format
	reader Reader
	parts  []part
}

// Open unpacks and identifies a file.
func (r Reader) Open(content io.ReaderAt, size int64) (*File, error) {
	parts, err := unpack(content, size, cmp.Or(r.Limits, defaultLimits))
	if err != nil {
		return nil, err
	}
	file := &File{reader: r}
	for _, part := range parts {
		switch found, err := findHeader(r.Formats, part); {
		case errors.Is(err, errUnknown): // for example the summary file beside a bill
		case err != nil:
			return nil, err
		case file.Format != nil && file.Format != found.format:
			return nil, mixedFormats(file.Format, found.format)
		default:
			file.Format, file.parts = found.format, append(file.parts, part)
		}
	}
	if file.Format == nil {
		return nil, errUnknown
	}
	return file, nil
}

// Read opens and reads a file.
func (r Reader) Read(content io.ReaderAt, size int64, each func(Entry) error) (Statement, error) {
	file, err := r.Open(content, size)
	if err != nil {
		return Statement{}, err
	}
	return file.Read(each)
}

// Read calls the given function for every entry, in the file's order. After an error, which names the
// line and the cause, the entries delivered so far must be discarded.
func (f *File) Read(each func(Entry) error) (Statement, error) {
	statement := Statement{Format: f.Format, Verified: true}
	for i, part := range f.parts {
		// The header is parsed again instead of being kept, because the headers of a
		// thousand parts could use much memory.
		found, err := findHeader(f.reader.Formats, part)
		if err != nil {
			return statement, err
		}
		found.progress = func(done float64) {
			if f.reader.Progress != nil {
				f.reader.Progress((float64(i) + done) / float64(len(f.parts)))
			}
		}
		if err := f.reader.readPart(found, &statement, each); err != nil {
			if len(f.parts) > 1 {
				err = i18n.Errorf(i18n.Text{"part %d: %w", "第 %d 个文件：%w"}, i+1, err)
			}
			return statement, err
		}
	}
	if len(statement.Accounts) > 0 && !slices.Contains(statement.Accounts, statement.Account) {
		statement.Account = slices.Min(statement.Accounts)
	}
	return statement, nil
}

func (r Reader) readPart(l *layout, statement *Statement, each func(Entry) error) error {
	if err := l.learnNotation(); err != nil {
		return err
	}
	tally := newTally()
	err := l.forEachRow(1, func(row Row) error {
		if row.line < l.firstLine {
			return statement.readTitle(row)
		}
		if l.format.Totals != nil {
			if isTotal, err := l.format.Totals(row, tally); isTotal || err != nil {
				if l.format.SharedFiles { // the totals name the account that the file was made for
					statement.Account = cmp.Or(statement.Account, row.Text(AccountField))
				}
				return err
			}
		}
		if row.isTruncated() {
			return errTruncated
		}
		if !row.isEntry() {
			return statement.readTitle(row)
		}
		entry, err := row.readEntry(tally)
		if err = cmp.Or(err, statement.setAccount(row.Text(AccountField))); err != nil {
			return err
		}
		statement.Entries++
		return each(entry)
	})
	if err = cmp.Or(err, tally.checkExpected()); err != nil {
		return err
	}
	statement.Checked += tally.checked
	if tally.checked == 0 || len(tally.counts) > 0 {
		statement.Verified = false
		if l.format.Totals != nil && !r.WithoutTotals {
			return ErrNoTotals
		}
	}
	return nil
}

func (s *Statement) readTitle(row Row) error {
	if s.Format.Title == nil {
		return nil
	}
	account, period := s.Format.Title(strings.Join(row.cells, " "))
	switch {
	case s.Period.IsZero():
		s.Period = period
	case period.First.Equal(s.Period.Last.AddDate(0, 0, 1)):
		s.Period.Last = period.Last
	}
	return s.setAccount(account)
}

// maxAccounts limits how many merchant accounts may have lines in one file.
const maxAccounts = 100

func (s *Statement) setAccount(account string) error {
	if account == "" || isScientific(account) {
		return nil
	}
	if s.Format.SharedFiles && len(s.Accounts) < maxAccounts {
		if !slices.Contains(s.Accounts, account) {
			s.Accounts = append(s.Accounts, account)
		}
		return nil
	}
	if s.Account != "" && s.Account != account {
		return i18n.Errorf(i18n.Text{"the file mixes the merchant accounts %.40q and %.40q", "文件中混有商户号 %.40q 和 %.40q"}, s.Account, account)
	}
	s.Account = account
	return nil
}

var (
	errUnknown = i18n.Errorf(i18n.Text{
		"unknown statement format: docs/statements.md lists the reports to download",
		"无法识别账单格式：可用的账单见 docs/statements.md",
	})
	errTruncated = i18n.Errorf(i18n.Text{
		"the file ends inside this row: download it again, or end the row with a line break if it is complete",
		"文件在该行中途结束：请重新下载；若该行完整，请在行尾加上换行",
	})
)

func mixedFormats(first, second *Format) error {
	return i18n.Errorf(i18n.Text{"a %s begins within a %s: put them into two files", "%s出现在%s之中：请分成两个文件"}, second.Label(), first.Label())
}

func lineError(line int, err error) error {
	return i18n.Errorf(i18n.Text{"line %d: %w", "第 %d 行：%w"}, line, err)
}
