//go:build simulation

package simulation

import (
	"cmp"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/testkit/ledger"
)

// ending is what the clients do once the faults have stopped.
type ending int

const (
	// refundsRetried means that clients retry their refunds but not their charges. checkProgress does not run, because
	// it makes buyers pay. Open charges are thus left to expire or to be paid late.
	refundsRetried ending = iota
	// clientsRetry means that clients repeat each unfinished request with the same key.
	clientsRetry
	// clientsGiveUp means that clients leave unfinished requests for payonce to finish. Buyers pay with a new key.
	clientsGiveUp
)

// These are the time limits within which charges and refunds must work again after the last fault. They come from
// docs/simulation.md.
const (
	promptly    = 5 * time.Second
	afterLease  = 90 * time.Second
	afterWindow = 15 * time.Minute
	refundsSent = 6 * time.Minute
	// refundTurn is the minimum interval that WeChat Pay requires between two refunds of one payment, plus a margin.
	refundTurn = 65 * time.Second
	maxBackoff = time.Hour
)

// rateLimitPause is how long payonce stops making a kind of call after a simulated provider has rate-limited it.
const rateLimitPause = 30 * time.Second

// delays records the events that justify making a client wait.
type delays struct {
	firstFaultAt, lastFaultAt, rateLimitedAt time.Time
	// leased means that clients may have to wait until a lease has expired (see afterLease). It is set after a
	// server's crash, a rate limit, or a database fault in background work.
	leased bool
	// databaseFailed means that a database call failed, so a server may hold results in memory that it has yet to
	// write.
	databaseFailed bool
	// storedError means that Stripe has stored an error under a refund's idempotency key. Retries may get that error
	// until the refund's in-flight window ends.
	storedError bool
}

// noteFault keeps track of the faults that justify a delay.
func (w *world) noteFault(fault string) {
	w.firstFaultAt, w.lastFaultAt = cmp.Or(w.firstFaultAt, clock.Now()), clock.Now()
	if fault == "rate_limit" {
		w.rateLimitedAt = clock.Now()
	}
	sent, inDatabase := w.cause.request, slices.Contains(databaseFaults, fault)
	w.databaseFailed = w.databaseFailed || inDatabase
	w.leased = w.leased || isCrash(fault) || fault == "rate_limit" || inDatabase && sent == nil
	if sent != nil && inDatabase {
		sent.intent.order.mayBlock = true // The request's claim may block the order until the reconciler's next round.
		sent.intent.order.claimUnwritten = true
		sent.intent.order.debitUnwritten = sent.intent.order.debitUnwritten || sent.intent.method.direct
	}
	if sent != nil && sent.intent.method.direct && (!inDatabase || isCrash(fault)) && fault != responseLost {
		sent.intent.order.debitUnknown = true
	}
	// An unpaid charge by WeChat Pay payment code blocks its order until the reconciler reverses the charge. Two faults
	// can delay the reversal:
	//   - A provider call about this charge fails. Such a call has the charge's reference in its URL.
	//   - WeChat Pay rate-limits a call about any charge, which pauses the calls for this one too.
	// In both cases, set debitUnknown, which lets the buyer wait longer.
	isPaused := fault == "rate_limit" && strings.Contains(w.calling, "/v3/")
	for _, t := range w.trades {
		if sent == nil && t.Provider == wechat && t.debit != nil && t.Paid == 0 && (isPaused || strings.Contains(w.calling, t.OutTradeNo)) {
			t.order.debitUnknown = true
		}
	}
}

// If a database fault keeps a server from storing a result, the server holds the result in memory. endLeftovers records
// that the server holds no such results any more, for one of two reasons:
//   - If died is false, a reconciler round without a database fault has stored them.
//   - If died is true, the server has restarted and lost them. Clients may then have to wait until the lease expires
//     or, after a direct debit, until the in-flight window ends.
func (w *world) endLeftovers(in *installation, died bool) {
	for _, o := range w.orders {
		if o.shop.installation == in && o.claimUnwritten {
			w.leased, o.debitUnknown = w.leased || died, o.debitUnknown || died && o.debitUnwritten
			o.claimUnwritten, o.debitUnwritten = false, false
		}
	}
}

