//go:build slow && manual

package upgrade

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

// actAsStaff runs a command that needs a reason.
func (r *recorder) actAsStaff(args ...string) {
	r.t.Helper()
	runCommand(r.t, r.db, r.program, append(args, "--reason", "checked at the provider", "--actor", "ann", "--yes")...)
}

// awaitValue returns the first value of a query, once it has one.
func (r *recorder) awaitValue(sql string) (value string) {
	r.t.Helper()
	require.Eventually(r.t, func() bool {
		return r.conn.QueryRow(r.t.Context(), sql).Scan(&value) == nil
	}, 2*time.Minute, 50*time.Millisecond, sql)
	return value
}

// awaitCase returns the ID of an order's open case.
func (r *recorder) awaitCase(order, kind string) string {
	r.t.Helper()
	return r.awaitValue(fmt.Sprintf(
		"SELECT case_id::text FROM payments.cases WHERE (order_id, kind) = ('%s', '%s') AND resolved_at IS NULL",
		order, kind))
}

func (r *recorder) readCharge(order, column string) string {
	r.t.Helper()
	return r.awaitValue(
		"SELECT " + column + " FROM payments.movements WHERE kind = 'charge' AND order_id = '" + order + "'")
}

// payElsewhere books a payment at the simulator without a request from payonce. It sends no webhook.
func (r *recorder) payElsewhere(provider, number string, amount int, mark string) {
	r.control("/payments", `{"provider":%q,"out_trade_no":%q,"amount":%d,"currency":%q,"mark":%q}`,
		provider, number, amount, currencies[provider], mark)
}

func (r *recorder) notifyPaid(provider, number string) {
	r.control("/notify", `{"provider":%q,"out_trade_no":%q,"event":"paid"}`, provider, number)
}

// makeWrongAmounts pays 7.00 of 10.00 at Stripe and at Alipay. At each, staff resolve one of the two cases.
func (r *recorder) makeWrongAmounts() {
	for _, suffix := range []string{"", "-resolved"} {
		atStripe, atAlipay := "less-stripe"+suffix, "less-alipay"+suffix
		r.holdBuyer(atStripe)
		r.send(chargeWith(atStripe, "stripe", `"method":"element"`), http.StatusCreated)
		r.actAsBuyer("stripe", atStripe, "pay_less")

		// Alipay learns of a payment link only when it is paid, so the simulator can book another amount for it.
		r.send(chargeWith(atAlipay, "alipay", `"method":"page"`), http.StatusCreated)
		mark := psp.Mark{ChargeID: r.readCharge(atAlipay, "movement_id"), OrderID: atAlipay}
		r.payElsewhere("alipay", atAlipay, 700, mark.String())
		r.notifyPaid("alipay", atAlipay)

		for _, order := range []string{atStripe, atAlipay} {
			if id := r.awaitCase(order, "amount_mismatch"); suffix != "" {
				r.actAsStaff("cases", "resolve", id)
				r.awaitMovements("status = 'failed' AND order_id = '"+order+"'", 1)
			}
		}
	}
	r.holdBuyer("short-transfer")
	r.send(chargeWith("short-transfer", "stripe", `"method":"element"`), http.StatusCreated)
	r.actAsBuyer("stripe", "short-transfer", "transfer")
	r.actAsBuyer("stripe", "short-transfer", "transfer_short")
	r.awaitCase("short-transfer", "amount_mismatch")
}

// makeHalfPaidOrders pays half of two orders at 2C2P. A rejected chargeback then reports the whole amount, which
// release 0.12.0 takes for the order's payment. Staff resolve the case of the second order.
func (r *recorder) makeHalfPaidOrders() {
	for _, order := range []string{"halfpaid", "halfpaidresolved"} {
		r.holdBuyer(order)
		r.send(chargeCall(order, "2c2p"), http.StatusCreated)
		r.actAsBuyer("2c2p", order, "pay_part")
		if id := r.awaitCase(order, "amount_mismatch"); order != "halfpaid" {
			r.actAsStaff("cases", "resolve", id)
		}
		r.actAsBuyer("2c2p", order, "chargeback")
		r.awaitMovements("kind = 'dispute' AND order_id = '"+order+"'", 1)
		r.actAsBuyer("2c2p", order, "chargeback_rejected")
		r.poll(orderCall(order), http.StatusOK, `"deliverable":true`)
	}
}

