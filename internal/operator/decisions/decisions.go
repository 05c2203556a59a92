// Package decisions reads a table of decisions about keys, as a spreadsheet saves it.
//
// A wrong decision can charge a buyer twice, so a file with one unclear decision is refused whole.
package decisions

import (
	"encoding/csv"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/payonce/payonce/internal/config/textfile"
	"github.com/payonce/payonce/internal/csvexport"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

// headerLines is how many lines are searched for the header, which may have a title above it.
const headerLines = 20

var (
	requiredColumns = []string{"scope", "key", "attempt", "action"}
	knownColumns    = slices.Concat(requiredColumns, []string{"status", "body", "contenttype", "reason"})
)

// Row is a decision with its line in the file.
type Row struct {
	operator.Decision

	Line int
	// Ignored names the row's values in added columns that are not read.
	Ignored string
}

// Read returns the rows that have an action, and counts the keys that have none.
func Read(file io.Reader) (rows []Row, undecided int, err error) {
	text, err := textfile.ReadTable(file)
	if err != nil {
		return nil, 0, err
	}
	for above := range headerLines {
		var line string
		line, text, _ = strings.Cut(text, "\n")
		for _, separator := range ",;\t|" {
			cells, _ := newReader(line, separator).Read()
			if isHeader(nameColumns(cells)) {
				// The empty lines keep the line numbers right.
				return readRows(newReader(strings.Repeat("\n", above+1)+text, separator), cells)
			}
		}
	}
	return nil, 0, i18n.Errorf(i18n.Text{
		"no header has the columns scope, key, attempt and action: add the column action to the exported keys",
		"没有包含 scope、key、attempt 和 action 列的表头：请在导出的幂等键中添加 action 列",
	})
}

func newReader(text string, separator rune) *csv.Reader {
	// The reader refuses spaces after a closing quotation mark, so remove those at the ends of lines.
	reader := csv.NewReader(strings.NewReader(spacesAfterQuote.ReplaceAllString(text, `"`)))
	reader.Comma, reader.FieldsPerRecord, reader.TrimLeadingSpace = separator, -1, separator != '\t'
	return reader
}

var spacesAfterQuote = regexp.MustCompile(`(?m)" +$`)

// nameColumns reduces each title to its letters and digits, in lower case. An invalid byte counts as a letter.
func nameColumns(cells []string) []string {
	names := make([]string, len(cells))
	for i, cell := range cells {
		words := strings.FieldsFunc(responseWords().Replace(cell), func(r rune) bool {
			return !unicode.IsLetter(r) && !unicode.IsDigit(r) && r != utf8.RuneError
		})
		names[i] = strings.ToLower(strings.Join(words, ""))
	}
	return names
}

func isHeader(names []string) bool {
	return !slices.ContainsFunc(requiredColumns, func(name string) bool { return !slices.Contains(names, name) })
}

func readRows(reader *csv.Reader, titles []string) (rows []Row, undecided int, err error) {
	header, lines := nameColumns(titles), map[[2]string]int{}
	for {
		cells, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return rows, undecided, nil
		}
		if err != nil {
			return nil, 0, i18n.Errorf(i18n.Text{
				`%w: quote a cell as in "{""id"":7}"`, `%w：单元格的引号应写成 "{""id"":7}"`,
			}, err)
		}
		if names := nameColumns(cells); isHeader(names) { // another file was appended
			titles, header = cells, names
			continue
		}
		var row Row
		row.Line, _ = reader.FieldPos(0)
		if row.Decision, err = readDecision(header, cells); err == nil && row.Action != "" {
			row.Ignored, err = checkUnreadCells(titles, header, cells, row.Decision)
		}
		if err != nil {
			return nil, 0, AtLine(row.Line, err)
		}
		switch key := [2]string{row.Scope, row.Key}; {
		case row.Action != "" && lines[key] > 0:
			return nil, 0, i18n.Errorf(i18n.Text{
				"lines %d and %d both decide the key %.70q: remove one", "第 %d 行和第 %d 行都处置了幂等键 %.70q：请删除其中一行",
			}, lines[key], row.Line, row.Key)
		case row.Action != "":
			rows, lines[key] = append(rows, row), row.Line
		case row.Key != "":
			undecided++
		}
	}
}

// readCells returns the cells of the known columns, without what protects them in a spreadsheet.
func readCells(header, cells []string) (map[string]string, error) {
	named := map[string]string{}
	for i, cell := range cells {
		cell = strings.TrimFunc(cell, func(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) })
		if cell != "" && i >= len(header) {
			return nil, i18n.Errorf(i18n.Text{
				"there are more cells than columns: put a cell with a separator in quotation marks",
				"单元格多于列数：请给含分隔符的单元格加上引号",
			})
		}
		if cell == "" || !slices.Contains(knownColumns, header[i]) {
			continue
		}
		if named[header[i]] != "" {
			return nil, i18n.Errorf(i18n.Text{"two columns are named %s: remove one", "有两列都叫 %s：请删除其中一列"}, header[i])
		}
		if !utf8.ValidString(cell) {
			return nil, i18n.Errorf(i18n.Text{
				"the %s is not UTF-8: save the file as CSV UTF-8", "%s 不是 UTF-8：请将文件另存为 CSV UTF-8",
			}, header[i])
		}
		if csvexport.Text(cell[1:]) == cell {
			cell = cell[1:]
		}
		named[header[i]] = cell
	}
	return named, nil
}

func readDecision(header, cells []string) (decision operator.Decision, err error) {
	cell, err := readCells(header, cells)
	if err != nil {
		return decision, err
	}
	action := strings.ToLower(cell["action"])
	decision = operator.Decision{
		Operation: guard.Operation{Scope: cell["scope"], Key: cell["key"], Action: action, Reason: cell["reason"]},
		Status:    cell["status"], ContentType: cell["contenttype"], Body: []byte(cell["body"]),
	}
	if scope, key, ok := operator.ReadAttemptNames(cell["attempt"]); ok {
		decision.Scope, decision.Key = scope, key
	}
	switch {
	case action == "":
		return decision, nil
	case !slices.Contains([]string{"release", "resolve", "forget"}, action):
		return decision, i18n.Errorf(i18n.Text{
			"the action is %.40q, but must be release, resolve, forget or empty",
			"action 为 %.40q，但必须是 release、resolve、forget 或留空",
		}, cell["action"])
	case decision.Scope == "" || decision.Key == "":
		return decision, i18n.Errorf(i18n.Text{"the scope or the key is empty", "scope 或 key 为空"})
	case utf8.RuneCountInString(decision.Reason) > 1000:
		return decision, i18n.Errorf(i18n.Text{"the reason has more than 1000 characters", "reason 超过 1000 个字符"})
	}
	if decision.Fence, err = operator.ParseAttempt(cell["attempt"]); err == nil {
		_, err = decision.Check(operator.Request)
	}
	return decision, err
}

// AtLine adds a row's line to an error about it.
func AtLine(line int, err error) error {
	return i18n.Errorf(i18n.Text{"line %d: %w", "第 %d 行：%w"}, line, err)
}
