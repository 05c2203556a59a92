package docs_test

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
)

// The page says about each kind of case what the console, the commands and the
// messages say.
func TestEveryCaseIsExplained(t *testing.T) {
	t.Parallel()
	page, err := os.ReadFile("operators.md")
	require.NoError(t, err)
	for _, kind := range casetext.Kinds() {
		told := casetext.Describe(i18n.Locale{}, casetext.Case{Kind: kind, OrderID: "1001"})
		row := fmt.Sprintf("| `%s` | %s | %s |\n", kind, told.Happened, told.ToDo)
		assert.True(t, strings.Contains(string(page), "\n"+row), "docs/operators.md needs this row:\n%s", row)
	}
}
