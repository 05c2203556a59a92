// Package docs_test checks the links and commands of the manual, and generates parts of it.
package docs_test

import (
	"testing"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/lab/generated"
)

func TestGeneratedCases(t *testing.T) {
	t.Parallel()
	var rows [][]string
	for _, kind := range casetext.Kinds() {
		text := casetext.Describe(i18n.Locale{}, casetext.Case{Kind: kind, OrderID: "1001"})
		rows = append(rows, []string{"`" + kind + "`", text.Happened, text.ToDo})
	}
	generated.Page(t, "cases", "Kinds of cases", generated.Table([]string{"kind", "what happened", "what to do"}, rows))
}
