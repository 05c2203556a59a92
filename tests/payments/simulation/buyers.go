//go:build simulation

package simulation

import (
	"cmp"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// offer is a QR code, link or form that a buyer received for paying. The buyer may still try to use it at any later
// time.
type offer struct {
	name   string
	intent *intent
	next   map[string]string
	// opened is the trade that Alipay created when the buyer opened the offer's link (see link).
	opened *trade
	dead   bool
}

// link returns the offer's signed Alipay link. Alipay creates a trade only when the buyer opens that link.
func (o *offer) link() string {
	for _, value := range o.next {
		if strings.Contains(value, "gateway.do") {
			return value
		}
	}
	return ""
}

// tradeBehind returns the trade whose payment page URL or client secret is in next, a response's next_action. It
// returns nil if there is no such trade.
func (w *world) tradeBehind(next map[string]string) *trade {
	for _, t := range w.trades {
		for _, value := range next {
			if t.Page != "" && strings.HasSuffix(value, t.Page) || strings.HasPrefix(value, t.TradeNo+"_secret") {
				return t
			}
		}
	}
	return nil
}

func (w *world) addBuyerActions(a actions) {
	for _, o := range w.offers {
		t := cmp.Or(o.opened, w.tradeBehind(o.next))
		if o.dead || t == nil && o.link() == "" || t != nil && (!t.Payable || t.awaitsFunds()) {
			continue
		}
		m := o.intent.method
		a.addIf(true, "pay", o.name, func(*rand.Rand) { o.dead = !w.useOffer(o, t, "pay") })
		a.addIf(true, "hesitate", o.name, func(r *rand.Rand) {
			// After a card fails authentication, the buyer cannot try again on the same form.
			declined := w.useOffer(o, t, pick(r, "decline", "decline", "issuer_declines", "cancel"))
			for _, same := range w.offers {
				same.dead = same.dead || declined && m.direct && w.tradeBehind(same.next) == t
			}
		})
		a.addIf(m.provider == stripe && !m.direct, "start bank debit", o.name, func(*rand.Rand) { w.useOffer(o, t, "debit") })
		a.addIf((m.provider == stripe || m.provider == twoctwop) && !m.direct, "take a voucher", o.name, func(r *rand.Rand) {
			w.useOffer(o, t, map[string]string{stripe: pick(r, "voucher", "transfer"), twoctwop: "transfer"}[m.provider])
		})
	}
	for _, t := range w.trades {
		prompted := t.Payable && t.debit != nil && t.debit.intent.method.name == passwordCode
		a.addIf(prompted, "pay", t.name, func(*rand.Rand) { w.act("buyer", t, "pay") })
	}
}

func (w *world) useOffer(o *offer, t *trade, action string) bool {
	if t == nil {
		w.logf("buyer opens the link of %s", o.intent.name)
		page := httptest.NewRecorder()
		w.pspHandler.ServeHTTP(page, httptest.NewRequestWithContext(w.t.Context(), http.MethodGet, o.link(), nil))
		w.readLedger()
		t = w.tradeBehind(map[string]string{"": page.Header().Get("Location")})
		if o.opened = t; t == nil {
			return false
		}
	}
	if t.order != o.intent.order {
		w.violateOrderf(t.order, "foreign_trade_offered/"+t.Provider, "the buyer of %s got %s of %s", o.intent.order, t.name, t.order)
	}
	return w.act("buyer", t, action)
}

// act performs an action on a trade at the provider, and reports whether the trade's state allowed it.
func (w *world) act(actor string, t *trade, action string) bool {
	if w.awaitsFirstReport(t) || w.psp.Act(t.Provider, t.TradeNo, action) != nil {
		return false
	}
	switch action {
	case "debit":
		t.debiting, t.submittedAt, t.order.mayBlock = true, clock.Now(), true
	case "voucher", "transfer":
		t.hasVoucher, t.order.hadVoucher = true, true
		if t.Provider == stripe { // Only Stripe reports when the buyer took the voucher, and only an open Stripe voucher blocks a direct debit.
			t.submittedAt, t.order.mayBlock = clock.Now(), true
		}
	case "dispute_lost":
		t.disputeLost, t.everLost = true, true
	case "dispute_won":
		t.disputeLost = false
	case "debit_fails":
		t.debiting, t.hasVoucher, t.submittedAt = false, false, time.Time{}
	}
	w.noteAction(actor, t, action)
	return true
}

func (w *world) noteAction(actor string, t *trade, action string) {
	w.logf("%s: %s on %s", actor, action, t.name)
	w.count(actor, t.Provider, action)
	t.order.touch()
	w.readLedger()
}
