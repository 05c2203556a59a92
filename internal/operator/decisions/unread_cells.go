package decisions

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"sync"

	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/simplifiedchinese"
	"golang.org/x/text/encoding/traditionalchinese"

	"github.com/payonce/payonce/internal/csvexport"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

// maxIgnored is how many ignored cells of a row a preview names.
const maxIgnored = 5

// responseWords respells the Chinese titles of a response, as Excel saves them in a plain CSV file. Other text in such
// a file stays unreadable, which only affects the preview.
var responseWords = sync.OnceValue(func() *strings.Replacer {
	var pairs []string
	for _, word := range []string{"响应体", "響應體", "状态", "响应", "狀態", "響應", "回應"} {
		for _, page := range []encoding.Encoding{simplifiedchinese.GBK, traditionalchinese.Big5} {
			if spelling, err := page.NewEncoder().String(word); err == nil {
				pairs = append(pairs, spelling, word)
			}
		}
	}
	return strings.NewReplacer(pairs...)
})

var (
	statusTitle = regexp.MustCompile(`status|code|response|http|状态|响应|狀態|響應|回應`)
	statusValue = regexp.MustCompile(`^[2-5]\d\d([.,]0+| \pL.*)?$`)
	bodyTitle   = regexp.MustCompile(`body|响应体|響應體`)

	exportedColumns = sync.OnceValue(func() []string {
		var titles strings.Builder
		_ = csvexport.WriteRecords[operator.Key](&titles, nil) // a strings.Builder cannot fail
		return nameColumns(strings.Split(titles.String(), ","))
	})
)

func isStatus(name, cell string) bool {
	return statusTitle.MatchString(name) && statusValue.MatchString(cell)
}

// checkUnreadCells refuses a row whose response stands in a column that is not read. It returns a description of the
// other values in columns that were added to the export, so that nobody takes them for part of the decision.
func checkUnreadCells(titles, header, cells []string, decision operator.Decision) (string, error) {
	state := ""
	if at := slices.Index(header, "state"); at >= 0 && at < len(cells) {
		state = strings.TrimSpace(cells[at])
	}
	wasExportedWithStatus := state == "completed" || state == "expired" || decision.Action == "forget"
	header = header[:min(len(header), len(cells))]
	// An error, such as the provider's 404, is a reason to release a key. Its body belongs to it.
	isErrorAt := func(i int) bool {
		cell := strings.TrimSpace(cells[i])
		return decision.Action != "resolve" && isStatus(header[i], cell) && cell[0] >= '4'
	}
	hasError := false
	for i := range header {
		hasError = hasError || isErrorAt(i)
	}
	var ignored []string
	for i, name := range header {
		title, cell := strings.Trim(responseWords().Replace(titles[i]), "\ufeff "), strings.TrimSpace(cells[i])
		var isResponse bool
		switch {
		case cell == "" || slices.Contains(knownColumns, name):
		case name == "responsestatus":
			isResponse = !wasExportedWithStatus && cell != decision.Status && !isErrorAt(i)
		case !slices.Contains(exportedColumns(), name):
			isResponse = isStatus(name, cell) && decision.Status == "" && !isErrorAt(i) ||
				len(decision.Body) == 0 && !hasError &&
					(bodyTitle.MatchString(name) || statusTitle.MatchString(name) && cell[0] == '{')
			ignored = append(ignored, fmt.Sprintf("%.40s = %.40s", title, cell))
		}
		if isResponse {
			return "", i18n.Errorf(i18n.Text{
				"the column %.40q holds %.40q, but a response is read only from the columns status and body: " +
					"move it there and use the action resolve, or clear it",
				"%.40q 列填有 %.40q，但响应只从 status 和 body 列读取：请移到这两列并将 action 设为 resolve，或将其清空",
			}, title, cell)
		}
	}
	if len(ignored) > maxIgnored {
		ignored = append(ignored[:maxIgnored], "…")
	}
	return strings.ToValidUTF8(strings.Join(ignored, ", "), "?"), nil
}
