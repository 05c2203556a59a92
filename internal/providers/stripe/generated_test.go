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
	generated.Page(t, "stripe-codes", "Stripe error codes",
		"An error is classified by its [HTTP status](https://docs.stripe.com/error-low-level). `terminal` is a decline (402) if it is about the buyer or the card (otherwise 400 or 502), "+
			"`transient` can be retried (503), and `in_doubt` needs a status query. Any other status is in doubt, as is a "+
			"400, 402 or 404 of an unknown error type.",
		formatOutcomes("status", statuses),
		"Below status 500, these [codes](https://docs.stripe.com/error-codes) override the status.",
		formatOutcomes("code", codes))
}

func formatOutcomes[K cmp.Ordered](heading string, outcomes map[K]verdicts) string {
	var rows [][]string
	for _, key := range slices.Sorted(maps.Keys(outcomes)) {
		rows = append(rows, []string{fmt.Sprintf("`%v`", key), outcomes[key].charge.String(), outcomes[key].refund.String()})
	}
	return generated.Table([]string{heading, "charge", "refund"}, rows)
}
