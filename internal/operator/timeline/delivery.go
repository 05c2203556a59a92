package timeline

import (
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

var (
	isDeliverable    = i18n.Text{"Deliverable.", "可以发货。"}
	isNotDeliverable = i18n.Text{"Not deliverable[: {reason}].", "不可发货[：{reason}]。"}

	// undeliverableReasons explains the reasons of payments.describe_payment.
	undeliverableReasons = map[string]i18n.Text{
		"refused":              {"the shop has refused the order", "商家已拒绝该订单"},
		"unpaid":               {"the order has no confirmed payment", "订单没有已确认的付款"},
		"disputed":             {"a dispute is open", "拒付尚未裁定"},
		"returned":             {"all or nearly all of the money is back or on its way", "款项已全部或几乎全部退回，或正在退回"},
		"oversold":             {"the goods were sold out, and that case is open", "商品已售罄，相关事项尚未关闭"},
		"payment_reversed":     {"a statement reverses the payment, and that case is open", "账单冲正了该笔付款，相关事项尚未关闭"},
		"refunded_at_provider": {"the provider reports that money has gone back", "支付渠道显示已有款项退回"},
		"refund_failed":        {"the buyer was promised the whole payment back", "已向买家承诺全额退款"},
		"unconfirmed":          {"the provider has not confirmed that you have the whole payment", "支付渠道未确认您收到了全部款项"},
	}

	// nextSteps explains the steps of payments.decide_next_step.
	nextSteps = map[string]i18n.Text{
		"none": doNothing,
		"refund_due": {
			"Do not repay the buyer in another way: we refund this order automatically, and try next on {moment}. " +
				"A case opens if that does not work.",
			"请勿通过其他方式向买家退款：系统会自动为该订单退款，下次尝试时间为{moment}。如无法完成，会生成待处理事项。",
		},
		"recovering": {
			"The refund waits, because the database may have lost an earlier one. When the recovery window ends, " +
				"which can take a day, a case will ask you to check and refund. “payonce recover” shows the window.",
			"数据库可能丢失了此前的退款记录，因此退款暂缓。恢复窗口结束后（可能需要一天），会生成待处理事项，请届时核对并退款。" +
				"可用“payonce recover”查看恢复窗口。",
		},
		"case_due": {
			"We cannot refund this order automatically. A case is about to open, and will say what to do.",
			"系统无法自动为该订单退款，即将生成待处理事项并给出处理办法。",
		},
		"review":   doReview,
		"disputed": {"Wait for the bank to decide the dispute.", "请等待银行对拒付作出裁定。"},
		"refunding": {
			"Wait for the refund's result, and do not repay the buyer in another way.",
			"请等待退款结果，不要通过其他方式向买家退款。",
		},
		"kept": {
			"The order is not deliverable, and whatever is left of its payment is written off. {actor} decided that.",
			"该订单不可发货，剩余款项已核销。这是{actor}的决定。",
		},
		"retry": {
			"A refund could not be sent. Send it again: a case opens if nobody does within five minutes.",
			"有一笔退款未能发出，请重新发起。如五分钟内无人重试，会生成待处理事项。",
		},
	}
	doReview = i18n.Text{"The open case says what has to be done.", "处理办法见待处理事项。"}
)

// DescribeDelivery says whether the shop may deliver an order, and why not.
func DescribeDelivery(v i18n.Locale, order operator.Order) string {
	if order.Deliverable {
		return v.Format(isDeliverable, nil)
	}
	reason := v.Format(undeliverableReasons[order.UndeliverableReason], nil)
	return v.Format(isNotDeliverable, i18n.Facts{"reason": reason})
}
