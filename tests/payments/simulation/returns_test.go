//go:build simulation

package simulation

import (
	"slices"
	"testing"
)

func TestReturns(t *testing.T) { runFirstSeeds(t, newReturnsHistory) }

func TestBrokenRulesOfAccountsAreFound(t *testing.T) {
	l := newLab(t)
	check := func(relevant func(setup) bool, m mutation) { l.requireFoundIn(t, newReturnsHistory, m, relevant) }
	rejects := func(s setup) bool { return s.rejectsRefunds }
	paysTwice := func(s setup) bool { return s.rejectsRefunds && s.autoRefund && len(s.providers) > 1 }
	refuses := func(s setup) bool { return s.rejectsRefunds && s.goods == 0 }
	transfers := func(s setup) bool { return s.weights[transferAnyway] > 0 }
	refundsSilently := func(s setup) bool {
		return s.weights[refundInPortal] > 2 && s.goods > 0 && s.providers[0] != stripe && len(s.providers) == 1
	}
	isAtStripe := func(kind string) func(setup) bool {
		return func(s setup) bool { return s.weights[kind] > 0 && slices.Equal(s.providers, []string{stripe}) }
	}

	check(rejects, mutation{
		"no failure erases a decision to return money", "settle_refund", "BEGIN",
		"BEGIN PERFORM payments.retract_promise(p_refund) WHERE p_refund.status = 'failed';", "account/debt_forgotten", 1,
	})
	check(isAtStripe(payLess), mutation{
		"only the right amount pays an order", "match_attempt",
		"WHEN (p_evidence.amount, p_evidence.currency) <> (v_charge.amount, v_charge.currency)", "WHEN false",
		"confirmed_unpaid", 58,
	})
	check(isAtStripe(clearMetadata), mutation{
		"a stored ID says whose an object is", "find_charge",
		`m.trade_no COLLATE "C" = p_evidence.trade_no`,
		"false", "account/(gone_but_deliverable|false_debt|debt_forgotten)", 111,
	})
	check(refundsSilently, mutation{
		"the provider is asked before a rejection leads to advice", "explain_rejection", "BEGIN", "BEGIN RETURN '';",
		"account/harmful_advice", 59,
	})
	check(transfers, mutation{
		"an unwelcome fact is recorded", "operator_record_repayment", "p_amount > v_charge.amount",
		"p_amount > v_account.remainder", "account/fact_refused", 3,
	})
	check(transfers, mutation{
		"an excess opens a case", "update_excess_case", "BEGIN", "BEGIN RETURN;", "account/excess_unreported", 5,
	})
	check(func(s setup) bool { return s.rejectsRefunds && s.goods > 0 && len(s.providers) == 1 }, mutation{
		"a write-off counts as returned", "is_refund_covered", ".unsent",
		".unsent + (payments.get_account(p_refund.merchant, p_refund.of_id)).written_off", "account/sent_too_much", 137,
	})
	check(rejects, mutation{
		"the list shows the debt", "list_debts", "r.charge_id, r.owed,", "r.charge_id, o.amount AS owed,",
		"account/false_debt", 14,
	})
	check(paysTwice, mutation{
		"an extra payment is listed", "decide_debt", "+ p_sums.awaited", "", "owed/unlisted", 73,
	})
	check(refuses, mutation{
		"a refused order is listed", "list_debts", "r.owed > 0", "r.owed > 0 AND r.refusal IS NULL", "owed/unlisted", 21,
	})
	check(refuses, mutation{
		"a final decline ends the tries", "settle_refund", "OR p_is_final", "OR false", "owed/impossible_refund_retried", 188,
	})
}

// In this history, the rest of a short transfer arrives before payonce has queried its charge.
func TestRegressionSeedsOfReturns(t *testing.T) { requirePassing(t, newReturnsHistory, 22, 140500547) }

// In these histories, a buyer pays too little at Stripe. In the first two, that payment is refunded and disputed. In
// the last, the buyer then pays by card.
func TestRegressionSeedsOfShortPayments(t *testing.T) {
	requirePassing(t, newReturnsHistory, 210500377, 771830003, 771830379)
}
