//go:build simulation

package simulation

import (
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/ledger"
)

// reportedCase is a case that a shop has received as a webhook.
type reportedCase struct {
	ledger.Case

	name string
}

func listCases(in *installation) []ledger.Case {
	cases, err := ledger.ReadCases(in.db.t.Context(), in.db.owner)
	require.NoError(in.db.t, err)
	return cases
}

// orderOfCase returns the order whose money a case is about. If shops share a provider account, one shop's case can
// name a payment for another shop's order.
func (w *world) orderOfCase(in *installation, c ledger.Case) *order {
	if t := w.findTrade(c.Detail.TradeNo); t != nil {
		return t.order
	}
	return w.findOrder(in.shopOfCase(c), c.OrderID)
}

// shopOfCase returns the shop that a case belongs to. A case without a merchant belongs to the installation's default
// shop.
func (in *installation) shopOfCase(c ledger.Case) *shop {
	return in.shops[max(0, slices.IndexFunc(in.shops, func(s *shop) bool { return s.name == c.Merchant }))]
}

// checkCases compares the cases with the providers' ledger (invariant 4 in docs/simulation.md). It reports cases that
// opened without cause, and missing refunded_twice cases after lost disputes.
func (w *world) checkCases(in *installation) {
	cases := listCases(in)
	for _, t := range w.trades {
		if t.order.shop.installation == in && t.excess() > 0 && w.isReported(t) && !slices.ContainsFunc(cases, func(c ledger.Case) bool {
			return c.IsOpen("refunded_twice") && c.Detail.TradeNo == t.TradeNo && c.Detail.Excess == t.excess()
		}) {
			w.violateOrderf(t.order, "missing_case/refunded_twice", "the buyer of %s has got back %d more than was paid", t.name, t.excess())
		}
	}
	for _, c := range cases {
		w.count("case", c.Kind)
		// Without reference prefixes, payonce cannot tell the other installation's trades from its own. Those trades
		// are expected to cause cases of these kinds.
		if w.neighbor && !w.prefixes && (strings.HasPrefix(c.Kind, "unknown_") || c.Kind == "earlier_payment" ||
			c.Kind == "unverified_payment" && w.walletRules.OmitPassback && !w.lostAt.IsZero()) {
			continue
		}
		if o := w.orderOfCase(in, c); o == nil || o.shop != in.shopOfCase(c) || !w.isTrue(c, o, cases) {
			w.violateOrderf(o, "false_case/"+c.Kind+"/"+c.Detail.Provider, "%s has a case %s for %v, amount %d",
				in.shopOfCase(c).name, c.Kind, o, c.Detail.Amount+c.Detail.Excess)
		}
	}
}

func (w *world) isTrue(c ledger.Case, o *order, cases []ledger.Case) bool {
	paid := o.payments()
	some := func(is func(*trade) bool) bool { return slices.ContainsFunc(paid, is) }
	switch c.Kind {
	case "second_payment", "paid_twice":
		return len(paid) > 1
	case "paid_after_close":
		return len(paid) > 0 && (o.view.closed || !o.cancelledAt.IsZero())
	case "earlier_payment":
		return len(paid) > 0 && w.walletRules.OmitPassback && !w.lostAt.IsZero()
	case "unverified_payment":
		// An unverified_payment case is justified in two situations:
		//   - The order has a payment, and Alipay's status queries omit the mark.
		//   - The order has several payments, refunded or not. In addition, the earliest such case for this payment
		//     was opened after a loss of commits or during a failover's recovery window.
		first := cases[slices.IndexFunc(cases, func(other ledger.Case) bool { return other.Kind == c.Kind && other.Detail.TradeNo == c.Detail.TradeNo })]
		return len(paid) > 0 && w.walletRules.OmitPassback || len(paid) > 1 && w.wasLossPossible(first.OpenedAt)
	case "refunded_at_provider":
		// After lost commits, payonce may mistake its own refund for one made at the provider, so any refund justifies
		// this case. At WeChat Pay, even a refund that later failed (Bounced) counts, because WeChat Pay reports a
		// payment as refunded as soon as it accepts the refund.
		return some(func(t *trade) bool {
			return t.staffRefunded || t.reversed || (t.Refunded > 0 || t.Bounced && t.Provider == wechat) && !w.lostAt.IsZero()
		})
	case "refunded_twice":
		if c.Detail.Excess != 0 {
			return w.isTrueExcess(c)
		}
		// A transfer can seem to repeat a refund whose failure payonce has not heard of, but only until it has.
		return slices.ContainsFunc(w.intents, func(i *intent) bool { return i.order == o && i.overdue > 0 }) ||
			some(func(t *trade) bool {
				return slices.Contains(t.seemRepeated, c.Detail.Amount) && (c.ResolvedAt != nil || !w.isReported(t))
			}) ||
			some(func(t *trade) bool { return t.mayRepeatTransfer(c.Detail.Amount) })
	case "order_held": // Without a full refund, WeChat Pay's report of a refund or a lost dispute, nothing is held.
		return some(func(t *trade) bool {
			return t.staffRefunded || t.everLost || t.Bounced || t.transferred > 0 || !w.lostAt.IsZero()
		}) || w.findRefund(o, price) != nil
	case "oversold":
		return len(paid) > 0 && w.stock < int64(len(w.plans))
	case "dispute", "disputed", "fraud_warning", "bank_inquiry":
		return some(func(t *trade) bool { return t.EverDisputed })
	case "refund_failed":
		return some(func(t *trade) bool { return t.Bounced || t != o.view.payment }) || c.Detail.Amount <= w.sumFailed(o)
	case "unknown_payment":
		return c.ResolvedAt != nil || some(func(t *trade) bool { return t != o.view.payment })
	case "unknown_refund":
		return c.ResolvedAt != nil || some(func(t *trade) bool { return t.staffRefunded }) ||
			slices.ContainsFunc(w.intents, func(i *intent) bool { return i.order == o && i.overdue > 0 })
	case "missing_payment", "missing_refund", "charge_stuck", "refund_stuck":
		return c.ResolvedAt != nil // A later statement had the line, or the provider responded again.
	}
	return false
}

