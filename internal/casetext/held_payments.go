package casetext

import "github.com/payonce/payonce/internal/i18n"

// describeHeldPayment builds the text of a case about a payment that is held. check is the step that finds out whose
// payment it is.
func describeHeldPayment(title, happened, check i18n.Text) advice {
	return advice{
		title,
		i18n.Text{
			happened[0] + "[ The buyer is owed {debt}.][ {unknown_remainder}][ {why}]",
			happened[1] + "[应退给买家{debt}。][{unknown_remainder}][{why}]",
		},
		i18n.Text{check[0] + "\n" + returnHeld[0], check[1] + "\n" + returnHeld[1]},
	}
}

var (
	// subtractRepaid keeps staff from refunding a transfer again, which the provider knows nothing of.
	subtractRepaid = i18n.Text{
		"[The buyer has {repaid} back already, including recorded transfers, so do not return that again. ]",
		"[买家已收回{repaid}（含已登记的转账），请勿重复退回。]",
	}
	returnHeld = i18n.Text{
		subtractRepaid[0] + "If the money must go back, refund what is left of it[, at most {at_stake},] " +
			"in {portal}. " +
			"This case closes by itself once {provider} has reported all of it as returned. " +
			"Write it off only if you keep the money, if it has gone back already, or if it is not yours to return.",
		subtractRepaid[1] + "如需退回，请在{portal}退回其剩余款项[（最多{at_stake}）]。" +
			"{provider}确认款项已全部退回后，本事项会自动关闭。" +
			"仅在保留款项、款项已经退回，或该款项不应由您退回时，才请核销。",
	}
	answerHeldDispute = i18n.Text{
		"This payment has paid no order. Respond in {portal}[ by {respond_by}]: accept the dispute, unless you have " +
			"delivered or repaid the buyer anyway. Do not refund: the money is gone already. " +
			"This case closes by itself once the bank has decided.",
		"该笔付款未支付任何订单。请[在{respond_by}前]登录{portal}处理：除非您已经发货或已向买家退款，否则请接受拒付。" +
			"款项已被划回，请勿再退款。银行裁定后，本事项会自动关闭。",
	}
	refundHeld = i18n.Text{
		"Refund {debt} of the payment[, transaction {trade_no},] with this case's button in the console, or repay it " +
			"in another way and record that. Either closes this case. Write it off only if you keep the money.",
		"请在控制台中通过本事项的按钮退回该笔付款[（交易号{trade_no}）]的{debt}，或线下退款并登记，本事项随后会自动关闭。" +
			"仅在保留款项时才请核销。",
	}
	refundHeldAtProvider = i18n.Text{
		"Refund {debt} of the payment[, transaction {trade_no},] in {portal}, or repay it in another way and record " +
			"that. This case closes by itself when the money is back. Write it off only if you keep the money.",
		"请在{portal}退回该笔付款[（交易号{trade_no}）]的{debt}，或线下退款并登记。款项退回后，本事项会自动关闭。" +
			"仅在保留款项时才请核销。",
	}
)
