//go:build simulation

package simulation

import (
	"slices"

	"github.com/payonce/payonce/internal/operator"
)

// decisions is what the shop and its staff have decided about one payment. The actors write it, and never take it from
// payonce's records.
type decisions struct {
	writeOffs

	// The promise to the buyer is between least and most. They differ only if somebody has returned money while payonce
	// could not know all that had gone back, because such money pays a debt or adds to the promise.
	least, most int64
	// unannounced is what has gone back without payonce's doing, perhaps without a webhook.
	unannounced int64
	// doubtful is what payonce may count twice: money that went back beside a refund without a result, and refunds that
	// the provider applied too late or took back.
	doubtful int64
	// repaidBlindly means that staff made a transfer without knowing what else had gone back.
	repaidBlindly bool
	// wasAnnounced is the result of isAnnounced when payonce last called a provider about a refund.
	wasAnnounced bool
	// isShown means that a provider has told payonce, in a response, that all of the money is gone.
	isShown bool
}

// sumRefunded adds up the refunds that have reached the buyer. The ledger also has those that could not.
func (t *trade) sumRefunded() int64 { return t.Refunded - t.Stranded - t.Redirected }

// sumGone adds up the refunds and transfers that the buyer has or will get, and what counts as such.
func (t *trade) sumGone() int64 {
	return t.sumRefunded() + t.sumPending() + t.transferred + t.sumWrittenOff()
}

// sumReceived adds up the refunds and transfers that the buyer really has.
func (t *trade) sumReceived() int64 { return t.sumRefunded() + t.transferred + sum(t.unrecorded) }

// promise stores a decision to return a further amount. A refund that payonce learns of only later may pay it.
func (w *world) promise(t *trade, amount int64) {
	known := t.least
	if !w.isAnnounced(t.order) {
		known = max(known-t.unannounced, 0)
		unsure := min(t.replaced, t.unannounced, amount) // That much then replaces no write-off.
		t.replaced, t.mayBeReplaced = t.replaced-unsure, t.mayBeReplaced+unsure
	}
	t.least = min(max(t.least, known+amount), t.Paid)
	t.most = min(max(t.most, t.sumGone()+t.Stranded)+amount, t.Paid)
}

// payDebtFirst stores the decision behind a transfer or a refund in the portal, before its money moves. That money
// pays the debt first, then replaces a write-off, and only then raises the promise.
func (w *world) payDebtFirst(t *trade, amount int64) {
	shown := w.readAccount(t)
	if shown.Underway > 0 || t.sumPending() > 0 || len(w.timers) > 0 {
		t.doubtful += amount
	}
	if !w.isInformed(t, shown) {
		t.most = min(max(t.most, t.sumGone())+amount, t.Paid)
		t.mayReplace(amount)
		return
	}
	least, most := w.findPromise(t)
	needed := t.sumGone() - t.sumPending() + amount
	before := t.replaced
	t.replace(min(max(needed-t.mayBeReplaced-most, 0), amount))
	t.mayReplace(min(max(needed-least, 0), amount) - (t.replaced - before))
	needed -= t.replaced - before
	t.least, t.most = max(t.least, min(needed-t.mayBeReplaced, t.Paid)), max(t.most, min(needed, t.Paid))
}

// findPromise returns the bounds of a payment's promise. All of an extra payment or a refused order must go back.
func (w *world) findPromise(t *trade) (least, most int64) {
	switch o := t.order; {
	case !o.refusedAt.IsZero() || !w.isPaying(t):
		return t.Paid, t.Paid
	case o.decision == soldOut: // The shop does not know whether its refusal arrived.
		return t.least, t.Paid
	}
	return t.least, t.most
}

// sumReturned adds up everything that counts against a payment's promise. That includes disputes, and for the order's
// own payment what its buyer's extra payments in the same currency have lost beyond their amounts.
func (w *world) sumReturned(t *trade) int64 {
	returned := t.sumGone() + t.Disputed
	for _, extra := range t.order.payments() {
		isComparable := extra != t && extra.isProven() && extra.currency() == t.currency() && !extra.isAmountUnknown
		beyond := extra.transferred - extra.Kept() - extra.Stranded
		if isComparable && beyond > 0 && w.isPaying(t) {
			returned += beyond
		}
	}
	return returned
}

// findDebt returns the bounds of what the buyer is owed of a payment.
func (w *world) findDebt(t *trade) (least, most int64) {
	least, most = w.findPromise(t)
	returned := w.sumReturned(t)
	return max(least-returned, 0), max(most-returned+t.mayBeReplaced, 0)
}

// isAnnounced reports whether webhooks or statements have told payonce all that happened to an order's payments.
func (w *world) isAnnounced(o *order) bool {
	return !w.hasLostCommits(o) && (w.hasStatements || !slices.ContainsFunc(o.payments(), func(t *trade) bool {
		return !w.isReported(t) || t.unannounced > 0 && !t.staffRefunded
	}))
}

// isInformed reports whether payonce also knows the result of each refund that it has sent.
func (w *world) isInformed(t *trade, shown operator.Account) bool {
	return shown.ChargeID != "" && shown.Underway == t.sumPending() && len(w.timers) == 0 && w.isAnnounced(t.order)
}

// findChargeID returns payonce's ID of a payment, or "" if payonce does not know that it has succeeded.
func (w *world) findChargeID(t *trade) string {
	for _, row := range queryAll[[]string](t.order.shop.installation.db, `
		SELECT ARRAY[movement_id, provider, coalesce(trade_no, ''), coalesce(number, '')]::text[] FROM payments.movements
		 WHERE merchant IN ($1, $4) AND order_id = $2 AND kind = 'charge' AND status = 'succeeded'
		 ORDER BY trade_no = $3 IS NOT TRUE`, t.order.shop.name, t.order.id, t.TradeNo, t.order.shop.account) {
		if t.BelongsTo(row[1], row[2], row[3]) {
			return row[0]
		}
	}
	return ""
}

// readAccount returns a payment's account in payonce. It is empty for an unknown payment.
func (w *world) readAccount(t *trade) operator.Account {
	id := w.findChargeID(t)
	if id == "" {
		return operator.Account{}
	}
	db := t.order.shop.installation.db
	db.syncClock()
	return queryAll[operator.Account](db, `
		SELECT to_jsonb(payments.get_account(merchant, movement_id)) FROM payments.movements WHERE movement_id = $1`, id)[0]
}
