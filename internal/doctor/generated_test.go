package doctor

import (
	"fmt"
	"testing"

	"github.com/payonce/payonce/internal/testkit/generated"
)

func TestGeneratedFindings(t *testing.T) {
	t.Parallel()
	var rows [][]string
	for _, code := range Codes() {
		entry := catalogue[code]
		rows = append(rows, []string{"`" + string(code) + "`", fmt.Sprint(entry.severity), entry.why, entry.do})
	}
	generated.Page(t, "doctor", "Findings of `payonce doctor`",
		generated.GroupedTable([]string{"finding", "severity", "why it matters", "what to do"}, rows))
}
