package casetext

import "github.com/payonce/payonce/internal/i18n"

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
