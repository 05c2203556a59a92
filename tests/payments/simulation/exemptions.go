//go:build simulation

package simulation

import (
	"regexp"
	"slices"

	"github.com/payonce/payonce/internal/clock"
)

// exemptions are the documented limits of payonce's guarantees. Each excuses certain violations, but only for the
// orders that it applies to.
var exemptions = []struct {
	name    string
	covers  func(signature string) bool
	applies func(*world, *order) bool
}{
	{"lost commits", notPromisedAfterLoss.MatchString, (*world).hasLostCommits},
	{"shared Alipay reference without mark", func(signature string) bool { return !promisedUnmarked.MatchString(signature) }, (*world).hasUnmarkedCollision},
	// Until its QR code is scanned, an Alipay charge has no trade_no, so payonce must close it by its reference. While
	// the close request is on its way, another payonce installation may create a trade with the same reference. Alipay
	// then closes the other installation's trade.
	{"shared Alipay reference", func(signature string) bool { return signature == "foreign_trade_closed_late/alipay" }, (*world).sharesAlipayReference},
}

// notPromisedAfterLoss matches the violations that docs/simulation.md allows after lost commits. They are allowed
// because recovery restores only what the providers know. Providers have no record of cancelled orders, payonce's
// responses, delivered merchant webhooks or requests in flight.
//
// Even after lost commits, payonce must keep these guarantees:
//   - A second debit is refunded or gets a case.
//   - A retry never causes a second debit.
//   - Stripe debits at most one card per order.
var notPromisedAfterLoss = regexp.MustCompile(
	`^(confirmed_after_cancel|double_debit/(payment_code|bank_debit)|false_denial/charge|shop_state|refund_lost|false_case/(unknown_|paid_after_close))`)

// Two installations may use the same Alipay reference while Alipay's status queries omit the mark (see
// hasUnmarkedCollision). payonce then cannot tell whose payment it is, so most violations are excused. promisedUnmarked
// matches those that still count: recording or refunding someone else's payment, and any violation that names a
// provider other than Alipay.
var promisedUnmarked = regexp.MustCompile(`^foreign_payment_|/(wechat|stripe|2c2p)`)

// touch notes that something happened to an order.
func (o *order) touch() { o.touchedAt = append(o.touchedAt, clock.Now()) }

// hasLostCommits reports whether anything happened to the order during a period whose commits were lost.
func (w *world) hasLostCommits(o *order) bool {
	return o.shop.installation == w.installations[0] && slices.ContainsFunc(o.touchedAt, w.wasLost)
}

// hasUnmarkedCollision reports whether another installation uses the order's Alipay reference, and Alipay's status
// queries omit the mark. Nothing then shows whose trade it is. docs/reference/orders.md states this limit.
func (w *world) hasUnmarkedCollision(o *order) bool {
	return w.walletRules.OmitPassback && w.sharesAlipayReference(o)
}

func (w *world) sharesAlipayReference(o *order) bool {
	return slices.ContainsFunc(w.trades, func(t *trade) bool {
		return t.Provider == alipay && slices.ContainsFunc(w.intents, func(i *intent) bool {
			return i.order != t.order && (o == i.order || o == t.order) && i.method.provider == alipay && i.order.id == t.OutTradeNo
		})
	})
}

// violateOrderf reports a violation that concerns order o. If an entry in exemptions excuses the violation for that
// order, it is only logged. If o is nil, nothing is excused.
func (w *world) violateOrderf(o *order, signature, format string, args ...any) {
	for _, e := range exemptions {
		if o != nil && e.covers(signature) && e.applies(w, o) {
			if name := e.name + ": " + signature; !w.exempted[name] {
				w.exempted[name] = true
				w.logf("EXEMPT (%s) of %s", name, o)
			}
			return
		}
	}
	w.violatef(signature, format, args...)
}
