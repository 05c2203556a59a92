//go:build simulation

package simulation

import (
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFalsePaymentStatusesAreFound(t *testing.T) {
	l := newLab(t)
	for _, m := range []struct {
		violation, function, original, broken string
		seed                                  uint64
	}{
		{"paid", "get_order", "NOT v_state.deliverable", "v_order.paid_charge_id IS NULL", 1},
		{"refunded", "decide_payment_status", "v_sums.remainder = 0", "true", 6},
		{"closed", "decide_payment_status", "BEGIN", "BEGIN RETURN 'closed';", 6},
		{"resolved", "decide_payment_status", "ELSE 'refunded'", "ELSE 'resolved'", 1},
	} {
		t.Run(m.violation, func(t *testing.T) {
			restore := l.mutate(t, m.function, m.original, m.broken)
			defer restore()
			violation := regexp.MustCompile("^payment_status/" + m.violation)
			seed, signature := l.search(violation, anySetup, m.seed, newFulfilmentHistory)
			require.NotZero(t, seed, "no history has the violation %s", m.violation)
			t.Logf("seed %d: %s", seed, signature)
			restore()
			require.Empty(t, l.run(newFulfilmentHistory(seed)).violations, "the mutation is not the cause")
		})
	}
}
