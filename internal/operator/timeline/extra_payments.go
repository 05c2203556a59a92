package timeline

import (
	"maps"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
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
	replaces := t.order.PaidChargeID == nil && slices.ContainsFunc(t.order.Payments,
		func(a operator.Account) bool { return a.Owed > 0 && a.Held == "" })
	var returned string
	for _, account := range t.order.Payments {
		charge, _ := t.movement(account.ChargeID)
		switch {
		case account.ChargeID == orEmpty(t.order.PaidChargeID), account.Held != "":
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
	owed, writtenOff := sums{}, sums{}
	for _, account := range t.order.Payments {
		owed.add(account.Owed, account.Currency)
		if account.Hold != "unknown_amount" {
			writtenOff.add(account.WrittenOff-account.Replaced, account.Currency)
		}
	}
	if len(owed) > 0 {
		summary.Text, summary.Mood = summary.Text+t.formatSums(isOwed, owed), Bad
	}
	if len(writtenOff) > 0 {
		summary.Text += t.formatSums(isWrittenOff, writtenOff)
	}
	return summary
}

// formatNext formats the next step of the order's own payment, after the refunds of extra payments that payonce keeps
// sending.
func (t describer) formatNext(todo i18n.Text, facts i18n.Facts) string {
	awaited := sums{}
	for _, account := range t.order.Payments {
		awaited.add(min(account.Awaited, account.Owed), account.Currency)
	}
	switch {
	case len(awaited) == 0:
		return t.Format(todo, facts)
	case todo == doNothing || todo == doOrder:
		return t.formatSums(doAwaitRefund, awaited)
	}
	return t.formatSums(doAwaitRefund, awaited) + i18n.Text{" ", ""}[t.Language] + t.Format(todo, facts)
}

// sums has an amount for each currency, because a held payment may not have its order's.
type sums map[string]int64

func (s sums) add(amount int64, currency string) {
	if amount > 0 {
		s[currency] += amount
	}
}

func (t describer) formatSums(text i18n.Text, total sums) string {
	var amounts []string
	for _, currency := range slices.Sorted(maps.Keys(total)) {
		amounts = append(amounts, t.Money(total[currency], currency))
	}
	return t.Format(text, i18n.Facts{"amount": strings.Join(amounts, i18n.Text{" and ", "和"}[t.Language])})
}
