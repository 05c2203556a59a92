//go:build simulation

package simulation

import (
	"fmt"
	"regexp"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestFulfilment(t *testing.T) {
	found, l := newFindings(), newLab(t)
	for seed := uint64(1); seed <= 100; seed++ {
		h := newFulfilmentHistory(seed)
		got := l.runIsolated(h)
		for _, signature := range found.add(fmt.Sprint("seed ", seed), got) {
			report(t, l, h, got, signature)
		}
	}
	found.report(t, "seeds 1 to 100")
}

// In this history, staff record a repayment in place of a refusal's rejected refund, and reverse it.
func TestRegressionSeedsOfFulfilment(t *testing.T) {
	l := newLab(t)
	for _, seed := range []uint64{152000448, 171001074} {
		h := newFulfilmentHistory(seed)
		got := l.run(h)
		for signature := range got.violations {
			report(t, l, h, got, signature)
		}
	}
}

func errs(s setup) bool { return s.weights[staffErr] > 0 && s.weights[staffClose] > 0 }

// Version 0.8.0 estimated the reason refund_failed from timestamps, and opened no case for a held order.
func TestMoneyHeldWithoutACaseIsFound(t *testing.T) {
	l := newLab(t)
	defer l.mutate(t, "open_case", "v_stops IS TRUE", "NULL")()
	defer l.mutate(t, "review_hold", "v_hold.cause IS NOT NULL", "false")()
	seed, signature := l.search(regexp.MustCompile("^fulfilment/payment_kept"), errs, 18, newFulfilmentHistory)
	require.NotZero(t, seed)
	t.Logf("seed %d: %s", seed, signature)
}

func TestBrokenRulesOfFulfilmentAreFound(t *testing.T) {
	l := newLab(t)
	meetsRefunds := func(s setup) bool { return s.weights[staffRefund] > 0 && s.goods > 0 }
	meetsDisputes := func(s setup) bool { return s.weights["dispute"] > 0 && slices.Contains(s.providers, stripe) }
	failsOften := func(s setup) bool { return s.weights["toggle shop"] > 1 }
	losesTransfers := func(s setup) bool { return s.weights[staffRepay] > 0 && s.losses > 0 && s.goods == 0 }
	for _, m := range []struct {
		rule, function, original, broken, violation string
		relevant                                    func(setup) bool
		seed                                        uint64
	}{
		{
			"a returned payment is not delivered", "describe_hold",
			"remainder = 0", "false", "shipped_returned", meetsRefunds, 242,
		},
		{
			"each change to deliverable has an event", "review_delivery",
			"IF NOT v_withheld", "IF false", "no_event", meetsDisputes, 77,
		},
		{
			"a waiting refusal goes on", "review_delivery",
			"greatest(r.paused_until, v_now)", "NULL", "payment_kept", errs, 6,
		},
		{
			"a refusal withdraws its confirmation", "refuse_order",
			"e.delivered_at IS NULL", "false", "confirmed_after_refusal", failsOften, 42,
		},
		{
			"lost commits may hide a repayment", "decide_refusal",
			"WHEN v_predates_loss THEN", "WHEN false THEN", "returned_twice", losesTransfers, 210,
		},
		{
			"closing a failed refund's case is no decision to keep the money", "find_keeper",
			"IF p_order.refused_at IS NOT NULL OR", "IF true OR", "payment_kept", errs, 18,
		},
		{
			"delivering a held order has an event", "operator_deliver_order",
			"'order_confirmation' END)", "'order_confirmation' END) WHERE false", "no_event", errs, 25,
		},
		{
			"a page promises only a refund that will be sent", "decide_next_step",
			"WHEN 'rest' THEN NULL", "WHEN 'rest' THEN 'refund_due'", "false_promise", errs, 1,
		},
	} {
		t.Run(m.rule, func(t *testing.T) {
			restore := l.mutate(t, m.function, m.original, m.broken)
			defer restore()
			violation := regexp.MustCompile("^fulfilment/" + m.violation)
			seed, signature := l.search(violation, m.relevant, m.seed, newFulfilmentHistory)
			require.NotZero(t, seed, "no history has the violation %s", m.violation)
			t.Logf("seed %d: %s", seed, signature)
			restore()
			require.Empty(t, l.run(newFulfilmentHistory(seed)).violations, "the mutation is not the cause")
		})
	}
}
