package casetext

import (
	"slices"

	"github.com/payonce/payonce/internal/i18n"
)

// describeHold builds the text of an order_held case around the sentence that gives its cause.
func describeHold(cause i18n.Text) advice {
	return advice{
		i18n.Text{"Order is neither delivered nor refunded", "订单既未放行也未退款"},
		i18n.Text{
			"This order was held[, and you still have the rest of its payment ({owed})]. " + cause[0] +
				"[ {unknown_remainder}][ Staff have written off {written_off}, which counts as returned.]",
			"该订单被暂扣[，其剩余款项（{owed}）仍在您的账户中]。" + cause[1] +
				"[{unknown_remainder}][已人工核销{written_off}，视为已退回。]",
		},
		decideHold,
	}
}

var decideHold = i18n.Text{
	"Check in {portal} what is left of the payment[ {trade_no}], and in your shop whether the goods were sent.\n" +
		"Choose one. Deliver the order, in the console or with “payonce orders deliver”, and your shop is told to " +
		"ship. Or refund the rest, or repay it in another way and record that, and this case closes by itself. " +
		"Or write the rest off, if you keep the money or it has already gone back.",
	"请在{portal}核对该笔付款[（交易号{trade_no}）]的剩余金额，并在店铺中确认是否已经发货。\n" +
		"三选一：在控制台或用“payonce orders deliver”放行订单，系统会通知店铺发货；" +
		"或退回剩余款项（也可线下退款并登记），本事项随后会自动关闭；如保留款项或款项已经退回，请核销剩余款项。",
}

var remainderIsUnknown = i18n.Text{
	"How much of the payment is left is not known: all of it may have gone back.", "剩余金额未知，款项可能已全部退回。",
}

// hasUnknownRemainder reports whether the case is about the rest of a held or refused order's payment, and money may
// have gone back without a record. The amount that the case has stored is then only an upper limit.
func (c Case) hasUnknownRemainder() bool {
	return slices.Contains([]string{"unconfirmed", "resolved_case", "lost_commits"}, c.fact("cause")) ||
		c.State != nil && c.State.UnknownRemainder
}
