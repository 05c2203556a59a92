package console

import (
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/gorilla/mux"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

// decisionBody is the page on which an operator confirms a decision about an order, and gives the reason.
type decisionBody struct {
	// Decision is deliver or refuse.
	Decision        string
	Order           operator.Order
	Reason, Problem string
}

// findDecision calls the given function with the decision and the order that a link or form names.
func (v *visit) findDecision(fields url.Values, do func(decisionBody) error) error {
	orderID, reason := fields.Get("order"), strings.TrimSpace(fields.Get("reason"))
	if orderID == "" || !storable(orderID+reason) {
		return rejection{http.StatusBadRequest, "error.bad_form"}
	}
	order, err := v.desk.Order(v.r.Context(), v.merchant(), orderID)
	if err != nil {
		return v.failOrderLookup(orderID, err)
	}
	return do(decisionBody{Decision: mux.Vars(v.r)["decision"], Order: order, Reason: reason})
}

func (v *visit) renderDecision(status int, body decisionBody) error {
	return v.render(status, "decision", v.text(body.Decision+"_title", body.Order.ID), body)
}

func (c *Console) confirmDecision(v *visit) error {
	return v.findDecision(v.r.URL.Query(), func(body decisionBody) error {
		if body.Decision == "deliver" && body.Order.Hold == nil {
			return v.redirectWithNotice("deliver_undeliverable", orderURL(body.Order.Merchant, body.Order.ID))
		}
		return v.renderDecision(http.StatusOK, body)
	})
}

// decideOrder delivers an order that has a debt or hold, or refuses an order. Submitting the form twice is harmless.
func (c *Console) decideOrder(v *visit) error {
	return v.findDecision(v.form, func(body decisionBody) (err error) {
		ctx, order := v.r.Context(), body.Order
		if body.Reason == "" || utf8.RuneCountInString(body.Reason) > 1000 {
			body.Problem = v.text("end_need_reason")
			return v.renderDecision(http.StatusUnprocessableEntity, body)
		}
		var outcome operator.OrderOutcome
		if body.Decision == "deliver" {
			var seen operator.Hold // An unreadable number matches no hold.
			seen.CaseID, _ = strconv.ParseInt(v.form.Get("case"), 10, 64)
			seen.Amount, _ = strconv.ParseInt(v.form.Get("left"), 10, 64)
			seen.Owed, _ = strconv.ParseInt(v.form.Get("owed"), 10, 64)
			outcome, err = c.desk.DeliverOrder(ctx, order, seen, v.person, body.Reason)
		} else {
			outcome, err = c.desk.RefuseOrder(ctx, order, v.person, body.Reason)
		}
		if err != nil {
			return err
		}
		c.Log.InfoContext(ctx, "order decided by an operator", "operator", v.person, "order_id", order.ID,
			"decision", body.Decision, "outcome", outcome)
		return v.redirectWithNotice(body.Decision+"_"+string(outcome), orderURL(order.Merchant, order.ID))
	})
}

func init() { maps.Copy(texts, deliveryTexts) }

var deliveryTexts = map[string]i18n.Text{
	"deliver_open":  {"Deliver…", "放行发货…"},
	"deliver_title": {"Deliver order %s?", "确认放行订单 %s？"},
	"deliver_hint": {
		"The order is deliverable afterwards, and your shop is told to ship it if it was not. " +
			"You keep what is left of the payment, and the buyer is owed none of it.",
		"放行后订单可以发货；如此前不可发货，系统会通知店铺发货。剩余款项归您所有，不再退给买家。",
	},
	"deliver_owed": {"Refund that you withdraw", "撤回的退款"},
	"deliver_left": {"Left of the payment", "剩余款项"},
	"deliver_unknown": {
		"Not known, and possibly nothing. Look the payment up at the provider.", "未知，可能已全部退回。请到支付渠道查询该笔付款。",
	},
	"deliver": {"Deliver the order", "放行订单"},

	"write_off_open": {"Write off…", "核销…"},
	"write_off_why": {
		"Why does this money not go back through payonce? It then counts as returned. The reason stays on record.",
		"为何不通过本系统退回这笔款项？核销后视为已退回，原因将永久保存。",
	},
	"write_off":              {"Write it off", "核销"},
	"write_off_unknown_open": {"Close: kept or already returned…", "关闭：保留款项或已退回…"},
	"write_off_unknown_why": {
		"Do you keep the rest, or has all the money gone back? It stays on record.", "是保留剩余款项，还是款项已全部退回？原因将永久保存。",
	},
	"write_off_unknown":          {"Close the case", "关闭事项"},
	"reopen_open":                {"Undo the write-off…", "撤销核销…"},
	"reopen":                     {"Undo the write-off", "撤销核销"},
	"done.case_reopened":         {"The write-off is undone.", "已撤销核销。"},
	"done.case_unchanged":        {"Nothing was changed: this case has no write-off.", "未作更改：该事项没有核销。"},
	"event.operator_reopen_case": {"Write-off undone by an operator", "人工撤销核销"},

	"refuse_open":  {"Refuse the order…", "拒绝订单…"},
	"refuse_title": {"Refuse order %s?", "确认拒绝订单 %s？"},
	"refuse_hint": {
		"The order can then never be delivered, and we refund what the buyer has paid, or open a case if we cannot. " +
			"This cannot be undone. Check first that your shop has not sent the goods.",
		"拒绝后订单永远不可发货，且无法撤销。系统会退回买家已付的款项；如无法退回，会生成待处理事项。请先确认店铺尚未发货。",
	},
	"refuse": {"Refuse the order", "拒绝订单"},

	"done.deliver_delivered":     {"The order is released for delivery.", "订单已放行。"},
	"done.deliver_exists":        {"The order is deliverable already.", "该订单已可发货。"},
	"done.deliver_undeliverable": {"Nothing was changed: this order cannot be released now.", "未作更改：该订单目前无法放行。"},
	"done.deliver_changed": {
		"Nothing was changed: the order has changed since you opened the page.", "未作更改：打开页面后，该订单已有变化。",
	},
	"done.deliver_recovering": {
		"Nothing was changed: the database may have lost a refund. Try again in a few minutes.",
		"未作更改：数据库可能丢失了退款记录，请几分钟后重试。",
	},
	"done.refuse_refused": {"The order is refused.", "订单已拒绝。"},
	"done.refuse_exists":  {"The order was refused before.", "该订单此前已被拒绝。"},

	"state.owed":                   {"refund owed", "应退未退"},
	"event.operator_deliver_order": {"Order released by an operator", "人工放行订单"},
	"event.operator_refuse_order":  {"Order refused by an operator", "人工拒绝订单"},
}
