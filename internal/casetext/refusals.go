package casetext

import "github.com/payonce/payonce/internal/i18n"

// describeBlockedRefusal builds the text of a refusal_blocked case around the sentence that gives its cause.
func describeBlockedRefusal(cause i18n.Text) advice {
	return advice{
		i18n.Text{"Refused order is not refunded", "已拒绝的订单尚未退款"},
		i18n.Text{
			"The shop will not deliver this order[, and the rest of its payment ({owed}) is not refunded]. " +
				cause[0] + "[ {unknown_remainder}][ {why}]",
			"商家已拒绝为该订单发货[，其剩余款项（{owed}）尚未退回]。" + cause[1] + "[{unknown_remainder}][{why}]",
		},
		i18n.Text{
			"Check in {portal} that the payment[ {trade_no}] is your buyer's and has not been refunded. " +
				"Check your bank records for a transfer to the buyer, and record any as a repayment on the order.\n" +
				"Refund what is still owed in the console. This case closes by itself when all the money is recorded " +
				"as returned. If nothing is owed and it stays open, write it off.",
			"请在{portal}确认该笔付款[（交易号{trade_no}）]属于您的买家且尚未退款。" +
				"请核对银行流水，如已向买家转账，请在订单中登记这笔线下退款。\n" +
				"在控制台退回仍应退还的金额。全部款项都有退回记录后，本事项会自动关闭；如已无需退款而本事项仍未关闭，请核销。",
		},
	}
}