// checkProgress runs when the faults have stopped: buyers must be able to pay, and refunds must go out (invariant 7).
func (w *world) checkProgress() {
	start, backoff := clock.Now(), time.Duration(0)
	if !w.firstFaultAt.IsZero() {
		backoff = min(start.Sub(w.firstFaultAt), maxBackoff)
	}
	// A real reconciler runs continuously. Here simulated time advances in growing steps, each about half of the time
	// waited so far, and the reconciler runs at each step.
	waitUntil := func(limit time.Duration) {
		for passed := clock.Now().Sub(start); passed < limit && !w.aborted; passed = clock.Now().Sub(start) {
			w.wait(min(max(passed/2, promptly/2).Round(time.Second), limit-passed))
		}
	}
	limit := promptly
	if w.suspectsLoss() {
		limit = afterWindow + backoff
	} else if w.leased {
		limit = afterLease
	}
	waitUntil(limit)
	if w.ending == clientsRetry {
		w.checkRefundRetries()
	}
	for _, debitUnknown := range []bool{false, true} {
		for _, o := range w.orders {
			if o.debitUnknown == debitUnknown && w.wantsToPay(o) {
				if debitUnknown {
					waitUntil(afterWindow + backoff)
				}
				w.checkBuyerCanPay(o, clock.Now().Sub(start))
			}
		}
	}
	if slices.ContainsFunc(w.intents, w.isRefundOwed) {
		queued := w.countQueuedRefunds()
		waitUntil(refundsSent + backoff)
		for ; queued > 1 && w.countQueuedRefunds() > 0 && !w.aborted; queued-- {
			w.wait(refundTurn)
		}
		w.finishAtBanks()
		for _, i := range w.intents {
			if w.isRefundOwed(i) {
				w.violateOrderf(i.order, "refund_delayed/"+i.provider(), "%s got %s, and has not gone out %s after the faults", i.name, i.last, clock.Now().Sub(start))
			}
		}
	}
	if w.ending == clientsRetry && !w.lostAt.IsZero() {
		w.repeatRefundsLate()
	}
}

func (w *world) lastCharge(o *order) *intent {
	for _, i := range slices.Backward(w.intents) {
		if i.order == o && i.op == opCharge {
			return i
		}
	}
	return nil
}

func (w *world) wantsToPay(o *order) bool {
	return !w.aborted && w.lastCharge(o) != nil && len(o.payments()) == 0 && o.cancelledAt.IsZero() && !o.view.closed
}

func (w *world) checkBuyerCanPay(o *order, passed time.Duration) {
	i := w.lastCharge(o)
	if w.ending == clientsRetry && i.last.wantsSameKey() {
		w.send(i)
	} else {
		i = w.chargeBy(o, i.method)
	}
	isBeingDebited := slices.ContainsFunc(o.trades, func(t *trade) bool {
		return t.debiting || t.Payable && t.debit != nil || t.hasVoucher && t.Provider == stripe && i.method.direct
	})
	if i.last.wantsSameKey() && i.last.Problem != "out_of_stock" && (i.last.Problem != "charge_in_progress" || !isBeingDebited && !w.mustWait(i)) {
		cause := i.provider()
		if i.last.Problem == "charge_in_progress" && slices.ContainsFunc(listCases(o.shop.installation), func(c ledger.Case) bool {
			return c.Kind == "earlier_payment" && c.ResolvedAt == nil && c.Merchant == o.shop.name && c.OrderID == o.id
		}) {
			cause = "earlier_payment" // That attempt blocks the order, whichever provider the buyer tries next.
		}
		w.violateOrderf(o, "buyer_blocked/"+cause, "%s still gets %s, %s after the faults", i.name, i.last, passed)
	}
}

