package chaos

import (
	"slices"
	"time"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

// findExposed marks the orders whose lost commits somebody could have seen: through a request, a movement of money
// or a webhook during a loss. It uses nothing that payonce says about the loss.
func (e *evidence) findExposed(losses []period, requests []testenv.Request, webhooks []testenv.Mail) {
	e.exposed = map[string]bool{}
	for _, loss := range losses {
		existed := map[string]bool{}
		for _, r := range requests {
			if !r.Final {
				r.Ended = r.Ended.Add(2 * lease) // its holder's lease, and that of a takeover
			}
			existed[r.OrderID] = existed[r.OrderID] || r.Sent.Before(loss.until)
			e.expose(r.OrderID, loss, r.Sent, r.Ended)
		}
		for _, t := range e.trades {
			for _, entry := range t.Entries {
				if id := orderOf(t.OutTradeNo); existed[id] {
					e.expose(id, loss, entry.At.Add(-lease), entry.At) // the commit precedes the provider's work
				}
			}
		}
		for _, webhook := range webhooks {
			e.expose(webhook.OrderID, loss, webhook.CreatedAt, webhook.CreatedAt)
		}
	}
}

func (e *evidence) expose(orderID string, loss period, from, until time.Time) {
	if loss.overlaps(from, until) {
		e.exposed[orderID] = true
	}
}

// verdictsAfterLoss excuses the exposed orders, and adds the two invariants that hold for them too.
func (e *evidence) verdictsAfterLoss() []Verdict {
	all := e.verdicts()
	for i, v := range all {
		all[i].Broken = nil
		for n, where := range v.Broken {
			if orderID, known := v.orders[n]; known && e.exposed[orderID] {
				e.exempt(ruleLostCommits, orderID, "%s: %s", v.Promise, where)
			} else {
				all[i].Broken = append(all[i].Broken, where)
			}
		}
	}
	return append(all, e.checkPaidOnce(), e.checkNotOverRefunded())
}

// checkPaidOnce reads refunds from the ledger, because the database may have forgotten them.
func (e *evidence) checkPaidOnce() Verdict {
	v := Verdict{Promise: "no order stays paid twice without a case"}
	kept := map[string][]pspsim.Trade{}
	for _, t := range e.trades {
		if id := orderOf(t.OutTradeNo); isKept(t) {
			kept[id] = append(kept[id], t)
		}
	}
	for id := range e.ledger {
		unreported := kept[id]
		if len(unreported) > 1 {
			unreported = slices.DeleteFunc(unreported, e.excuseExcess)
		}
		v.check(len(unreported) <= 1, "order %s keeps %d payments that no case names as an excess", id, len(unreported))
	}
	return v
}

// checkNotOverRefunded allows each refund key once, and the return of payments that pay nothing.
func (e *evidence) checkNotOverRefunded() Verdict {
	v := Verdict{Promise: "no order is over-refunded"}
	requested := map[string]int64{}
	for _, s := range e.stories {
		if m := e.of(s.OrderID); s.Path == refundsPath && s.Amount*int64(m.charges) <= m.charged {
			requested[s.OrderID] += s.Amount
		}
	}
	for id, m := range e.ledger {
		excess := m.charged
		if o := e.orders[id]; o.paid && e.mails[id+" order_confirmation "] > 0 {
			excess -= o.amount
		}
		v.check(m.refunded <= requested[id]+excess, "order %s: refunded %d, requested %d, paid in excess %d", id, m.refunded, requested[id], excess)
	}
	return v
}
