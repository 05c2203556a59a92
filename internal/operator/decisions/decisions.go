// Package decisions reads a table of decisions about keys, as a spreadsheet saves it.
//
// A wrong decision can charge a buyer twice, so a file with one unclear decision is refused whole.
package decisions

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/payonce/payonce/internal/config/textfile"
	"github.com/payonce/payonce/internal/csvexport"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/operator"
)

const (
	maxFile = 64 << 20
	// headerLines is how many lines are searched for the header, which may have a title above it.
	headerLines = 20
)

var (
	requiredColumns = []string{"scope", "key", "attempt", "action"}
	knownColumns    = slices.Concat(requiredColumns, []string{"status", "body", "contenttype", "reason"})
	statusPattern   = regexp.MustCompile(`^([2-5]\d\d)(?:[.,]0{1,2})?$`)
)

// Row is a decision with its line in the file.
type Row struct {
	operator.Decision

	Line int
}

// Read returns the rows that have an action, and counts the keys that have none.
func Read(file io.Reader) (rows []Row, undecided int, err error) {
	text, err := readText(file)
	if err != nil {
		return nil, 0, err
	}
	for above := range headerLines {
		var line string
		line, text, _ = strings.Cut(text, "\n")
		for _, separator := range ",;\t|" {
			cells, _ := newReader(line, separator).Read()
			if header := nameColumns(cells); isHeader(header) {
				// The empty lines keep the line numbers right.
				return readRows(newReader(strings.Repeat("\n", above+1)+text, separator), header)
			}
		}
	}
	return nil, 0, errors.New("no header has the columns scope, key, attempt and action: " +
		"add the column action to the output of `payonce keys list --csv`")
}

func readText(file io.Reader) (string, error) {
	content, err := io.ReadAll(io.LimitReader(file, maxFile+1))
	if err != nil || len(content) > maxFile {
		return "", cmp.Or(err, errors.New("the file is larger than 64 MiB: split it"))
	}
	if content, err = textfile.Decode(content); err != nil {
		return "", err
	}
	if bytes.ContainsRune(content, 0) {
		return "", errors.New("this is not a text file: save the workbook as CSV")
	}
	return strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(string(content)), nil
}

func newReader(text string, separator rune) *csv.Reader {
	// The reader refuses spaces after a closing quotation mark, so remove those at the ends of lines.
	reader := csv.NewReader(strings.NewReader(spacesAfterQuote.ReplaceAllString(text, `"`)))
	reader.Comma, reader.FieldsPerRecord, reader.TrimLeadingSpace = separator, -1, separator != '\t'
	return reader
}

var spacesAfterQuote = regexp.MustCompile(`(?m)" +$`)

// nameColumns reduces each title to its letters and digits, in lower case.
func nameColumns(cells []string) []string {
	names := make([]string, len(cells))
	for i, cell := range cells {
		words := strings.FieldsFunc(cell, func(r rune) bool { return !unicode.IsLetter(r) && !unicode.IsDigit(r) })
		names[i] = strings.ToLower(strings.Join(words, ""))
	}
	return names
}

func isHeader(names []string) bool {
	return !slices.ContainsFunc(requiredColumns, func(name string) bool { return !slices.Contains(names, name) })
}

func readRows(reader *csv.Reader, header []string) (rows []Row, undecided int, err error) {
	lines := map[[2]string]int{}
	for {
		cells, err := reader.Read()
		if errors.Is(err, io.EOF) {
			return rows, undecided, nil
		}
		if err != nil {
			return nil, 0, fmt.Errorf(`%w: quote a cell as in "{""id"":7}"`, err)
		}
		if names := nameColumns(cells); isHeader(names) { // another file was appended
			header = names
			continue
		}
		var row Row
		row.Line, _ = reader.FieldPos(0)
		if row.Decision, err = readDecision(header, cells); err != nil {
			return nil, 0, fmt.Errorf("line %d: %w", row.Line, err)
		}
		switch key := [2]string{row.Scope, row.Key}; {
		case row.Action != "" && lines[key] > 0:
			return nil, 0, fmt.Errorf("lines %d and %d both decide the key %.70q: remove one", lines[key], row.Line, row.Key)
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
			return nil, errors.New("there are more cells than columns: put a cell with a separator in quotation marks")
		}
		if cell == "" || !slices.Contains(knownColumns, header[i]) {
			continue
		}
		if named[header[i]] != "" {
			return nil, fmt.Errorf("two columns are named %s: remove one", header[i])
		}
		if textfile.Check([]byte(cell)) != nil {
			return nil, fmt.Errorf("the %s is not UTF-8: save the file as CSV UTF-8", header[i])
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
	decision.Operation = guard.Operation{Scope: cell["scope"], Key: cell["key"], Action: action, Reason: cell["reason"]}
	switch {
	case action == "":
		return decision, nil
	case !slices.Contains([]string{"release", "resolve", "forget"}, action):
		return decision, fmt.Errorf("the action is %.40q, but must be release, resolve, forget or empty", cell["action"])
	case decision.Scope == "" || decision.Key == "":
		return decision, errors.New("the scope or the key is empty")
	case action != "resolve" && cell["status"]+cell["body"] != "":
		return decision, fmt.Errorf("%s stores no response: clear the status and body, or write resolve", action)
	}
	if decision.Fence, err = operator.ParseAttempt(cell["attempt"]); err == nil && action == "resolve" {
		decision.Response, err = ParseResponse(cell["status"], cell["contenttype"], cell["body"])
	}
	return decision, err
}

// ParseResponse checks a response that an operator has typed. An empty content type means JSON.
func ParseResponse(status, contentType, body string) (response guard.Response, err error) {
	digits := statusPattern.FindStringSubmatch(status)
	if digits == nil {
		return response, fmt.Errorf("the status is %.20q, but resolve needs one such as 201 or 402", status)
	}
	contentType = cmp.Or(contentType, "application/json")
	if strings.ContainsFunc(contentType, func(r rune) bool { return r < ' ' || r > '~' }) {
		return response, fmt.Errorf("%.40q is not a content type such as text/plain", contentType)
	}
	if body != "" && strings.Contains(contentType, "json") && !json.Valid([]byte(body)) {
		return response, fmt.Errorf("the body %.40q is not JSON: check its quotation marks, or give a content_type", body)
	}
	response = guard.Response{Headers: map[string]string{"Content-Type": contentType}, Body: []byte(body)}
	response.Status, err = strconv.Atoi(digits[1])
	return response, err
}
