//go:build simulation

package simulation

import "testing"

func TestFalsePaymentStatusesAreFound(t *testing.T) {
	l := newLab(t)
	const refunded = "p_account.returned >= p_account.paid THEN 'refunded'"
	for _, m := range []mutation{
		{"paid", "get_order", "NOT v_state.deliverable", "v_order.paid_charge_id IS NULL", "payment_status/paid", 1},
		{"refunded", "decide_review", refunded, "true THEN 'refunded'", "payment_status/refunded", 7},
		{"closed", "decide_payment_status", "BEGIN", "BEGIN RETURN 'closed';", "payment_status/closed", 6},
		{"resolved", "decide_review", "THEN 'refunded'", "THEN 'resolved'", "payment_status/resolved", 1},
	} {
		l.requireFoundIn(t, newFulfilmentHistory, m, anySetup)
	}
}
