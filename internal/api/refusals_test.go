package api_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/pspsim"
)

const slowCard = "pm_card_indiaRecurringMandateSetupAndRenewalsSuccess"

// chargeAmount charges a card that is debited at once.
func (p *purchase) chargeAmount(idempotencyKey, orderID string, amount int) answer {
	p.t.Helper()
	p.simulator.SetBuyer(pspsim.BuyerAtOnce)
	defer p.simulator.SetBuyer(pspsim.BuyerWaits)
	return p.charge(idempotencyKey, fmt.Sprintf(`{"order_id":%q,"provider":"stripe","amount":%d,"currency":"CNY"%s}`, orderID, amount, stripeVisa.fields))
}

// obey is a shop that wants the purchase paid, and takes another order whenever the text of a refusal lets it.
func (p *purchase) obey(refusal answer) {
	p.t.Helper()
	detail, _ := refusal.field(p.t, "detail").(string)
	switch says := func(words string) bool { return strings.Contains(strings.ToLower(detail), words) }; {
	case says("only when its status is closed"):
		_, err := p.send(p.t.Context(), http.MethodPost, "/v1/orders/order1/cancel", "", nil)
		require.NoError(p.t, err)
		if p.orderStatus("order1") != "closed" {
			return
		}
	case says("only if that returns 404"):
		if p.get("/v1/orders/order1").status != http.StatusNotFound {
			return
		}
	case !says("create a new order") && !says("another order_id") && !says("new order_id"):
		return
	}
	p.expect(p.chargeAmount("replacement", "order2", 1000), http.StatusCreated, "status", "succeeded")
}

// Each row leaves the order in one state, at each method that can reach it. The shop then makes every request that could be
// refused, and obeys each refusal. In the end the buyer pays whatever can still be paid.
func TestObeyingARefusalNeverChargesTwice(t *testing.T) {
	t.Parallel()
	const closed, mismatch, inProgress, paid = "order_closed", "order_mismatch", "charge_in_progress", "order_paid"
	pages := []payMethod{alipayQR, wechatQR, stripeElement, stripeCheckout, twoctwopHosted}
	debit := func(p *purchase) { p.start(); p.actAndReport("debit") }
	renew := func(p *purchase) {
		customer, method, err := p.simulator.SaveStripeCard(slowCard)
		require.NoError(p.t, err)
		p.fields = offSessionFields(customer, method)
		p.start()
	}
	loseResult := func(p *purchase) {
		p.simulator.SetBuyer(pspsim.BuyerAtOnce)
		p.fail("charge", "drop_then_apply", 1)
		p.expect(p.tap("start"), http.StatusGatewayTimeout)
	}
	expired := func(reach func(*purchase)) func(*purchase) {
		return func(p *purchase) { reach(p); p.exec("UPDATE payments.orders SET expires_at = now()") }
	}
	cancelled := func(reach func(*purchase)) func(*purchase) {
		return func(p *purchase) { reach(p); p.exec("SELECT payments.cancel_order('merchant', 'order1')") }
	}
	create := func(p *purchase) {
		p.expect(p.post("/v1/orders", "order", `{"order_id":"order1","amount":1000,"currency":"CNY"}`), http.StatusCreated)
	}
	open := func(p *purchase) { p.start() }
	payUnreported := func(p *purchase) { p.start(); p.act("pay"); p.age(time.Minute) }
	refund := func(p *purchase) { p.complete(); p.expect(p.refundAmount("all", "R1", 1000), http.StatusCreated) }
	card, debits := []payMethod{stripeVisa}, []payMethod{stripeVisa, alipayCode, codeWithoutPassword}
	for state, test := range map[string]struct {
		methods []payMethod
		reach   func(*purchase)
		// These are the codes for a charge of the order's amount, and of another. Without a code, that charge is not refused.
		same, other string
	}{
		"new":                           {card, create, "", mismatch},
		"new and expired":               {card, expired(create), closed, closed},
		"new and cancelled":             {card, cancelled(create), closed, closed},
		"open":                          {pages, open, "", mismatch},
		"paid unreported":               {pages, payUnreported, "", mismatch},
		"paid unreported and expired":   {pages, expired(payUnreported), inProgress, inProgress},
		"paid unreported and cancelled": {pages, cancelled(payUnreported), inProgress, inProgress},
		"awaiting a password":           {[]payMethod{alipayCode, codeWithPassword}, open, inProgress, inProgress},
		"in doubt":                      {debits, loseResult, inProgress, inProgress},
		"in doubt and expired":          {debits, expired(loseResult), inProgress, inProgress},
		"being debited":                 {bankDebitMethods, debit, inProgress, inProgress},
		"being debited and expired":     {bankDebitMethods, expired(debit), inProgress, inProgress},
		"being debited and cancelled":   {bankDebitMethods, cancelled(debit), inProgress, inProgress},
		"renewing slowly":               {card, renew, inProgress, inProgress},
		"renewing slowly and expired":   {card, expired(renew), inProgress, inProgress},
		"paid":                          {append(pages, stripeVisa, alipayCode, codeWithPassword), (*purchase).completeByAnyMethod, paid, paid},
		"refunded":                      {buyerMethods, refund, paid, paid},
	} {
		t.Run(state, func(t *testing.T) {
			t.Parallel()
			forEachMethod(t, test.methods, func(t *testing.T, p *purchase) {
				test.reach(p)
				refusals := []answer{
					p.expect(p.post("/v1/orders", "again", `{"order_id":"order1","amount":1200,"currency":"CNY"}`), http.StatusConflict, "code", "order_taken"),
					p.expect(p.chargeAmount("other", "order1", 1200), http.StatusConflict, "code", test.other),
				}
				if test.other == paid {
					p.expect(refusals[1], http.StatusConflict, "amount", 1000, "currency", "CNY")
				} else {
					refusals = append(refusals, p.expect(p.refund("back", "R2"), http.StatusConflict, "code", "order_not_paid"))
				}
				if test.same != "" {
					refusals = append(refusals, p.expect(p.chargeAmount("same", "order1", 1000), http.StatusConflict, "code", test.same))
				}
				for _, refusal := range refusals {
					p.obey(refusal)
				}

				p.runLateWork()
				for _, trade := range p.simulator.Trades() {
					for _, action := range []string{"debit_succeeds", "pay"} {
						_ = p.simulator.Act(trade.Provider, trade.TradeNo, action) // Most trades allow neither.
					}
				}
				p.deliver(p.takeWebhooks())
				p.advance(2 * time.Minute)
				require.LessOrEqual(t, p.sum("SELECT count(paid_charge_id) FROM payments.orders"), 1)
				if test.same == closed {
					require.Equal(t, "paid", p.orderStatus("order2"))
				}
			})
		})
	}
}

