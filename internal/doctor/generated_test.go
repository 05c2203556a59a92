package doctor

import (
	"strings"
	"testing"

	"github.com/payonce/payonce/internal/testkit/generated"
)

func TestGeneratedFindings(t *testing.T) {
	t.Parallel()
	var blocks []string
	for _, severity := range []Severity{Problem, Warning, Note} {
		var rows [][]string
		for _, code := range Codes() {
			if entry := catalogue[code]; entry.severity == severity {
				rows = append(rows, []string{"`" + string(code) + "`", entry.why, entry.do})
			}
		}
		name := string(severity)
		blocks = append(blocks, "## "+strings.ToUpper(name[:1])+name[1:]+"s",
			generated.Table([]string{"finding", "why it matters", "what to do"}, rows))
	}
	generated.Page(t, "doctor", "Findings of `payonce doctor`", blocks...)
}
