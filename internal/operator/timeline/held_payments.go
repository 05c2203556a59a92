package timeline

import (
	"slices"

	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

// These texts are about payments that match no request of their order.
var (
	isNotPaid = i18n.Text{"The order does not count as paid.", "订单未记为已支付。"}
	wasHeld   = i18n.Text{
		" {provider} reports a payment[ of {amount}] that does not match the request.",
		"{provider}报告了一笔与支付请求不符的付款[{amount}]。",
	}
	isOnlyListed = i18n.Text{
		" {provider}'s statement has a payment of {amount} that {provider} has not confirmed.",
		"{provider}的账单中有一笔{amount}的付款，尚未得到{provider}确认。",
	}
	heldIsBack       = i18n.Text{" That payment has gone back to the buyer.", "该笔付款已退还给买家。"}
	heldIsPartlyBack = i18n.Text{" {back} of that payment has gone back to the buyer.", "该笔付款已有{back}退还给买家。"}
)

// isAboutEarlierMoney reports whether a case is open about a payment that came before its order existed.
func isAboutEarlierMoney(c operator.Case) bool {
	return c.ResolvedAt == nil && c.State != nil && c.State.IsHeld
}

// addHeldPayments adds the order's held payments to its summary. They replace that of a failed or unknown attempt,
// which would say that nothing was paid.
func (t describer) addHeldPayments(summary Line) Line {
	isHeld := func(a operator.Account) bool { return a.Held != "" && !a.IsProvisional() }
	isPaying := slices.ContainsFunc(t.order.Charges, func(m operator.Movement) bool { return m.Status == "pending" })
	if t.order.PaidChargeID == nil && t.order.Status != "closed" && !isPaying &&
		slices.ContainsFunc(t.order.Payments, isHeld) {
		summary.Text, summary.Mood = t.Format(isNotPaid, nil), Bad
	}
	for _, account := range t.order.Payments {
		facts := t.facts(operator.Movement{
			Provider: account.Provider, Amount: account.Paid, Currency: account.Currency,
			AmountUnknown: account.Hold == "unknown_amount",
		})
		facts["back"] = t.Money(account.Returned, account.Currency)
		switch {
		case account.IsProvisional():
			summary.Text += t.Format(isOnlyListed, facts)
		case !isHeld(account):
		case account.Returned >= account.Paid:
			summary.Text += t.Format(wasHeld, facts) + t.Format(heldIsBack, nil)
		case account.Returned > 0:
			summary.Text += t.Format(wasHeld, facts) + t.Format(heldIsPartlyBack, facts)
		default:
			summary.Text += t.Format(wasHeld, facts)
		}
	}
	return summary
}
