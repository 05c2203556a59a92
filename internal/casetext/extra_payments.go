package casetext

import (
	"slices"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
)

// describeRefundedExtra builds the text of a case about an extra payment that had a refund of an unknown amount when it
// was reported.
func describeRefundedExtra(title, happened i18n.Text) advice {
	return advice{
		title,
		i18n.Text{
			happened[0] + " Some or all of that payment had been refunded when it was reported.",
			happened[1] + "得知该笔付款时，其款项已被部分或全部退回。",
		},
		i18n.Text{
			"Look up the payment[ {trade_no}] in {portal}. If any of it is left, refund that there.\nClose this case.",
			"请在{portal}查询该笔付款[（交易号{trade_no}）]。如仍有剩余，请在该平台退回。\n关闭本事项。",
		},
	}
}

// rulesOutExtraRefund reports whether the case would advise refunding an extra payment, but the provider has rejected
// that refund for good.
func (c Case) rulesOutExtraRefund() bool {
	if c.State == nil || c.State.Extra == "" {
		return false
	}
	isFinal := providers.Describe(c.provider()).DecideRefundRemedy(c.State.FailureCode) != psp.RetryRefund
	return isFinal && slices.Contains([]Action{RefundExtra, RefundAtProvider, ComparePayments}, c.State.Action)
}

// These steps replace the advice to refund an extra payment after a final rejection. A transfer must not be recorded,
// because it would count as a refund of the order's own payment.
var (
	repayRejectedExtra = i18n.Text{
		"Do not retry the refund. {why} " +
			"Check in {portal} that the buyer has not already got this payment[ {trade_no}] back.\n" +
			"If not, pay {left} by bank transfer. Do not record that transfer on the order.\nClose this case.",
		"请勿重试退款。{why}请先在{portal}确认买家尚未收回该笔付款[（交易号{trade_no}）]。\n" +
			"如未收回，请通过银行转账支付{left}。请勿在订单上登记这笔转账。\n关闭本事项。",
	}
	lookUpRejectedExtra = i18n.Text{
		"{provider} rejected the refund: this money may have gone back already, by another refund or a dispute. " +
			"Look up the payment[ {trade_no}] in {portal}. If any of it is left, refund that there.\nClose this case.",
		"{provider}拒绝了退款：这笔款项可能已通过另一笔退款或拒付退回。" +
			"请在{portal}查询该笔付款[（交易号{trade_no}）]。如仍有剩余，请在该平台退回。\n关闭本事项。",
	}
	compareRejectedExtra = i18n.Text{
		"{returned} of the order's own payment has gone back to the buyer, or is on its way, and {provider} has " +
			"rejected the refund of the extra payment[ {trade_no}] for good. Look up what is left of it in {portal}.\n" +
			"Repay that by bank transfer only if the buyer is owed it too. Do not record that transfer on the order.\n" +
			"Close this case.",
		"订单本身的付款已有{returned}退回或正在退回，而{provider}已无法退回多余的付款[（交易号{trade_no}）]。" +
			"请在{portal}查询其剩余金额。\n仅在确实还应退给买家时，才通过银行转账退还。请勿在订单上登记这笔转账。\n" +
			"关闭本事项。",
	}
)