// makeStrayPayments leaves a payment for an unknown order, and one that is older than its order's charge.
func (r *recorder) makeStrayPayments() {
	r.payElsewhere("alipay", "no-such-order", 1000, "")
	r.notifyPaid("alipay", "no-such-order")
	r.awaitCase("no-such-order", "unknown_order")

	r.payElsewhere("wechat", "paid-earlier", 1000, "")
	r.send(chargeCall("paid-earlier", "wechat"), http.StatusGatewayTimeout)
	r.awaitCase("paid-earlier", "earlier_payment")
}

// makeWriteOffs writes off three failed refunds of 3.00. Staff undo one write-off, and refund another order in
// Stripe's dashboard.
func (r *recorder) makeWriteOffs() {
	for _, order := range []string{"written-off", "written-off-reopened", "written-off-refunded"} {
		r.pay(order, "stripe")
		r.send(refundCall(order, order+"-1", 300), http.StatusCreated)
		r.actAsBuyer("stripe", order, "refund_fails")
		id := r.awaitCase(order, "refund_failed")
		r.actAsStaff("cases", "resolve", id)
		if strings.HasSuffix(order, "reopened") {
			r.actAsStaff("cases", "reopen", id)
		}
	}
	r.createAtStripe("/refunds", "amount=300&payment_intent="+r.readCharge("written-off-refunded", "trade_no"))
	r.awaitMovements("order_id = 'written-off-refunded' AND origin = 'external' AND status = 'succeeded'", 1)
}

// makeRedirectedRefund reports that a refund has gone to the merchant's own WeChat Pay account.
func (r *recorder) makeRedirectedRefund() {
	r.pay("to-merchant", "wechat")
	r.applyWebhook("wechat", "refund_partial", "to-merchant",
		`"refund_number": "to-merchant-1", "refund_amount": 300, "to_merchant": true`, false)
}

// importCharges imports a paid and an unpaid charge of another system.
func (r *recorder) importCharges() {
	r.payElsewhere("alipay", "imported-paid", 1000, "")
	file := filepath.Join(r.t.TempDir(), "charges.csv")
	require.NoError(r.t, os.WriteFile(file, []byte("order_id,provider,number,amount,currency,status,refunds\n"+
		"imported-paid,alipay,imported-paid,1000,CNY,paid,\n"+
		"imported-unpaid,alipay,imported-unpaid,1000,CNY,unpaid,\n"), 0o600))
	runCommand(r.t, r.db, r.program, "orders", "import", file, "--merchant", "shop")
}

// plantStatementMoney pays the orders whose refunds and chargeback only the statements will show.
func (r *recorder) plantStatementMoney() {
	for _, order := range statementRefunds {
		r.pay(order, "wechat")
	}
	r.pay("chargebackresolved", "2c2p")
	r.control("/differences", `{"provider":"2c2p","out_trade_no":"chargebackresolved","difference":"disputed"}`)
}

var statementRefunds = []string{"statement-refund", "statement-refund-resolved"}

// leaveStatementMoney imports a statement with two refunds from WeChat Pay's portal. Staff resolve the case of one, and
// that of a chargeback. Stop the server first, or it would query the refunds and book them.
func (r *recorder) leaveStatementMoney() {
	for _, order := range statementRefunds {
		r.control("/refunds", `{"provider":"wechat","out_trade_no":%q,"amount":300}`, order)
	}
	r.runStatement(time.Now().UTC().Format(time.DateOnly), "statement")
	r.actAsStaff("cases", "resolve", r.awaitCase("statement-refund-resolved", "unknown_refund"))
	r.actAsStaff("cases", "resolve", r.awaitCase("chargebackresolved", "disputed"))
}