// sumFailed returns the most that the shop's failed refunds of an order can have made it owe. A refund that the shop
// repeats under a new refund_id is promised again.
func (w *world) sumFailed(o *order) (total int64) {
	for _, i := range w.intents {
		mayHaveFailed := i.moved == i.overdue || len(i.requests) > 1 || i.handedOver || i.transferred
		if i.order == o && i.op == opRefund && mayHaveFailed {
			total += i.amount * int64(1+i.restarts)
		}
	}
	return total
}

// excess returns the amount by which a lost dispute and the repayments together exceed the payment.
func (t *trade) excess() int64 {
	if !t.disputeLost {
		return 0
	}
	return max(t.transferred-t.Kept(), 0)
}

// isTrueExcess reports whether a case states the right excess: the amount that the buyer got back beyond the payment.
// For example, a payment of 50 is refunded by 20, and a lost dispute then returns all 50. The excess is 20.
//
// Without a lost dispute, money that went back beside an unfinished refund, or after a failure that payonce had not
// heard of, may exceed the promise.
//
// After a lost dispute, an open case must state the current excess. But a case may be out of date if it is closed, or
// if payonce has missed an event (see isReported). Such a case may have counted only some of the payment's refunds and
// bank transfers. So the check accepts the sum of any subset of them.
func (w *world) isTrueExcess(c ledger.Case) bool {
	t := w.findTrade(c.Detail.TradeNo)
	switch {
	case t == nil:
		return false
	case c.Detail.Excess <= t.doubtful+max(t.sumReceived()-t.Paid, 0) && (!t.disputeLost || c.ResolvedAt != nil):
		return true
	case !t.everLost: // Lost commits can lose the promise of a refund that recovery finds.
		return w.hasLostCommits(t.order)
	}
	w.count("case of an excess after a lost dispute")
	if c.ResolvedAt == nil && w.isReported(t) {
		return c.Detail.Excess == t.excess()
	}
	return isSumOfSome(c.Detail.Excess, t.repayments) || isSumOfSome(c.Detail.Excess+t.reinstated, t.repayments)
}

func isSumOfSome(total int64, amounts []int64) bool {
	return total == 0 || len(amounts) > 0 && (isSumOfSome(total, amounts[1:]) || isSumOfSome(total-amounts[0], amounts[1:]))
}

// resolveBlockingCases resolves the cases that keep an attempt waiting for manual review.
func (w *world) resolveBlockingCases(in *installation) {
	for _, c := range listCases(in) {
		if c.Kind == "earlier_payment" && c.ResolvedAt == nil {
			w.logf("support resolves case %s", c.Kind)
			w.findTrade(c.Detail.TradeNo).isDisowned = true
			stop := w.checkInMeanwhile(in)
			_, err := in.db.desk.ResolveCase(w.t.Context(), c.ID, "support", "checked")
			stop()
			require.NoError(w.t, err)
			w.wait(2 * day)
		}
	}
}
