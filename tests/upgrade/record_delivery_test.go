//go:build slow && manual

package upgrade

import (
	"fmt"
	"net/http"

	"github.com/stretchr/testify/require"
)

func (r *recorder) refuse(order string) {
	r.poll(call{Method: http.MethodPost, Path: "/v1/orders/" + order + "/refuse"}, http.StatusOK, `"refused"`)
}

// makeRefusedOrders refuses an unpaid order, one that is then refunded, and one whose first refund is rejected.
func (r *recorder) makeRefusedOrders() {
	r.createOrder("refused-unpaid", "tea")
	r.refuse("refused-unpaid")
	r.pay("refused", "stripe")
	r.refuse("refused")
	r.poll(orderCall("refused"), http.StatusOK, `"status":"refunded"`)
	r.send(orderCall("refused-unpaid"), http.StatusOK)
	r.send(orderCall("refused"), http.StatusOK)

	r.pay("refused-retrying", "wechat")
	r.armFault("wechat", "refund", "decline", 1)
	r.refuse("refused-retrying")
	r.awaitMovements("order_id = 'refused-retrying' AND kind = 'refund' AND status = 'failed'", 1)
	// leaveDueRefusals ends this pause, once no server runs.
	r.exec(`UPDATE payments.returns SET due_at = now() + interval '1 day' WHERE order_id = 'refused-retrying'`)
}

// makeUndeliverableOrders adds the reasons not to deliver that other steps do not produce, and their near misses.
func (r *recorder) makeUndeliverableOrders() {
	for order, refunds := range map[string][]int{
		"refund-failed": {1000}, "refund-failed-rest": {400, 600}, "refund-failed-part": {300},
	} {
		r.pay(order, "stripe")
		var failed string // The last refund fails.
		for i, amount := range refunds {
			id := fmt.Sprint(order, "-", i+1)
			r.send(refundCall(order, id, amount), http.StatusCreated)
			failed = fmt.Sprintf(`"number": null, "refund_number": %q, "refund_amount": %d`, id, amount)
		}
		r.applyWebhook("stripe", "refund_failed", order, failed+`, "code": "failed"`, false)
	}
	for order, amount := range map[string]int{"lost-most": 950, "lost-part": 400, "refused-blocked": 400} {
		r.pay(order, "stripe")
		dispute := fmt.Sprintf(`"number": null, "dispute_id": "du-%s", "dispute_amount": %d`, order, amount)
		r.applyWebhook("stripe", "dispute_opened", order, dispute, false)
		r.applyWebhook("stripe", "dispute_lost", order, dispute, false)
		r.awaitMovements("kind = 'dispute' AND status = 'succeeded' AND order_id = '"+order+"'", 1)
	}
	r.refuse("refused-blocked")
	for _, order := range []string{"refunded-at-provider", "unconfirmed"} {
		r.holdBuyer(order)
		r.send(chargeCall(order, "wechat"), http.StatusCreated)
		r.applyWebhook("wechat", "refund_full", order, `"trade_no": "t-`+order+`"`, false)
	}
	r.exec(`SELECT payments.operator_resolve_case(case_id, 'ann', 'asked the provider')
		  FROM payments.cases WHERE order_id = 'unconfirmed'`)
	r.pay("reversed", "stripe")
	r.exec(`SELECT payments.open_payment_case(m, 'payment_reversed')
		  FROM payments.movements AS m WHERE order_id = 'reversed'`)
	r.pay("refused-waiting", "stripe")
}

// makeHeldOrders leaves a held order, and one for each decision that staff can make about such an order.
func (r *recorder) makeHeldOrders() {
	for _, order := range []string{"held", "held-delivered", "held-kept", "held-refused"} {
		r.pay(order, "stripe")
		dispute := fmt.Sprintf(`"number": null, "dispute_id": "du-%s", "dispute_amount": 950`, order)
		r.applyWebhook("stripe", "dispute_lost", order, dispute, false)
		r.awaitCase(order, "order_held")
	}
	r.actAsStaff("orders", "deliver", "held-delivered")
	r.actAsStaff("cases", "resolve", r.awaitCase("held-kept", "order_held"))
	r.actAsStaff("orders", "refuse", "held-refused")
}

