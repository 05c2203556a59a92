package timeline

import (
	"github.com/payonce/payonce/internal/i18n"
)

// These texts are about extra payments: those that their order could not take, because it was paid, closed or refused.
var (
	paidAgain = i18n.Text{
		" The buyer also paid {amount} with {provider}, which this order did not need.",
		"买家另外通过{provider}支付了{amount}，属于多付款项。",
	}
	paidInVain = i18n.Text{
		"The buyer paid {amount} with {provider}, but the order could not take that payment.",
		"买家已通过{provider}支付{amount}，但订单无法接受该笔付款。",
	}
	paidLateAndRefunded = i18n.Text{
		" A payment of {amount} with {provider} came too late, and was refunded.",
		"买家通过{provider}支付的{amount}到账过晚，已退回。",
	}
	paidLateAndRefunding = i18n.Text{
		" A payment of {amount} with {provider} came too late, and is being refunded.",
		"买家通过{provider}支付的{amount}到账过晚，正在退回。",
	}
	isOwed       = i18n.Text{" The buyer is owed {amount}.", "应退给买家{amount}。"}
	isWrittenOff = i18n.Text{" {amount} is written off.", "已核销{amount}。"}

	// This does not quote casetext.ExplainRefundFailure, which can say to refund again.
	doAwaitRefund = i18n.Text{
		"The buyer is owed {amount}, and the provider has not accepted that refund yet. If this lasts, check your " +
			"balance there. Do not repay the buyer in another way, and do not refund the order for it: we keep " +
			"sending the refund, and open a case if that does not work.",
		"应退给买家{amount}，支付渠道尚未受理该退款。如长时间未受理，请检查渠道账户余额。" +
			"请勿通过其他方式退款，也不要为此退回订单本身的付款：系统会持续重试，如无法完成，会生成待处理事项。",
	}
)

// addExtraPayments adds to a summary the extra payments that have not gone back. An unpaid order's summary also has
// those that have.
func (t describer) addExtraPayments(summary Line) Line {
	// "Not paid" would hide that the buyer's money is here.
	replaces := t.order.SumOwed() > 0 && t.order.PaidChargeID == nil
	var returned string
	for _, account := range t.order.Payments {
		charge, _ := t.movement(account.ChargeID)
		switch {
		case account.ChargeID == orEmpty(t.order.PaidChargeID):
		case account.Returned >= account.Paid:
			returned += t.Format(paidLateAndRefunded, t.facts(charge))
		case account.Returned+account.Underway-account.Awaited >= account.Paid:
			returned += t.Format(paidLateAndRefunding, t.facts(charge))
		case replaces:
			summary.Text, summary.Mood, replaces = t.Format(paidInVain, t.facts(charge)), Bad, false
		default:
			summary.Text, summary.Mood = summary.Text+t.Format(paidAgain, t.facts(charge)), Bad
		}
	}
	if t.order.PaidChargeID == nil {
		summary.Text += returned
	}
	return summary
}

// addDebts adds to a summary what the order's payments owe, and what staff have written off.
func (t describer) addDebts(summary Line) Line {
	var writtenOff int64
	for _, account := range t.order.Payments {
		writtenOff += account.WrittenOff
	}
	if owed := t.order.SumOwed(); owed > 0 {
		summary.Text, summary.Mood = summary.Text+t.formatAmount(isOwed, owed), Bad
	}
	if writtenOff > 0 {
		summary.Text += t.formatAmount(isWrittenOff, writtenOff)
	}
	return summary
}

// formatNext formats the next step of the order's own payment, after the refunds of extra payments that payonce keeps
// sending.
func (t describer) formatNext(todo i18n.Text, facts i18n.Facts) string {
	var awaited int64
	for _, account := range t.order.Payments {
		awaited += min(account.Awaited, account.Owed)
	}
	switch {
	case awaited == 0:
		return t.Format(todo, facts)
	case todo == doNothing || todo == doOrder:
		return t.formatAmount(doAwaitRefund, awaited)
	}
	return t.formatAmount(doAwaitRefund, awaited) + i18n.Text{" ", ""}[t.Language] + t.Format(todo, facts)
}

func (t describer) formatAmount(text i18n.Text, amount int64) string {
	return t.Format(text, i18n.Facts{"amount": t.Money(amount, t.order.Currency)})
}
