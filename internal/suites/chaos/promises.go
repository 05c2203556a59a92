package chaos

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/payonce/payonce/internal/testkit/testenv"
)

func (e *evidence) verdicts() []Verdict {
	return []Verdict{
		e.onePayment(), e.toldAndCharged(), e.sameBytes(), e.refusedStays(), e.refusedMovesNothing(), e.paidIsCharged(), e.storedStays(),
		e.stockIsExact(stock), e.mailsAreExact(), e.refundsFit(), e.refundsAreAsTold(), e.allEnded(), e.allLearned(), e.noSecondPayment(),
		e.onlyRightAnswers(),
	}
}

func (e *evidence) onePayment() Verdict {
	v := Verdict{Promise: "nobody paid an order twice, or one that was cancelled, without a refund or a case"}
	for id, m := range e.ledger {
		var due int64
		if o := e.orders[id]; o.paid {
			due = o.amount
		}
		v.checkOrder(id, m.charged-e.returned[id]-e.sumHeld(id) == due, "order %s: %d payments of %d in all, of which %d went back; it took %d",
			id, m.charges, m.charged, e.returned[id], due)
	}
	return v
}

const chargesPath, refundsPath, ordersPath = "/v1/charges", "/v1/refunds", "/v1/orders"

func (e *evidence) toldAndCharged() Verdict {
	v := Verdict{Promise: "exactly one charge where a client was told 201 and did not change its mind"}
	for _, s := range e.stories {
		if s.Path == chargesPath && s.Told(http.StatusCreated) && !e.wavered[s.OrderID] {
			n := e.of(s.OrderID).charges
			v.checkOrder(s.OrderID, n == 1, "key %s was told 201, order %s has %d charges", s.Key, s.OrderID, n)
		}
	}
	return v
}

func (e *evidence) sameBytes() Verdict {
	v := Verdict{Promise: "all final responses for a key have the same bytes"}
	for _, s := range e.stories {
		if ends := s.Ends(); len(ends) > 0 {
			v.checkOrder(s.OrderID, len(ends) == 1, "key %s got %d different answers that end it", s.Key, len(ends))
		}
	}
	return v
}

func (e *evidence) refusedStays() Verdict {
	v := Verdict{Promise: "a 402 stays a 402"}
	for _, s := range e.stories {
		if s.Told(http.StatusPaymentRequired) {
			v.checkOrder(s.OrderID, !s.Told(http.StatusCreated), "key %s was told 402 and 201", s.Key)
		}
	}
	return v
}

func (e *evidence) refusedMovesNothing() Verdict {
	v := Verdict{Promise: "an order that was only declined has no charge"}
	only := map[string]bool{}
	for _, s := range e.stories {
		if s.Path == chargesPath {
			before, seen := only[s.OrderID]
			only[s.OrderID] = (before || !seen) && s.Told(http.StatusPaymentRequired)
		}
	}
	for id, refused := range only {
		if refused {
			v.checkOrder(id, e.of(id).charges == 0, "order %s was refused and charged", id)
		}
	}
	return v
}

func (e *evidence) paidIsCharged() Verdict {
	v := Verdict{Promise: "paid in the database if and only if charged in the ledger, by the same provider, the same amount"}
	for id, o := range e.orders {
		m := e.of(id)
		v.checkOrder(id, o.paid == (m.charged > e.returned[id]+e.sumHeld(id)), "order %s: paid is %t, the ledger has %d charges, of which %d went back",
			id, o.paid, m.charges, e.returned[id])
		if o.paid && m.charges == 1 {
			v.checkOrder(id, o.amount == m.charged && o.provider == m.provider, "order %s: %d by %s in the database, %d by %s in the ledger",
				id, o.amount, o.provider, m.charged, m.provider)
		}
	}
	for id := range e.ledger {
		_, known := e.orders[id]
		v.checkOrder(id, known, "order %s is in the ledger and not in the database", id)
	}
	return v
}

func (e *evidence) storedStays() Verdict {
	v := Verdict{Promise: "an order that got 201 is in the database"}
	for _, s := range e.stories {
		if s.Path == ordersPath && s.Told(http.StatusCreated) {
			_, known := e.orders[s.OrderID]
			v.checkOrder(s.OrderID, known, "order %s was stored and is gone", s.OrderID)
		}
	}
	return v
}

func (e *evidence) stockIsExact(stock map[string]int64) Verdict {
	v := Verdict{Promise: "stock is exact"}
	sold := map[string]int64{}
	for _, i := range e.items {
		v.check(i.taken == i.sold, "order %s: sold is %t, %s taken is %t", i.orderID, i.sold, i.sku, i.taken)
		if i.taken {
			sold[i.sku] += i.quantity
		}
	}
	for sku, pieces := range stock {
		have := e.onHand[sku]
		v.check(have == [2]int64{pieces - sold[sku], 0}, "%s: %d on hand and %d reserved, of %d were %d sold", sku, have[0], have[1],
			pieces, sold[sku])
	}
	return v
}