// wasAccepted reports whether payonce has taken responsibility for the refund: the last response was 201, or
// outcome_unknown, which payonce must resolve.
func (i *intent) wasAccepted() bool {
	return i.last.code == http.StatusCreated || i.last.Problem == "outcome_unknown"
}

// canRefund reports whether refund i is still unpaid, and a working provider would pay it if it were sent now.
func (w *world) canRefund(i *intent) bool {
	if i.op != opRefund || i.moved > 0 || w.aborted {
		return false
	}
	t := i.order.view.payment
	return t != nil && t.Kept()-t.transferred >= i.amount && !t.EverDisputed && !t.staffRefunded && (t.Provider != stripe || !w.storedError)
}

// isRefundOwed reports whether payonce must send the refund even if the client never retries it. No refund is owed
// once the buyer has been repaid by bank transfer: payonce then only queries the refund's status and reports a
// failure.
func (w *world) isRefundOwed(i *intent) bool {
	return w.canRefund(i) && i.order.view.payment.transferred == 0 && i.wasAccepted() && !i.bounced && !i.order.view.failed[i.amount] && !w.suspectsLoss()
}

// countQueuedRefunds returns the largest number of refunds that are outstanding on any one WeChat Pay payment. Those can only
// be sent one after another.
func (w *world) countQueuedRefunds() (longest int) {
	owed := map[*order]int{}
	for _, i := range w.intents {
		if w.isRefundOwed(i) && i.provider() == "wechat" {
			owed[i.order]++
			longest = max(longest, owed[i.order])
		}
	}
	return longest
}

func (w *world) checkRefundRetries() {
	for _, i := range w.intents {
		if w.canRefund(i) && i.last.wantsSameKey() && i.canRetry() {
			// Ignore refund_in_progress: it means that another refund is in doubt, and that refund is checked
			// separately.
			if w.send(i); i.last.wantsSameKey() && i.last.Problem != "refund_in_progress" && w.canRefund(i) {
				w.violateOrderf(i.order, "refund_blocked/"+i.provider(), "the retry of %s still gets %s", i.name, i.last)
			}
		}
	}
}

// repeatRefundsLate makes the shop resend the refunds whose commits were lost, once their idempotency keys have
// expired.
func (w *world) repeatRefundsLate() {
	var repeated []*intent
	for _, i := range w.intents {
		if i.body["refund_id"] != nil && w.wasLost(i.sentAt) && !i.handedOver {
			repeated = append(repeated, i)
		}
	}
	if len(repeated) > 0 {
		w.wait(4 * day)
	}
	for _, i := range repeated {
		w.send(i)
	}
}

// watchReservation returns a check to run after a request. It verifies that a buyer who changes the payment method keeps the
// reserved items (invariant 7).
func (w *world) watchReservation(i *intent) (check func()) {
	o := i.order
	var shown *offer
	for _, offered := range w.offers {
		if offered.intent.order == o {
			shown = offered
		}
	}
	if i.op != opCharge || !o.items || shown == nil || !o.cancelledAt.IsZero() || w.suspectsLoss() ||
		shown.intent.method.provider == i.method.provider && shown.intent.method.name == i.method.name {
		return func() {}
	}
	// The request is a change of payment method only if the earlier QR code or page can still be paid. For 2C2P,
	// t.Payable is misleading: it stays true after the page expires, because 2C2P trades cannot be closed. After the
	// expiry, the buyer can pay only with payment instructions that the page has already issued, such as a cash
	// voucher.
	t := cmp.Or(shown.opened, w.tradeBehind(shown.next))
	if t == nil || !t.Payable || t.Provider == twoctwop && t.LinkExpired && !t.awaitsFunds() {
		return func() {}
	}
	available := func() int64 { return w.get(o.shop, "stock", o.shop.sku()).Available }
	before := available()
	return func() {
		if i.last.code != http.StatusCreated && available() > before && w.get(o.shop, "orders", o.id).Status != "closed" {
			w.violateOrderf(o, "reservation_lost/"+shown.intent.method.provider, "%s lost its item while its buyer changed the method", o)
		}
	}
}
