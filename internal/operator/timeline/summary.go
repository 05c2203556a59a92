// Package timeline describes an order in plain language, as a short summary and as a list of events.
package timeline

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"github.com/payonce/payonce/internal/casetext"
	"github.com/payonce/payonce/internal/i18n"
	"github.com/payonce/payonce/internal/operator"
)

// Mood selects the color in which a summary or timeline entry is shown.
type Mood string

// The moods.
const (
	Calm    Mood = "calm"
	Good    Mood = "good"
	Waiting Mood = "waiting"
	Bad     Mood = "bad"
)

// Line is a summary or one entry of a timeline.
type Line struct {
	At   time.Time `json:"at"`
	Text string    `json:"text"`
	Mood Mood      `json:"mood"`
}

// These texts summarize whether the buyer has paid.
var (
	isPaid = i18n.Text{
		"Paid {amount} with {provider} on {day}[; {back} of it was refunded].",
		"已支付{amount}（{provider}，{day}）[，其中{back}已退款]。",
	}
	isReturned = i18n.Text{
		"Paid {amount} with {provider} on {day}, and refunded in full.",
		"已支付{amount}（{provider}，{day}），并已全额退款。",
	}
	isClosed    = i18n.Text{"Not paid. The order closed on {day}.", "未支付，订单已于{day}关闭。"}
	isWaiting   = i18n.Text{"Not paid yet: the buyer still has to pay {amount} with {provider}.", "尚未支付：等待买家通过{provider}支付{amount}。"}
	isCancelled = i18n.Text{
		"Not paid. The order was cancelled, and its charge with {provider} is being closed.", "未支付。订单已取消，正在关闭{provider}的扣款。",
	}
	isExpired = i18n.Text{
		"Not paid. The order has expired, and closes when its charge with {provider} has ended.",
		"未支付。订单已过期，{provider}的扣款结束后即关闭。",
	}
	isSubmitted = i18n.Text{
		"Not paid yet: the buyer has submitted {amount} with {provider}, and the money has yet to arrive.", "尚未到账：买家已通过{provider}提交付款{amount}，正在等待款项。",
	}
	isAtWork  = i18n.Text{"Not known yet: the payment of {amount} with {provider} is under way.", "暂无结果：{provider}付款{amount}正在处理中。"}
	isInDoubt = i18n.Text{
		"Not known yet: {provider} has not said whether the buyer paid {amount}. We keep asking.",
		"暂无结果：{provider}尚未确认买家是否已支付{amount}，系统会持续查询。",
	}
	isStalled = i18n.Text{
		"Not known yet: {provider} has neither reported the result of the payment of {amount} nor closed it. We keep asking.",
		"暂无结果：{provider}既未返回这笔支付（{amount}）的结果，也未将其关闭，系统会持续查询。",
	}
	isFailed = i18n.Text{
		"Not paid. The last try, with {provider} on {day}, did not go through.[ {why}]",
		"未支付。最近一次付款（{provider}，{day}）未成功。[{why}]",
	}
	isUntried = i18n.Text{"Not paid yet: nobody has tried to pay the {amount}.", "尚未支付：订单金额{amount}，买家还未发起付款。"}

	isQueued = i18n.Text{
		" A refund of {amount} has not been sent yet: we send it once the interval that {provider} requires is over.",
		"退款{amount}尚未发出，系统将在{provider}要求的退款间隔过后发出。",
	}
	isOnItsWay = i18n.Text{
		" A refund of {amount} is on its way: {provider} is working on it.", "退款{amount}处理中，请等待{provider}完成。",
	}
	isUnconfirmed = i18n.Text{
		" A refund of {amount} was sent, and {provider} has not confirmed it yet. Do not refund again: we keep asking.",
		"退款{amount}已提交，{provider}尚未确认。请勿重复退款，系统会持续查询。",
	}
	isStranded = i18n.Text{" A refund of {amount} cannot reach the buyer.", "退款{amount}无法退给买家。"}
	// pluralOf has the forms of those four texts for the sum of several refunds.
	pluralOf = map[i18n.Text]i18n.Text{
		isQueued: {
			" {count} refunds, {amount} in all, have not been sent yet: we send each once the interval that " +
				"{provider} requires is over.",
			"{count}笔退款（共{amount}）尚未发出，系统将按{provider}要求的退款间隔逐笔发出。",
		},
		isOnItsWay: {
			" {count} refunds, {amount} in all, are on their way: {provider} is working on them.",
			"{count}笔退款（共{amount}）处理中，请等待{provider}完成。",
		},
		isUnconfirmed: {
			" {count} refunds, {amount} in all, were sent, and {provider} has not confirmed them yet. " +
				"Do not refund again: we keep asking.",
			"{count}笔退款（共{amount}）已提交，{provider}尚未确认。请勿重复退款，系统会持续查询。",
		},
		isStranded: {" {count} refunds, {amount} in all, cannot reach the buyer.", "{count}笔退款（共{amount}）无法退给买家。"},
	}
	isDisputed = i18n.Text{" The buyer disputes it, and the bank took {amount} back.", "买家已拒付，银行划回{amount}。"}
	wasLost    = i18n.Text{" The buyer disputed it and won: {amount} is gone.", "买家拒付成功，{amount}已无法收回。"}
)

