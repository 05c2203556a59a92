package console

import (
	"maps"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
)

// The name of each kind of case comes from casetext, so that a new kind needs no text here.
func init() {
	maps.Copy(texts, caseTexts)
	for _, kind := range casetext.Kinds() {
		title := casetext.Title(kind)
		texts["event.case_"+kind] = i18n.Text{"Case: " + title[i18n.English], "事项：" + title[i18n.Chinese]}
		texts["state.case_"+kind] = title // A search shows a case's kind as its state.
	}
}

// caseTexts has the console's texts for extra payments and submitted charges, and the names of the merchant webhooks.
var caseTexts = map[string]i18n.Text{
	"extra_open":                  {"Refund the extra payment…", "退回多余的付款…"},
	"extra_confirm_title":         {"Refund the extra payment of %s?", "确认退回多付的 %s？"},
	"extra_confirm":               {"%s sends this payment back to the buyer. The order does not change.", "%s将把这笔款项退还给买家，订单不受影响。"},
	"event.operator_refund_extra": {"Refund of the extra payment requested by an operator", "人工退回多余的付款"},
	"warn_awaited_refund": {
		"Do not use this form for the extra payment of %s: we keep sending its refund. The form counts against the " +
			"order's own payment, so the buyer would get both back.",
		"请勿用此表单处理多付的 %s：系统会持续重试该退款。此表单针对订单本身的付款，两者都完成会把两笔款项都退给买家。",
	},
	"refund_warn_extra": {
		"This form refunds the order's own payment, made with %s, not the extra one. To return the extra payment, follow its case instead. Doing both gives the buyer both payments back.",
		"此表单退回的是订单本身的付款（%s），不是多付的那一笔。如需退回多余的付款，请按对应事项处理；两者都操作会把两笔款项都退给买家。",
	},
	"refund_warn_case": {
		"The case “%s” is open on this order. Read its advice before you refund.", "该订单有待处理事项“%s”，退款前请先阅读其处理办法。",
	},

	"destination.waiting":  {"cannot reach the buyer", "无法退给买家"},
	"destination.merchant": {"to your own account", "退至商户账户"},

	"event.refund_redirected": {"Refund sent to the merchant", "退款改退至商户"},
	"event.charge_submitted":  {"Payment submitted, awaiting its money", "付款已提交，等待到账"},
	"event.charge_reversing":  {"Reversal requested", "已请求撤销"},
	"state.queued":            {"not sent yet", "待发出"},
	"state.submitted":         {"awaiting money", "等待到账"},

	"webhook_kind.order_confirmation":      {"Order paid", "订单已支付"},
	"webhook_kind.order_closed":            {"Order closed", "订单已关闭"},
	"webhook_kind.dispute_reduced":         {"Dispute partly won", "拒付部分追回"},
	"webhook_kind.duplicate_refund_failed": {"Duplicate refund failed", "重复退款失败"},

	"event.dispute_reduced_written":           {"Notice of the partly won dispute written", "写入拒付部分追回通知"},
	"event.dispute_reduced_delivered":         {"Notice of the partly won dispute delivered", "拒付部分追回通知已送达"},
	"event.duplicate_refund_failed_written":   {"Notice of the failed duplicate refund written", "写入重复退款失败通知"},
	"event.duplicate_refund_failed_delivered": {"Notice of the failed duplicate refund delivered", "重复退款失败通知已送达"},

	"event.order_refused":               {"Order refused", "拒绝订单"},
	"event.order_deliverable_written":   {"Notice of the deliverable order written", "写入订单可发货通知"},
	"event.order_deliverable_delivered": {"Notice of the deliverable order delivered", "订单可发货通知已送达"},
	"webhook_kind.order_deliverable":    {"Order deliverable again", "订单恢复可发货"},

	"webhook_kind.debit_failed":      {"Payment failed", "扣款失败"},
	"webhook_kind.payment_not_taken": {"Extra payment", "多余的付款"},
	"webhook_kind.refund_notice":     {"Refund succeeded", "退款成功"},
	"webhook_kind.refund_failed":     {"Refund failed", "退款失败"},
	"webhook_kind.dispute_opened":    {"Dispute opened", "买家拒付"},
	"webhook_kind.dispute_won":       {"Dispute won", "申诉成功"},
	"webhook_kind.dispute_lost":      {"Dispute lost", "申诉失败"},
	"webhook_kind.case_opened":       {"Case opened", "新的待处理事项"},
}