func (e *evidence) mailsAreExact() Verdict {
	v := Verdict{Promise: "exactly one merchant webhook per paid or closed order, refund, excess payment and case"}
	left := map[string]int{}
	for mail, n := range e.mails {
		left[mail] = n
	}
	want := append([]string{}, e.notices...)
	for id, o := range e.orders {
		if o.paid {
			want = append(want, id+" order_confirmation ")
		}
		if o.closed {
			want = append(want, id+" order_closed ")
		}
	}
	for _, mail := range want {
		v.checkOrder(orderOfMail(mail), left[mail] == 1, "%s: sent %d times", mail, left[mail])
		delete(left, mail)
	}
	for mail, n := range left {
		v.checkOrder(orderOfMail(mail), e.excuseRefundFailed(mail, n), "%s: sent %d times for nothing", mail, n)
	}
	return v
}

func orderOfMail(name string) string {
	orderID, _, _ := strings.Cut(name, " ")
	return orderID
}

func (e *evidence) refundsFit() Verdict {
	v := Verdict{Promise: "refunds are within the capture and equal in ledger and database"}
	for id, m := range e.ledger {
		v.checkOrder(id, m.refunded <= m.charged && m.refunded == e.refunds[id], "order %s: charged %d, refunded %d, in the database %d",
			id, m.charged, m.refunded, e.refunds[id])
	}
	return v
}

func (e *evidence) refundsAreAsTold() Verdict {
	v := Verdict{Promise: "what clients were told was refunded is what was refunded"}
	told := map[string]int64{}
	for _, s := range e.stories {
		if s.Path == refundsPath {
			told[s.OrderID] += 0
			if s.Told(http.StatusCreated) {
				told[s.OrderID] += s.Amount
			}
		}
	}
	for id, amount := range told {
		refunded := e.of(id).refunded - e.returned[id]
		v.checkOrder(id, refunded == amount, "order %s: told %d, refunded %d", id, amount, refunded)
	}
	return v
}

func (e *evidence) allEnded() Verdict {
	v := Verdict{Promise: "every key, charge, refund and merchant webhook reaches a final state"}
	v.check(e.unended.keys == 0, "%d keys are neither completed nor released", e.unended.keys)
	v.check(e.unended.charges == 0, "%d charges have no end", e.unended.charges)
	v.check(e.unended.refunds == 0, "%d refunds have no end", e.unended.refunds)
	v.check(e.unended.mails == 0, "%d mails are not delivered", e.unended.mails)
	v.check(e.unended.windows == 0, "%d recovery windows are neither dismissed nor announced", e.unended.windows)
	return v
}

func (e *evidence) allLearned() Verdict {
	v := Verdict{Promise: "every request gets a final response"}
	for _, s := range e.stories {
		answers := s.Answers()
		ended := slices.ContainsFunc(answers, func(a testenv.Answer) bool { return !a.Again() })
		last := answers[len(answers)-1]
		v.checkOrder(s.OrderID, ended, "key %s never had an end; the last answer was %s %s", s.Key, statusName(last.Status), last.Code)
	}
	return v
}

func (e *evidence) noSecondPayment() Verdict {
	v := Verdict{Promise: "no case for a second, mismatched or unknown payment, or a double refund"}
	for _, kind := range []string{"second_payment", "unverified_payment", "amount_mismatch", "unknown_order", "unknown_charge", "refunded_twice"} {
		v.Judged++
		for _, c := range e.cases {
			if c.kind == kind {
				v.checkOrder(orderOf(c.orderID), e.excuseCase(c), "order %s has a case %s about payment %q", c.orderID, kind, c.tradeNo)
			}
		}
	}
	return v
}

// expected are the answers that a right request may get, or none.
var expected = []int{
	0, http.StatusCreated, http.StatusPaymentRequired, http.StatusConflict, http.StatusNotFound, http.StatusBadGateway,
	http.StatusServiceUnavailable, http.StatusGatewayTimeout,
}

func (e *evidence) onlyRightAnswers() Verdict {
	v := Verdict{Promise: "no unexpected response and no panic", Judged: len(e.stories), Broken: e.panics}
	for _, s := range e.stories {
		for _, a := range s.Answers() {
			if !slices.Contains(expected, a.Status) {
				v.Broken = append(v.Broken, fmt.Sprintf("POST %s with key %s was answered %d: %s", s.Path, s.Key, a.Status, a.Body))
			}
		}
	}
	return v
}