// completeByAnyMethod is complete for methods without a webhook too.
func (p *purchase) completeByAnyMethod() {
	p.t.Helper()
	p.start()
	p.act("pay")
	p.advance(10 * time.Second)
	p.expectOrder("status", "paid")
}

func TestExpiredOrderClosesOnlyWhenItsDebitHasFailed(t *testing.T) {
	t.Parallel()
	for end, code := range map[string]string{"debit_succeeds": "order_paid", "debit_fails": "order_closed"} {
		p := newRenewal(t, slowCard)
		p.start()
		p.advance(25 * time.Hour)
		p.exec("DELETE FROM guard.idempotency_keys")
		p.expect(p.tap("start"), http.StatusConflict, "code", "charge_in_progress")
		p.actAndReport(end)
		p.advance(time.Minute)
		p.expect(p.tap("next"), http.StatusConflict, "code", code)
	}
}

func TestOrderIsNotCalledClosedWhileALostPaymentMayExist(t *testing.T) {
	t.Parallel()
	p := newPurchase(t, wechatQR)
	p.expect(p.post("/v1/orders", "order", `{"order_id":"order1","amount":1000,"currency":"CNY"}`), http.StatusCreated)
	p.exec("UPDATE payments.orders SET expires_at = now()")
	p.exec("SELECT payments.open_recovery(now())")
	p.fail("query", "error_before", 50)
	p.expect(p.chargeBy("k1", alipayQR), http.StatusServiceUnavailable, "code", "recovery_in_progress")
	p.exec("SELECT payments.judge_loss()")
	p.expect(p.chargeBy("k1", alipayQR), http.StatusConflict, "code", "order_closed")
}

func TestRenewalLeavesTheBuyersOwnPaymentOpen(t *testing.T) {
	t.Parallel()
	forEachMethod(t, append([]payMethod{stripeCheckout, stripeVisa}, buyerMethods...), func(t *testing.T, p *purchase) {
		customer, method, err := p.simulator.SaveStripeCard("pm_card_chargeDeclinedInsufficientFunds")
		require.NoError(t, err)
		renewal := payMethod{"", "stripe", "", offSessionFields(customer, method)}
		p.expect(p.chargeBy("job1", renewal), http.StatusPaymentRequired)
		p.start()
		p.expect(p.chargeBy("job2", renewal), http.StatusConflict, "code", "charge_in_progress")
		p.actAndReport("pay")
		p.expect(p.chargeBy("job2", renewal), http.StatusConflict, "code", "order_paid")
		p.expectLedger("charge 1000")
	})
}

func TestCancelBeforeADelayedChargeNeedsTheOrder(t *testing.T) {
	t.Parallel()
	forEachMethod(t, []payMethod{alipayCode, codeWithoutPassword}, func(_ *testing.T, p *purchase) {
		p.expect(p.post("/v1/orders/order1/cancel", "", ""), http.StatusNotFound, "code", "order_unknown")
		p.expect(p.post("/v1/orders", "order", `{"order_id":"order1","amount":1000,"currency":"CNY"}`), http.StatusCreated)
		p.cancel()
		p.expect(p.tap("delayed"), http.StatusConflict, "code", "order_closed")
		p.expectLedger()
	})
}

func TestUnlistedRejectionOfAPaymentCodeEndsAfterTheQueryLag(t *testing.T) {
	t.Parallel()
	for _, code := range []string{"AUTH_CODE_EXPIRE", "NOT_SUPPORT_CARD"} {
		p := newPurchase(t, codeWithoutPassword)
		require.NoError(t, p.simulator.Arm(pspsim.Fault{Provider: "wechat", Op: "charge", Fault: "decline", Code: code}))
		p.expect(p.tap("k1"), http.StatusGatewayTimeout)
		p.advance(20 * time.Second)
		p.expect(p.tap("k1"), http.StatusGatewayTimeout)
		p.expect(p.chargeBy("k2", scanned(pspsim.WeChatCodeNoPassword, 7)), http.StatusConflict, "code", "charge_in_progress")
		require.Equal(t, 1, p.calls("charge"))
		p.advance(40 * time.Second)
		p.expect(p.tap("k1"), http.StatusPaymentRequired, "provider_code", code)
		p.expect(p.chargeBy("k2", scanned(pspsim.WeChatCodeNoPassword, 7)), http.StatusCreated, "status", "succeeded")
		p.expectLedger("charge 1000")
	}
}
