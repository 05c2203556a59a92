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
			"Look up the payment[ {trade_no}] in {portal}. If any of it is left, refund that there.\n" +
				"If this case stays open, write it off.",
			"请在{portal}查询该笔付款[（交易号{trade_no}）]。如仍有剩余，请在该平台退回。\n如本事项仍未关闭，请核销。",
		},
	}
}

// rulesOutExtraRefund reports whether the case would advise refunding an extra payment, but the provider has rejected
// that refund for good.
func (c Case) rulesOutExtraRefund() bool {
	if c.State == nil || c.State.Extra == "" || c.State.Follows == Hold {
		return false
	}
	isFinal := providers.Describe(c.provider()).DecideRefundRemedy(c.State.FailureCode) != psp.RetryRefund
	return isFinal && slices.Contains([]Action{RefundExtra, RefundAtProvider, ComparePayments}, c.State.Action)
}

// compareRejectedExtra replaces the advice of ComparePayments after a final rejection.
var compareRejectedExtra = i18n.Text{
	"{returned} of the order's own payment has gone back to the buyer, or is on its way, and {provider} has " +
		"rejected the refund of the extra payment[ {trade_no}] for good.\n" +
		"If the buyer is owed {owed} too, pay that by bank transfer and record it. Otherwise write it off.",
	"订单本身的付款已有{returned}退回或正在退回，而{provider}已无法退回多余的付款[（交易号{trade_no}）]。\n" +
		"如果确实还应退给买家{owed}，请通过银行转账退还并登记；否则请核销。",
}
