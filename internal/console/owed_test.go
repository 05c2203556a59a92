package console_test

import (
	"net/http"
	"net/url"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/console"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

func (h *harness) askAboutCharge(v *visitor) answered {
	h.t.Helper()
	id := h.one(`SELECT movement_id FROM payments.movements WHERE kind = 'charge'`)
	return v.submit(v.get("/console/order?id=order-1"), "/console/ask", url.Values{"charge": {id}})
}

func (h *harness) showWeChatCode() {
	h.t.Helper()
	h.simulator.SetBuyer(pspsim.BuyerWaits)
	require.Equal(h.t, http.StatusCreated, h.post("/v1/charges", "code",
		`{"order_id":"order-1","provider":"wechat","amount":1050,"currency":"CNY","subject":"Tea"}`))
}

func TestFormsWarnWhileAnExtraPaymentAwaitsItsRefund(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.payAgainWith(ann, "wechat")
	lowBalance := pspsim.Fault{Provider: "wechat", Op: "refund", Fault: "decline", Code: "NOT_ENOUGH"}
	require.NoError(t, h.simulator.Arm(lowBalance))
	ann.submit(ann.get("/console"+h.extraRefundPath()), "/console/refund-extra", nil)

	const warning = "Do not use this form for the extra payment of ¥10.50"
	order := ann.get("/console/order?id=order-1")
	require.Regexp(t, `(?s)owed ¥10\.50, and the provider has not accepted that refund yet.*Do not repay the buyer.*`+
		warning, order.text())
	require.NotContains(t, order.text(), "has not confirmed")
	require.Contains(t, ann.fill(order, "1").text(), warning)
	repayment := url.Values{"amount": {"10.50"}, "reference": {"T1"}, "reason": {"paid twice"}}
	confirmation := ann.submit(order, "/console/repayment", repayment)
	require.Equal(t, "Record a repayment of ¥10.50?", confirmation.title())
	require.Regexp(t, `(?s)¥10\.50 of this order is still being refunded.*Extra payment with WeChat`, confirmation.text())
	require.Regexp(t, `(?s)its buyer is owed.*order-1.*WeChat Pay`, ann.get("/console/orders?state=owed").text())
	require.NotContains(t, ann.get("/console/orders").text(), "its buyer is owed")
	require.Contains(t, ann.get("/console/order?id=order-1&lang=zh").text(), "请勿用此表单处理多付的 ¥10.50")
}

func TestUnpaidOrderShowsThatItsBuyerIsOwed(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.showWeChatCode()
	require.Less(t, h.post("/v1/orders/order-1/refuse", "", ""), http.StatusMultipleChoices)
	require.NoError(t, h.simulator.Act("wechat", "order-1", "pay"))
	page := h.askAboutCharge(ann).text()
	require.Contains(t, page, "The buyer is owed ¥10.50.")
	require.Contains(t, page, "Do not repay the buyer in another way")
	require.NotContains(t, page, "Not paid")
}

func TestHeldOrderShowsNoRemainderThatIsUnknown(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	h.showWeChatCode()
	require.NoError(t, h.simulator.Act("wechat", "order-1", "pay"))
	require.NoError(t, h.simulator.RefundInWalletDashboard("wechat", "order-1", 1050))
	page := h.askAboutCharge(ann)
	require.Contains(t, page.text(), "Close: kept or already returned…")
	require.NotContains(t, page.text(), "you still have")
	require.Contains(t, page.text(), "Deliver…")

	confirmation := ann.get("/console/deliver?order=order-1")
	require.Regexp(t, `Left of the payment\s*Not known`, confirmation.text())
	delivered := ann.submit(confirmation, "/console/deliver", url.Values{"reason": {"the buyer paid in cash"}})
	require.Contains(t, delivered.text(), "The order is released")
	require.Contains(t, delivered.text(), "released the order for delivery: the buyer paid in cash.")
}

func TestRejectedRefundIsOwedUntilStaffDecide(t *testing.T) {
	t.Parallel()
	h := setup(t)
	ann := h.ann()
	order := h.paidOrder(ann, "order-1")
	require.NoError(t, h.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "refund", Fault: "low_balance"}))
	order = ann.submit(ann.fill(order, "3"), "/console/refund", nil)
	require.Regexp(t, `(?s)The buyer is owed ¥3\.00.*Deliver and withdraw the refund….*Refund.*`+
		`Record a transfer….*Write off…`, order.text())
	require.Contains(t, order.text(), "¥3.00 failed Alipay")
	require.NotRegexp(t, `Nothing has to be done|It is done`, order.text())
	require.Regexp(t, `1 × refund owed ¥3\.00.*order-1.*¥3\.00 refund owed`,
		ann.get("/console/orders?state=owed").text())
	require.Regexp(t, `应退给买家 ¥3\.00.*放行发货并撤回退款….*¥3\.00 失败 支付宝`,
		ann.get("/console/order?id=order-1&lang=zh").text())

	reason := url.Values{"reason": {"store credit"}}
	order = ann.submit(ann.get("/console/order?id=order-1&lang=en"), "/console/case", reason)
	require.Contains(t, order.text(), "and wrote off ¥3.00: store credit")
	require.NotContains(t, order.text(), "refund again")
	require.NotContains(t, ann.get("/console/orders?state=owed").text(), "order-1")
	order = ann.submit(order, "/console/reopen", reason)
	require.Contains(t, order.text(), "The buyer is owed ¥3.00")

	order = ann.submit(ann.fill(order, "1"), "/console/refund", nil)
	require.Contains(t, order.text(), "The buyer is owed ¥2.00")
	confirmation := ann.get("/console/deliver?order=order-1")
	require.Regexp(t, `Refund that you withdraw\s*¥2\.00`, confirmation.text())
	require.Contains(t, ann.submit(confirmation, "/console/deliver", reason).text(), "Nothing has to be done")
	require.Contains(t, ann.get(orderPage).text(), "for delivery, and withdrew a refund of ¥2.00: store credit.")
	require.Contains(t, ann.get(orderPage+"&lang=zh").text(), "放行了订单，撤回退款 ¥2.00")
}

func TestATransferIsConfirmedBesideItsOrdersDispute(t *testing.T) {
	t.Parallel()
	h := setupSimulated(t, console.Access{Password: password}, pgtest.New(t), pspsim.Options{})
	ann := h.ann()
	require.Equal(t, http.StatusCreated, h.payByCard("order-1", "pm_card_createDispute", 1000, "USD", ""))
	require.Eventually(t, func() bool {
		h.simulator.Hurry()
		return h.one(`SELECT count(*)::text FROM payments.cases`) == "1"
	}, 30*time.Second, 20*time.Millisecond)
	require.Contains(t, ann.enterTransfer("T1").text(), "The buyer disputes it, and the bank took US$10.00 back.")

	require.Contains(t, ann.get("/console/cases").text(), "Due by")
	closed := ann.submit(ann.get(orderPage), "/console/case", url.Values{"reason": {"responded"}})
	require.Contains(t, closed.text(), "The case is closed.")
	require.NotContains(t, ann.get("/console/cases?state=resolved").text(), "Due by")
	require.Contains(t, ann.get("/console/cases?state=resolved").text(), "Closed cases")
}
