package chaos

import (
	"slices"

	"github.com/payonce/payonce/internal/lab/pspsim"
)

// verdictsAfterLoss lists what must hold even when commits were lost, and then the other invariants.
func (e *evidence) verdictsAfterLoss(trades []pspsim.Trade) []Verdict {
	all := []Verdict{e.checkPaidOnce(trades), e.checkNotOverRefunded(), e.allEnded(), e.onlyRightAnswers()}
	for _, v := range e.verdicts() {
		if !slices.ContainsFunc(all, func(promised Verdict) bool { return promised.Promise == v.Promise }) {
			v.NotPromised = true
			all = append(all, v)
		}
	}
	return all
}

// checkPaidOnce reads refunds from the ledger, because the database may have forgotten them.
func (e *evidence) checkPaidOnce(trades []pspsim.Trade) Verdict {
	v := Verdict{Promise: "no order stays paid twice without a case"}
	kept := map[string]int{}
	for _, t := range trades {
		var net int64
		for _, entry := range t.Entries {
			if entry.Kind == "charge" {
				net += entry.Amount
			} else {
				net -= entry.Amount
			}
		}
		if net > 0 {
			kept[orderOf(t.OutTradeNo)]++
		}
	}
	for id := range e.ledger {
		v.check(kept[id] <= 1 || e.reported[id], "order %s keeps %d payments", id, kept[id])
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
