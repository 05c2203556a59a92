package timeline

import (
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
	isOwed = i18n.Text{" The buyer is owed {amount}.", "应退给买家{amount}。"}

	// This does not quote casetext.ExplainRefundFailure, which can say to refund again.
	doAwaitRefund = i18n.Text{
		"The buyer is owed {amount}, and the provider has not accepted that refund yet. If this lasts, check your " +
			"balance there. Do not repay the buyer in another way, and do not refund the order for it: we keep " +
			"sending the refund, and open a case if that does not work.",
		"应退给买家{amount}，支付渠道尚未受理该退款。如长时间未受理，请检查渠道账户余额。" +
			"请勿通过其他方式退款，也不要为此退回订单本身的付款：系统会持续重试，如无法完成，会生成待处理事项。",
	}
	doReturnExtra = i18n.Text{"The buyer is owed {amount} of an extra payment.", "多余的付款中有{amount}应退给买家。"}
)

// addExtraPayments adds to a summary the extra payments that have not gone back, and what is owed of them. An
// unpaid order's summary also has those that have gone back.
func (t describer) addExtraPayments(summary Line) Line {
	owed := t.order.SumAwaitedRefunds() + t.order.SumOwedByCases()
	// "Not paid" would hide that the buyer's money is here.
	replaces := owed > 0 && t.order.PaidChargeID == nil
	var returned string
	for _, charge := range t.order.Charges {
		if charge.Status != "succeeded" || charge.ChargeID == orEmpty(t.order.PaidChargeID) {
			continue
		}
		if t.sumAccepted(charge.ChargeID) >= charge.Amount {
			returned += t.describeReturned(charge)
			continue
		}
		if replaces {
			summary.Text, replaces = t.Format(paidInVain, t.facts(charge)), false
		} else {
			summary.Text += t.Format(paidAgain, t.facts(charge))
		}
		summary.Mood = Bad
	}
	if t.order.PaidChargeID == nil {
		summary.Text += returned
	}
	if owed > 0 {
		summary.Text += t.formatAmount(isOwed, owed)
	}
	return summary
}

func (t describer) describeReturned(charge operator.Movement) string {
	if back, _ := t.refunded(charge.ChargeID); back < charge.Amount {
		return t.Format(paidLateAndRefunding, t.facts(charge))
	}
	return t.Format(paidLateAndRefunded, t.facts(charge))
}

// sumAccepted adds up a charge's refunds that have not failed, except for one that awaits its provider's acceptance.
func (t describer) sumAccepted(chargeID string) (sum int64) {
	for _, refund := range t.order.Refunds {
		if refund.ChargeID == chargeID && refund.Status != "failed" && !refund.AwaitsAcceptance() {
			sum += refund.Amount
		}
	}
	return sum
}

// formatNext formats the next step, after what is owed of extra payments.
func (t describer) formatNext(todo i18n.Text, facts i18n.Facts) string {
	text := t.Format(todo, facts)
	space := i18n.Text{" ", ""}[t.Language]
	if owed := t.order.SumOwedByCases(); owed > 0 {
		text = t.formatAmount(doReturnExtra, owed) + space + text
	}
	switch awaited := t.order.SumAwaitedRefunds(); {
	case awaited == 0:
		return text
	case todo == doNothing || todo == doOrder:
		return t.formatAmount(doAwaitRefund, awaited)
	default:
		return t.formatAmount(doAwaitRefund, awaited) + space + text
	}
}

func (t describer) formatAmount(text i18n.Text, amount int64) string {
	return t.Format(text, i18n.Facts{"amount": t.Money(amount, t.order.Currency)})
}
