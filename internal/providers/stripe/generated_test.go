package stripe

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"testing"

	"github.com/payonce/payonce/internal/testkit/generated"
)

func TestGeneratedCodes(t *testing.T) {
	t.Parallel()
	generated.Passage(t, "docs/psp/stripe-reference.md",
		formatOutcomes("status", statuses),
		"Below status 500, these [codes](https://docs.stripe.com/error-codes) override the status.",
		formatOutcomes("code", codes))
}

func formatOutcomes[K cmp.Ordered](heading string, outcomes map[K]verdicts) string {
	var rows [][]string
	for _, key := range slices.Sorted(maps.Keys(outcomes)) {
		rows = append(rows, []string{fmt.Sprintf("`%v`", key), outcomes[key].charge.String(), outcomes[key].refund.String()})
	}
	return generated.GroupedTable([]string{heading, "charge", "refund"}, rows)
}