// makeOversoldOrder reports a payment that preceded its order's cancellation, after another buyer got the stock.
func (r *recorder) makeOversoldOrder() {
	r.exec(`SELECT payments.set_stock('last', 1)`)
	r.createOrder("oversold", "last")
	r.holdBuyer("oversold")
	r.send(chargeCall("oversold", "wechat"), http.StatusCreated)
	cancel := call{Method: http.MethodPost, Path: "/v1/orders/oversold/cancel", Key: "cancel-oversold"}
	r.poll(cancel, http.StatusOK, `"closed"`)
	r.createOrder("quicker", "last")
	r.pay("quicker", "wechat")
	evidence := queryStrings(r.t, r.conn, `SELECT format('"mark": "%s", "trade_no": "t-oversold", "paid_at": "%s"',
		movement_id, created_at - interval '2 seconds') FROM payments.movements WHERE order_id = 'oversold'`)
	r.applyWebhook("wechat", "paid", "oversold", evidence[0], false)
	r.poll(orderCall("oversold"), http.StatusOK, `"undeliverable_reason":"oversold"`)
}

// makeOwedBuyers leaves a refused order whose refund can never be made, and a late payment of which the provider has
// refunded an unknown part.
func (r *recorder) makeOwedBuyers() {
	r.pay("refused-for-good", "stripe")
	r.control("/faults", `{"provider":"stripe","op":"refund","fault":"decline","code":"charge_not_refundable"}`)
	r.refuse("refused-for-good")
	r.awaitMovements("order_id = 'refused-for-good' AND failure_code = 'charge_not_refundable'", 1)

	r.holdBuyer("late-refunded")
	r.send(chargeCall("late-refunded", "wechat"), http.StatusCreated)
	cancel := call{Method: http.MethodPost, Path: "/v1/orders/late-refunded/cancel", Key: "cancel-late-refunded"}
	r.poll(cancel, http.StatusOK, `"closed"`)
	r.exec(`SELECT payments.record_evidence(merchant, order_id, movement_id, jsonb_build_object(
		'result', 'succeeded', 'trade_no', 't-late-refunded', 'mark', movement_id, 'paid_at', now(), 'refunded', true,
		'amount', amount, 'currency', currency))
		FROM payments.movements WHERE order_id = 'late-refunded'`)
}

// leaveDueRefusals leaves one refusal before its first try, and one before its second. Stop the server first.
func (r *recorder) leaveDueRefusals() {
	r.exec(`SELECT payments.refuse_order('shop', 'refused-waiting');
		UPDATE payments.returns SET due_at = now() WHERE order_id = 'refused-retrying'`)
}

// leaveLongPendingRefund reports a refund as still pending after a week, which opens a case. Stop the server first.
func (r *recorder) leaveLongPendingRefund() {
	const refund = " WHERE order_id = 'long-pending' AND kind = 'refund'"
	r.exec(`UPDATE payments.movements SET updated_at = now() - interval '8 days'` + refund)
	r.exec(`SELECT payments.record_evidence(merchant, order_id, movement_id, '{"result": "pending"}')
		FROM payments.movements` + refund)
	require.Equal(r.t, []string{"refund_stuck"},
		queryStrings(r.t, r.conn, "SELECT kind FROM payments.cases WHERE order_id = 'long-pending'"))
}

// makeDeclinedRuns leaves orders with three declined charges, and then a paid charge, an unpaid one or none.
func (r *recorder) makeDeclinedRuns() {
	r.holdBuyer("passed-on-waiting")
	for i, order := range []string{"passed-on", "passed-on-waiting", "not-passed-on"} {
		for try := range 4 {
			c := chargeWith(order, "alipay", fmt.Sprintf(`"auth_code":"28%08d%08d"`, i, try))
			if order == "passed-on-waiting" {
				c = chargeCall(order, "wechat")
			}
			c.Key += fmt.Sprint("-", try+1)
			if try < 3 {
				r.armFault([]string{"alipay", "wechat", "alipay"}[i], "charge", "decline", 1)
				r.send(c, http.StatusPaymentRequired)
			} else if order != "not-passed-on" {
				r.send(c, http.StatusCreated)
			}
		}
	}
	r.poll(orderCall("passed-on"), http.StatusOK, `"status":"paid"`)
}

// makeRejectedMerchant leaves a charge that may be sent again under its reference.
func (r *recorder) makeRejectedMerchant() {
	r.control("/faults", `{"provider":"alipay","op":"charge","fault":"decline","code":"ACQ.ACCESS_FORBIDDEN"}`)
	r.send(chargeCall("no-contract", "alipay"), http.StatusBadGateway)
	r.awaitMovements("unused", 1)
}