// These texts tell the operator what to do next about an order. A case has its own advice.
var (
	doNothing = i18n.Text{"Nothing has to be done.", "无需处理。"}
	doPay     = i18n.Text{
		"The buyer can still pay in your shop, also in another way.", "买家仍可在店铺中付款，也可更换付款方式。",
	}
	doWait = i18n.Text{
		"Wait a moment: we query the provider automatically. Do not have the buyer pay again yet.",
		"请稍候，系统会自动向支付渠道查询。暂时不要让买家重新付款。",
	}
	doWaitForDebit = i18n.Text{
		"Wait for the result. A bank debit can take days, and the buyer cannot pay in another way until then.",
		"请等待扣款结果。银行扣款可能需要数天，在此之前买家无法改用其他方式付款。",
	}
	doWaitForFunds = i18n.Text{
		"Wait for the money: a voucher or bank transfer can take days. To stop waiting, cancel the order.",
		"请等待款项到账，凭单或银行转账可能需要数天。如不再等待，请取消订单。",
	}
	doRetry = i18n.Text{
		"The buyer can try again in your shop, with another card or in another way.", "买家可在店铺中重新付款，或更换银行卡、付款方式。",
	}
	doAskBuyer = i18n.Text{
		"Do not charge the saved card again. Ask the buyer to pay this order in your shop.",
		"请勿再对已保存的银行卡扣款，请买家到店铺中支付本订单。",
	}
	doWaitForClose = i18n.Text{
		"Wait until the order has closed before you make a new one: until then, a payment can still pay it.",
		"请等订单关闭后再重新下单：在此之前到达的付款仍会使其变为已支付。",
	}
	doOrder = i18n.Text{"If the buyer still wants it, a new order is needed.", "如买家仍需购买，请重新下单。"}
)

// describer describes one order in one locale.
type describer struct {
	i18n.Locale

	order operator.Order
}

// Summarize says whether the buyer paid and how much was refunded or disputed.
func Summarize(v i18n.Locale, order operator.Order) Line {
	t := describer{v, order}
	summary, _ := t.unpaid()
	if paid, ok := t.movement(orEmpty(order.PaidChargeID)); ok {
		back := order.FindAccount(paid.ChargeID).Refunded
		text, facts := isPaid, t.facts(paid)
		if back >= paid.Amount {
			text = isReturned
		} else if back > 0 {
			facts["back"] = t.Money(back, order.Currency)
		}
		summary = Line{At: paid.UpdatedAt, Text: t.Format(text, facts), Mood: Good}
	}
	summary = t.addDebts(t.addOpenRefunds(t.addExtraPayments(t.addHeldPayments(summary))))
	if text, sums := t.disputed(); len(sums) > 0 {
		summary.Text += t.formatSums(text, sums)
		summary.Mood = Bad
	}
	return summary
}

// Next says what happens next to an order, and what the operator has to do. Every page and command prints it. It leaves
// out the advice of the order's cases.
func Next(v i18n.Locale, order operator.Order) string {
	todo, facts := nextSteps[order.NextStep], i18n.Facts{"actor": order.KeptBy}
	hasCase := slices.ContainsFunc(order.Cases, func(c operator.Case) bool { return c.ResolvedAt == nil })
	switch {
	case order.PaidChargeID == nil && hasCase:
		todo = doReview
	case order.PaidChargeID == nil:
		_, todo = describer{v, order}.unpaid()
	case order.RefundDueAt != nil:
		facts["moment"] = v.Moment(*order.RefundDueAt)
	}
	return describer{v, order}.formatNext(todo, facts)
}

func orEmpty(text *string) string {
	if text == nil {
		return ""
	}
	return *text
}

