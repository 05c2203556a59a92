package casetext

import (
	"cmp"
	"slices"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Action is what an operator should do about a case now. It selects the text of the advice. The SQL function
// payments.decide_case_action chooses it, and the Go function revise may replace it. For example, RefundAgain becomes
// RepayOutside if the provider can never make the refund.
type Action string

// The actions. docs/reference/cases.md explains them.
const (
	RefundAgain      Action = "refund_again"
	RefundExtra      Action = "refund_extra"
	RefundAtProvider Action = "refund_at_provider"
	DeliverOrRefund  Action = "deliver_or_refund"
	DecideHold       Action = "decide_hold"
	CompareRefunds   Action = "compare_refunds"
	ComparePayments  Action = "compare_payments"
	CheckRepayment   Action = "check_repayment"
	CheckTransfers   Action = "check_transfers"
	RespondToInquiry Action = "respond_to_inquiry"
	RepayOutside     Action = "repay_outside"
	ContestOrAccept  Action = "contest_or_accept"
	Contest          Action = "contest"
	AwaitRetry       Action = "await_retry"
	AwaitRefund      Action = "await_refund"
	AwaitDispute     Action = "await_dispute"
	AwaitFunds       Action = "await_funds"
	EndCharge        Action = "end_charge"
	StopDelivery     Action = "stop_delivery"
	Close            Action = "close"
	Investigate      Action = "investigate"
)

// IsIrreversible reports whether the action gives money or stock away.
func (a Action) IsIrreversible() bool {
	return slices.Contains([]Action{
		RefundAgain, RefundExtra, RefundAtProvider, DeliverOrRefund, ContestOrAccept, EndCharge, RepayOutside, CheckTransfers, RespondToInquiry,
		DecideHold,
	}, a)
}

// mayRepay reports whether following the action's advice can lead to paying money to the buyer.
func (a Action) mayRepay() bool {
	return a.IsIrreversible() && a != EndCharge || a == CompareRefunds || a == ComparePayments || a == CheckRepayment
}

// usualActions has the default action for each kind of case. Kinds that are not listed get Investigate. Keep these
// actions consistent with the advice texts in cases.go.
var usualActions = map[string]Action{
	"second_payment": RefundAtProvider, "paid_twice": RefundAtProvider, "refund_failed": RefundAgain, "dispute": ContestOrAccept,
	"paid_after_close": DeliverOrRefund, "oversold": DeliverOrRefund, "fraud_warning": DeliverOrRefund, "charge_stuck": EndCharge,
	"bank_inquiry": RespondToInquiry, "order_held": DecideHold,
}

func actionOf(c Case) Action {
	switch {
	case c.fact("lines") != "":
		return Investigate
	case c.State != nil && c.State.Action != "":
		return c.State.Action
	case c.Kind == "dispute" && c.fact("refunded") != "" && c.fact("refunded") != "0":
		return Contest
	case c.Kind == "paid_after_close" && c.fact("trade_no") != "":
		return RefundAtProvider
	}
	return cmp.Or(usualActions[c.Kind], Investigate)
}

// revise adapts a case's action and steps to what has happened since the case was opened, such as a refund, a dispute
// or a database failover.
func revise(c Case, action Action, todo i18n.Text) (Action, i18n.Text) {
	remedy := providers.Describe(c.provider()).DecideRefundRemedy(c.failureCode())
	revised, isRevised := revisedSteps[action]
	fromAccount, isFromAccount := c.State.adviseFromAccount(action)
	switch {
	case fromAccount == undoWriteOff:
		action, todo = CheckTransfers, fromAccount
	case c.rulesOutExtraRefund() && action == ComparePayments:
		todo = compareRejectedExtra
	case (action == RefundAgain || c.rulesOutExtraRefund()) && remedy == psp.FindEarlierRefund:
		action, todo = Investigate, findEarlierRefund
	case action == RefundAgain && (remedy == psp.RepayOtherwise || c.fact("cause") == "redirected"),
		c.rulesOutExtraRefund(), action == RepayOutside && c.State.Follows == Debt:
		action, todo = RepayOutside, repayInsteadOfRefund
	case isFromAccount:
		todo = fromAccount
	case c.Kind == "refund_undelivered" && c.State != nil && c.State.Follows == Debt && c.State.Owed == 0:
		todo = takeBackRefund
	case action == DecideHold:
		todo = decideHold
	case isRevised:
		todo = revised
	}
	if c.State == nil || !c.State.AfterLoss || !action.mayRepay() {
		return action, todo
	}
	if action == RefundAgain || action == RepayOutside {
		action = CheckTransfers
	}
	return action, addLossChecks(todo)
}

var (
	// repayInsteadOfRefund and findEarlierRefund replace the advice to retry a refund when the provider would refuse
	// the retry too.
	repayInsteadOfRefund = i18n.Text{
		"Do not retry this refund: {provider} can no longer make it. " +
			"Check in {portal} that the buyer has not already got this money, by another refund or a dispute.\n" +
			"Pay the buyer[ {owed}] in another way, such as by bank transfer.\n" +
			"Record that repayment on the order, which closes this case.",
		"请勿重试：{provider}已无法完成这笔退款。请先在{portal}确认买家尚未通过其他退款或拒付收回这笔款项。\n" +
			"通过其他方式退给买家[{owed}]，例如银行转账。\n在订单中登记这笔线下退款，本事项随后会自动关闭。",
	}
	findEarlierRefund = i18n.Text{
		"Do not refund or repay yet: this money may have gone back already, by another refund or a dispute. Compare the payment's refunds and disputes in {portal} with what the buyer is owed.\n" +
			"If nothing is missing, write this case off.",
		"请暂勿退款或通过其他方式付款：这笔款项可能已通过另一笔退款或拒付退回。请在{portal}核对该笔付款的退款、拒付与应退金额。\n" +
			"如果没有少退，请核销本事项。",
	}
	takeBackRefund = i18n.Text{
		"Send the buyer nothing more, because nothing is owed now. In {portal}, under transactions, take the money " +
			"back to your bank account. This case then closes by itself.",
		"现已没有欠款，请勿再向买家付款。请在{portal}的“交易中心”将款项退回您的银行账户，本事项随后会自动关闭。",
	}
)

// revisedSteps replace the next step of a case whose order has changed since it was opened.
var revisedSteps = map[Action]i18n.Text{
	RefundExtra: {
		"Refund the extra payment[, transaction {trade_no},] with this case's button in the console. The case closes by itself when the money is back.",
		"请在控制台中通过本事项的按钮退回多余的付款[（交易号{trade_no}）]。款项退回后，本事项会自动关闭。",
	},
	AwaitRefund: {
		"Do not refund anything: this payment is being refunded. This case closes by itself when the money is back.",
		"该笔款项正在退回，请勿再次退款。款项退回后，本事项会自动关闭。",
	},
	AwaitRetry: {
		"Do not repay the buyer in another way: the refund was sent again, and its result is not known yet. This case closes by itself when the provider accepts it.",
		"该退款已重新发起，结果尚未确定，请勿通过其他方式向买家退款。支付渠道受理后，本事项会自动关闭。",
	},
	AwaitDispute: {
		"Do not refund or repay anything: the buyer's bank has taken back all or part of this payment in a dispute. This case closes by itself if you lose and the buyer then has the whole payment. Otherwise read it again once the bank has decided.",
		"请勿退款或通过其他方式付款：发卡行已因拒付划回该笔款项的全部或部分。若申诉失败且买家已收回全部款项，本事项会自动关闭；否则请在发卡行裁定后重新查看本事项。",
	},
	AwaitFunds: {
		"Do not end this charge: the buyer has submitted a voucher, bank transfer or bank debit, and its money can still arrive. Check the credentials with “payonce doctor --ask-providers”. This case closes by itself when {provider} responds again.",
		"请勿结束这笔支付：买家已提交凭单、银行转账或银行扣款，款项仍可能到账。请用“payonce doctor --ask-providers”检查凭据。{provider}恢复响应后，本事项会自动关闭。",
	},
	CompareRefunds: {
		"Do not refund yet: {later} has gone back to the buyer in another way, or is on its way[ ({later_refunds})]. " +
			"If that replaced this refund, withdraw the debt with “Deliver”: the buyer would get too much. " +
			"Refund {owed} only if the buyer is owed both.",
		"请暂勿退款：已有{later}以其他方式退回或正在退回[（{later_refunds}）]。" +
			"如果那是为了替代这笔退款，请选择“放行发货”撤回欠款，否则买家会多收到退款。仅在两笔都应退给买家时才退回{owed}。",
	},
	ComparePayments: {
		"{returned} of the order's own payment has gone back to the buyer, or is on its way. If that was meant to undo the double payment, " +
			"do not refund the extra payment[ {trade_no}] in full: the buyer would get too much. Refund it only if the buyer is owed that money too. " +
			"Otherwise write it off.",
		"订单本身的付款已有{returned}退回或正在退回。如果那笔退款是为了处理重复付款，请勿再全额退回多余的付款[（交易号{trade_no}）]，否则买家会多收到退款。" +
			"仅在确实还应退给买家时才退款，否则请核销。",
	},
	CheckRepayment: {
		"Do not refund yet: an operator recorded this repayment[, reference {trade_no},] and it was reversed. The order's timeline says why. " +
			"If the record was a mistake, record the right amount under its reference, or withdraw it with “Deliver”. " +
			"If the money came back and the buyer is still owed it, refund it, or repay it and record that.",
		"请暂勿退款：这笔线下退款[（凭证号{trade_no}）]由人工登记，随后被撤销，原因见订单的时间线。" +
			"如果是登记有误，请使用同一凭证号登记正确金额，或选择“放行发货”撤回欠款；如果款项被退回且仍应退给买家，请发起退款，或再次线下退款并登记。",
	},
	RepayOutside: {
		"This payment can no longer be refunded, because you lost a dispute over part of it. {gone} of it has gone back to the buyer or is on its way. " +
			"If the buyer is owed more, such as for goods that you do not deliver, pay that by bank transfer, at most {left}, and record that repayment on the order.\nClose this case.",
		"该笔付款的部分金额被拒付且申诉失败，已无法再退款。其中{gone}已退回或正在退回。" +
			"如果还应退给买家（例如不再发货），请通过银行转账支付，最多{left}，并在订单上登记这笔线下退款。\n关闭本事项。",
	},
	StopDelivery: {
		"The whole payment has gone back to the buyer, or is on its way. Refund nothing. Stop the delivery, or ask the buyer to pay again if the goods have left.\nClose this case.",
		"该笔款项已全部退回或正在退回，请勿再退款。请停止发货；若已发货，请联系买家重新付款。\n关闭本事项。",
	},
	Close: {
		"The whole payment has gone back to the buyer. Do not deliver or refund anything more for it, and close this case.",
		"该笔款项已全部退回给买家。请勿再为其发货或退款，直接关闭本事项即可。",
	},
}
