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

var (
	// returnRest replaces decideHold if the order cannot be delivered, for example because it is refused.
	returnRest = i18n.Text{
		"Check in {portal} what is left of the payment[ {trade_no}].\n" +
			subtractRepaid[0] +
			"Refund that rest[, at most {at_stake}], or repay it in another way and record that. This case closes by " +
			"itself when nothing is left. Write the rest off only if you keep the money or it has already gone back.",
		"请在{portal}核对该笔付款[（交易号{trade_no}）]的剩余金额。\n" +
			subtractRepaid[1] + "退回剩余款项[（最多{at_stake}）]，或线下退款并登记。款项全部退回后，本事项会自动关闭。" +
			"仅在保留款项或款项已经退回时，才请核销剩余款项。",
	}
	reviewWriteOff = i18n.Text{
		"All that is left of the payment is written off, so nothing can be refunded. If the buyer is owed that " +
			"money, undo the write-off, in the console or with “payonce cases reopen”, and then refund it. " +
			"Otherwise deliver the order if you can, or close this case.",
		"该笔付款的剩余款项已全部核销，因此无法退款。如果仍应退给买家，请在控制台或用“payonce cases reopen”撤销核销，再发起退款；" +
			"否则请在可以发货时放行订单，或关闭本事项。",
	}
	undoWriteOff = i18n.Text{
		"An earlier write-off of {written_off} lowers what can be refunded, because it may stand for a transfer " +
			"that nobody recorded. Check your own bank transfers.\n" +
			"If there was no such transfer, undo that write-off, in the console or with “payonce cases reopen”, and " +
			"refund {debt}. If there was one, undo the write-off, record the transfer, and refund what is then owed.",
		"此前核销的{written_off}可能代表一笔未登记的转账，因此可退金额相应减少。请核对您自己的银行转账记录。\n" +
			"如果没有这笔转账，请在控制台或用“payonce cases reopen”撤销核销，再退回{debt}；" +
			"如果有，请撤销核销并登记该转账，再退回届时仍欠的金额。",
	}
)

// adviseFromAccount returns the steps for a debt or hold whose account rules out the usual advice of its kind.
func (s *State) adviseFromAccount(action Action) (todo i18n.Text, found bool) {
	switch {
	case s != nil && s.IsHeld && action == ContestOrAccept:
		return answerHeldDispute, true
	case s == nil || s.Follows == "" || !action.mayRepay() && action != Investigate:
		return todo, false
	case s.Follows == Debt && s.Replaced > 0 && s.Disputed == 0 && s.Owed > s.Refundable:
		return undoWriteOff, true
	case action == DecideHold && s.AtStake == 0 && s.WrittenOff > 0:
		return reviewWriteOff, true
	case action == DecideHold && !s.CanDeliver:
		return returnRest, true
	case s.IsHeld && action == RefundExtra:
		return refundHeld, true
	case s.IsHeld && action == RefundAtProvider:
		return refundHeldAtProvider, true
	}
	return todo, false
}