// unpaid returns the summary and the next step of an unpaid order.
func (t describer) unpaid() (Line, i18n.Text) {
	facts := i18n.Facts{"amount": t.Money(t.order.Amount, t.order.Currency), "day": t.Day(t.order.UpdatedAt)}
	if t.order.Status == "closed" {
		return Line{t.order.UpdatedAt, t.Format(isClosed, facts), Calm}, doOrder
	}
	var last operator.Movement
	for _, charge := range t.order.Charges {
		if charge.Held == "" && (last.ChargeID == "" || last.Status == "failed" || charge.Status != "failed") {
			last = charge
		}
	}
	switch last.Status {
	case "pending":
		if last.Submitted && last.Debiting {
			return Line{last.UpdatedAt, t.Format(isSubmitted, t.facts(last)), Waiting}, doWaitForDebit
		}
		if last.Debiting {
			return Line{last.UpdatedAt, t.Format(isAtWork, t.facts(last)), Waiting}, doWaitForDebit
		}
		if t.order.RefusedAt != nil {
			return Line{*t.order.RefusedAt, t.Format(isCancelled, t.facts(last)), Calm}, doOrder
		}
		if t.order.CancelledAt != nil {
			return Line{*t.order.CancelledAt, t.Format(isCancelled, t.facts(last)), Calm}, doWaitForClose
		}
		if last.Submitted {
			return Line{last.UpdatedAt, t.Format(isSubmitted, t.facts(last)), Waiting}, doWaitForFunds
		}
		if last.StalledSince != nil {
			return Line{last.UpdatedAt, t.Format(isStalled, t.facts(last)), Waiting}, doWait
		}
		if expiry := t.order.ExpiresAt; expiry != nil && expiry.Before(cmp.Or(t.Now, time.Now())) {
			return Line{*expiry, t.Format(isExpired, t.facts(last)), Calm}, doWaitForClose
		}
		return Line{last.UpdatedAt, t.Format(isWaiting, t.facts(last)), Waiting}, doPay
	case "processing":
		return Line{last.UpdatedAt, t.Format(isAtWork, t.facts(last)), Waiting}, doWait
	case "in_doubt":
		return Line{last.UpdatedAt, t.Format(isInDoubt, t.facts(last)), Waiting}, doWait
	case "failed":
		facts = t.facts(last)
		facts["why"] = casetext.ExplainDecline(t.Locale, last.Provider, orEmpty(last.FailureCode), orEmpty(last.FailureMessage))
		if last.NeedsBuyer {
			return Line{last.UpdatedAt, t.Format(isFailed, facts), Bad}, doAskBuyer
		}
		return Line{last.UpdatedAt, t.Format(isFailed, facts), Bad}, doRetry
	}
	if slices.ContainsFunc(t.order.Cases, isAboutEarlierMoney) {
		return Line{t.order.UpdatedAt, t.Format(isNotPaid, nil), Bad}, doPay
	}
	return Line{t.order.UpdatedAt, t.Format(isUntried, facts), Waiting}, doPay
}

// movement finds a charge or a refund.
func (t describer) movement(id string) (operator.Movement, bool) {
	for _, movements := range [][]operator.Movement{t.order.Charges, t.order.Refunds} {
		for _, m := range movements {
			if id != "" && m.ID() == id {
				return m, true
			}
		}
	}
	return operator.Movement{}, false
}

// providerOf returns the provider of a charge, or of the charge that a refund belongs to.
func (t describer) providerOf(m operator.Movement) string {
	if charge, ok := t.movement(m.ChargeID); ok {
		return charge.Provider
	}
	return m.Provider
}

// facts returns the placeholder values for a charge or refund.
func (t describer) facts(m operator.Movement) i18n.Facts {
	provider := t.providerOf(m)
	facts := i18n.Facts{"provider": casetext.ProviderName(t.Locale, provider), "day": t.Day(m.UpdatedAt)}
	if !m.AmountUnknown {
		facts["amount"] = t.Money(m.Amount, m.Currency)
	}
	return facts
}

// addOpenRefunds adds to a summary where the refunds without a result stand. Those in the same state at one provider
// are added up. Next describes the automatic ones that await their acceptance.
func (t describer) addOpenRefunds(summary Line) Line {
	type group struct {
		text               i18n.Text
		provider, currency string
	}
	var groups []group
	sums, counts := map[group]int64{}, map[group]int{}
	for _, refund := range t.order.Refunds {
		of := group{isUnconfirmed, t.providerOf(refund), refund.Currency}
		switch {
		case !refund.IsOpen(), refund.AwaitsAcceptance(), refund.Destination == "merchant":
			continue
		case refund.Destination == "waiting":
			of.text = isStranded
		case refund.IsQueued():
			of.text = isQueued
		case refund.Status == "pending" && t.order.PaidChargeID == nil && t.order.FindAccount(refund.ChargeID).Held == "":
			continue // addExtraPayments has said so.
		case refund.Status == "pending":
			of.text = isOnItsWay
		}
		if sums[of] == 0 {
			groups = append(groups, of)
		}
		sums[of] += refund.Amount
		counts[of]++
	}
	for _, of := range groups {
		text := of.text
		if counts[of] > 1 {
			text = pluralOf[text]
		}
		summary.Text += t.Format(text, i18n.Facts{
			"count":  strconv.Itoa(counts[of]),
			"amount": t.Money(sums[of], of.currency), "provider": casetext.ProviderName(t.Locale, of.provider),
		})
	}
	return summary
}

// disputed returns the total amount of the order's open and lost disputes, and the summary text that describes them.
func (t describer) disputed() (i18n.Text, sums) {
	text, total := isDisputed, sums{}
	for _, dispute := range t.order.Disputes {
		switch dispute.Status {
		case "succeeded":
			text = wasLost
		case "failed": // won
			continue
		}
		total.add(dispute.Amount, dispute.Currency)
	}
	return text, total
}
