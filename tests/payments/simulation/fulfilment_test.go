//go:build simulation

package simulation

import (
	"fmt"
	"slices"
	"testing"
)

func TestFulfilment(t *testing.T) { runFirstSeeds(t, newFulfilmentHistory) }

func runFirstSeeds(t *testing.T, create func(uint64) history) {
	t.Helper()
	found, l := newFindings(), newLab(t)
	for seed := uint64(1); seed <= 100; seed++ {
		h := create(seed)
		got := l.runIsolated(h)
		for _, signature := range found.add(fmt.Sprint("seed ", seed), got) {
			report(t, l, h, got, signature)
		}
	}
	found.report(t, "seeds 1 to 100")
}

// In this history, staff record a repayment in place of a refusal's rejected refund, and reverse it.
func TestRegressionSeedsOfFulfilment(t *testing.T) {
	requirePassing(t, newFulfilmentHistory, 152000448, 171001074)
}

func errs(s setup) bool { return s.weights[staffErr] > 0 && s.weights[staffClose] > 0 }

func TestBrokenRulesOfFulfilmentAreFound(t *testing.T) {
	l := newLab(t)
	meetsRefunds := func(s setup) bool { return s.weights[staffRefund] > 0 && s.goods > 0 }
	meetsDisputes := func(s setup) bool { return s.weights["dispute"] > 0 && slices.Contains(s.providers, stripe) }
	failsOften := func(s setup) bool { return s.weights["toggle shop"] > 1 }
	losesTransfers := func(s setup) bool { return s.weights[staffRepay] > 0 && s.losses > 0 && s.goods == 0 }
	refusesUnmarked := func(s setup) bool {
		return s.walletRules.OmitPassback && s.providers[0] == alipay && s.goods == 0
	}
	check := func(relevant func(setup) bool, m mutation) {
		m.violation = "fulfilment/" + m.violation
		l.requireFoundIn(t, newFulfilmentHistory, m, relevant)
	}
	check(meetsRefunds, mutation{
		"a returned payment is not delivered", "decide_delivery", "= 0 THEN 'returned'", "= 0 THEN NULL",
		"shipped_returned", 242,
	})
	check(meetsDisputes, mutation{
		"each change to deliverable has an event", "settle_payments", "IF v_order.withheld AND", "IF false AND",
		"no_event", 77,
	})
	check(errs, mutation{
		"a refused order is refunded", "settle_payments", "WHEN v_account.is_due", "WHEN false", "payment_kept", 13,
	})
	check(failsOften, mutation{
		"a refusal withdraws its confirmation", "refuse_order", "e.delivered_at IS NULL", "false",
		"confirmed_after_refusal", 42,
	})
	check(losesTransfers, mutation{
		"lost commits may hide a repayment", "decide_refusal", "WHEN v_predates_loss THEN", "WHEN false THEN",
		"returned_twice", 210,
	})
	check(errs, mutation{
		"money is not held without a case", "update_account_case", "BEGIN", "BEGIN RETURN NULL;", "payment_kept", 18,
	})
	check(errs, mutation{
		"delivering a held order has an event", "operator_deliver_order", "PERFORM payments.settle_payments(",
		"UPDATE payments.orders SET withheld = false WHERE order_id = p_order_id; PERFORM payments.settle_payments(",
		"no_event", 25,
	})
	check(refusesUnmarked, mutation{
		"a page promises only a refund that will be sent", "decide_next_step", "ELSE 'case_due'", "ELSE 'refund_due'",
		"false_promise", 442,
	})
}
