//go:build simulation

package simulation

import (
	"fmt"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestRejectedRefunds(t *testing.T) {
	found, l := newFindings(), newLab(t)
	for seed := uint64(1); seed <= 12; seed++ {
		h := newOwedHistory(seed)
		got := l.runIsolated(h)
		for _, signature := range found.add(fmt.Sprint("seed ", seed), got) {
			report(t, l, h, got, signature)
		}
	}
	found.report(t, "seeds 1 to 12")
}

func TestBrokenRulesOfOwedMoneyAreFound(t *testing.T) {
	l := newLab(t)
	for _, m := range []struct {
		rule, function, original, violation string
		seed                                uint64
	}{
		{"an extra payment is listed", "list_owed_orders", "m.origin = 'automatic'", "unlisted", 10},
		{"a refused order is listed", "list_owed_orders", "r.owed IS NOT FALSE", "unlisted", 1},
		{"a final decline ends the tries", "record_evidence", "v_evidence.final", "impossible_refund_retried", 8},
	} {
		t.Run(m.rule, func(t *testing.T) {
			restore := l.mutate(t, m.function, m.original, "false")
			defer restore()
			violation := regexp.MustCompile("^owed/" + m.violation)
			seed, signature := l.search(violation, func(setup) bool { return true }, m.seed, newOwedHistory)
			require.NotZero(t, seed, "no history has the violation %s", m.violation)
			t.Logf("seed %d: %s", seed, signature)
			restore()
			require.Empty(t, l.run(newOwedHistory(seed)).violations, "the mutation is not the cause")
		})
	}
}
