//go:build simulation

package simulation

import (
	"maps"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// mutations break one rule of docs/orders.md each, by editing an installed SQL function.
var mutations = []struct {
	rule, function, original, broken, violation string
	// relevant saves time by skipping the seeds whose setup does not exercise the rule.
	relevant func(setup) bool
}{
	{
		"a reference never changes", "resume_movement",
		"SET ", "SET number = m.number || CASE WHEN m.kind = 'refund' AND m.status <> 'pending' THEN 'x' ELSE '' END, ", "double_refund", appliesLate,
	},
	{
		"evidence applies to one attempt", "match_attempt",
		"right(p_evidence.mark, 8) <> right(v_charge.movement_id, 8)", "false", "confirmed_unpaid", sharesReferences,
	},
	{
		"only proof ends doubt", "weigh_evidence",
		"p_attempt.sent_at + p_evidence.in_flight_window", "p_attempt.sent_at", "false_denial", appliesLate,
	},
	{"what can move money blocks", "blocks_order", "RETURN ", "RETURN false AND ", "double_debit", appliesLate},
	{"nothing else blocks", "blocks_order", "p_charge.direct IS NOT FALSE", "true", "needless_block", appliesLate},
	{
		"older evidence never overrides newer", "list_transitions",
		"RETURN QUERY VALUES", "RETURN QUERY VALUES ('{refund}'::text[], '{returned}'::text[], 'succeeded', 'succeeded'),", "refunded_total|false_case/refunded_twice", reordersRefunds,
	},
	{
		"automatic refunds need proven payments", "handle_excess_payment",
		"p_charge.unmarked OR p_paid_by.unmarked", "false", "foreign_payment_returned", refundsUnmarked,
	},
	{"background steps back off", "schedule_query", "least(p_attempt.inquiries, 30)", "0", "unbounded_calls", anySetup},
}

// mutationHistories bounds the search for each mutation.
const mutationHistories = 300

func TestBrokenRulesAreFound(t *testing.T) {
	l := newLab(t)
	for _, m := range mutations {
		t.Run(m.rule, func(t *testing.T) {
			restore := l.mutate(t, m.function, m.original, m.broken)
			defer restore()
			seed, signature := l.search(regexp.MustCompile("^("+m.violation+")"), m.relevant)
			require.NotZero(t, seed, "no history has the violation %s", m.violation)
			t.Logf("seed %d: %s", seed, signature)
			restore()
			require.NotContains(t, l.run(newHistory(seed)).violations, signature, "the mutation is not the cause")
		})
	}
}

func (l *lab) mutate(t *testing.T, function, original, broken string) (restore func()) {
	t.Helper()
	var originals []string
	for _, d := range l.databases {
		originals = d.rewrite(func(definition string) string {
			head, body, _ := strings.Cut(definition, "$function$")
			if !strings.Contains(head, "FUNCTION payments."+function+"(") {
				return definition
			}
			return head + "$function$" + strings.Replace(body, original, broken, 1)
		})
		require.Len(t, originals, 1, "%s no longer contains %q", function, original)
	}
	return func() {
		for _, d := range l.databases {
			d.exec(originals[0])
		}
	}
}

// search returns the first seed with a matching violation, or 0.
func (l *lab) search(violation *regexp.Regexp, relevant func(setup) bool) (uint64, string) {
	for seed, runs := uint64(1), 0; runs < mutationHistories; seed++ {
		if !relevant(newSetup(seed)) {
			continue
		}
		runs++
		for _, signature := range slices.Sorted(maps.Keys(l.run(newHistory(seed)).violations)) {
			if violation.MatchString(signature) {
				return seed, signature
			}
		}
	}
	return 0, ""
}

func appliesLate(s setup) bool {
	return s.faultRate > 0.5 && slices.Contains(s.faults, "error_then_apply")
}

func sharesReferences(s setup) bool {
	return s.neighbor && !s.prefixes && slices.Contains(s.providers, alipay)
}

func refundsUnmarked(s setup) bool {
	return sharesReferences(s) && s.autoRefund && s.walletRules.OmitPassback
}

func reordersRefunds(s setup) bool {
	return slices.Contains(s.providers, stripe) && s.holdRate > 0 && s.weights["refund"] > 0 && s.weights["end refund"] > 0
}

func anySetup(setup) bool { return true }
