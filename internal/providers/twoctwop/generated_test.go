package twoctwop

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/generated"
)

func TestGeneratedCodes(t *testing.T) {
	t.Parallel()
	const docs = "https://developer.2c2p.com/docs/"
	generated.Passage(t, "docs/psp/2c2p-reference.md",
		"### Token requests", "See [API response codes]("+docs+"api-response-code).",
		groupByOutcome(codes, func(v outcomes) psp.Verdict { return v.token }),
		"### Payments", "See [payment response codes]("+docs+"response-code-payment). Of the terminal codes, "+
			strings.Join(pageEnded, ", ")+" end a charge at once; the others only after its page has expired. "+
			strings.Join(mismatchCodes, ", ")+" mean a payment of another amount or with a condition, and open a case.",
		groupByOutcome(codes, func(v outcomes) psp.Verdict { return v.payment }),
		"### Refunds and voids", "See [result codes]("+docs+"reference-codes-payment-action-result-code).",
		groupByOutcome(codes, func(v outcomes) psp.Verdict { return v.refund }),
		"After result 00, the [status]("+docs+"response-code-payment-maintenance-status-code) decides.",
		groupByOutcome(statuses, func(v psp.Verdict) psp.Verdict { return v }))
}

func groupByOutcome[V any](table map[string]V, outcome func(V) psp.Verdict) string {
	groups := map[psp.Verdict][]string{}
	for _, code := range slices.Sorted(maps.Keys(table)) {
		if verdict := outcome(table[code]); verdict != psp.InDoubt {
			groups[verdict] = append(groups[verdict], code)
		}
	}
	var rows [][]string
	for _, verdict := range slices.Sorted(maps.Keys(groups)) {
		rows = append(rows, []string{verdict.String(), strings.Join(groups[verdict], ", ")})
	}
	return generated.Table([]string{"outcome", "codes"}, rows)
}
