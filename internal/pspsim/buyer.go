package pspsim

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// Buyer is how the simulated buyer behaves.
type Buyer string

// The buyers. All but BuyerEager act only on a code or link whose response reached the shop.
const (
	// BuyerAtOnce pays while the response is on its way, so the webhook may arrive first.
	BuyerAtOnce Buyer = "at-once"
	// BuyerSoon pays after a moment, and an order only once.
	BuyerSoon Buyer = "soon"
	// BuyerWaits does nothing until POST /buyer or the payment page has him pay.
	BuyerWaits Buyer = "waits"
	// BuyerDeclines looks at the payment after a moment and changes his mind.
	BuyerDeclines Buyer = "declines"
	// BuyerTwice pays whatever he is offered after a moment, also what another
	// provider offers for an order that he has paid.
	BuyerTwice Buyer = "twice"
	// BuyerLate pays in the very moment in which the shop gives the order up.
	BuyerLate Buyer = "late"
	// BuyerDriven acts only through Act. Unlike BuyerWaits, it lets a card be debited at once.
	BuyerDriven Buyer = "driven"
	// BuyerEager pays even a code whose response is lost, which no person can do. It lets a test treat every
	// method as a direct debit: the money has moved, and the shop does not know.
	BuyerEager Buyer = "eager"
)

// BuyersHelp describes the buyers in a line of help.
const BuyersHelp = "at-once, soon, waits (for the payment page or POST /buyer), declines, twice (also what is paid already), late (when the shop gives up)"

var buyers = []Buyer{BuyerAtOnce, BuyerSoon, BuyerWaits, BuyerDeclines, BuyerTwice, BuyerLate}

// ParseBuyer reads the name of a buyer; auto and manual are at-once and waits.
func ParseBuyer(name string) (Buyer, error) {
	switch buyer := Buyer(name); {
	case name == "auto":
		return BuyerAtOnce, nil
	case name == "manual":
		return BuyerWaits, nil
	case slices.Contains(buyers, buyer):
		return buyer, nil
	}
	return "", fmt.Errorf("the buyer is %q; he may be one of %q", name, buyers)
}

// moment is how long a buyer takes to find out his phone.
const moment = time.Second

// putBuyer changes how buyers behave whom a payment is offered from now on: all, or
// those of orders whose number begins with a text.
func (s *Simulator) putBuyer(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Buyer  string `json:"buyer"`
		Orders string `json:"orders"`
	}
	if !readJSON(w, r, &request) {
		return
	}
	buyer, err := ParseBuyer(request.Buyer)
	if err != nil {
		refuse(w, http.StatusBadRequest, err)
		return
	}
	s.mu.Lock()
	s.buyers[request.Orders] = buyer
	s.mu.Unlock()
	writeJSON(w, http.StatusOK, map[string]string{"buyer": string(buyer), "orders": request.Orders})
}

// buyerOf is how the buyer of a trade behaves. The caller holds mu.
func (s *Simulator) buyerOf(t *trade) Buyer {
	if t.subject == unseenSubject {
		return BuyerWaits
	}
	orders := "" // the longest text that the number begins with
	for text := range s.buyers {
		if strings.HasPrefix(t.outTradeNo, text) && len(text) > len(orders) {
			orders = text
		}
	}
	return s.buyers[orders]
}

// offerToBuyer offers a payment that the provider itself shows to the buyer, whatever becomes of the response.
// The caller holds mu.
func (s *Simulator) offerToBuyer(t *trade) { s.offerTo(s.buyerOf(t), t) }

func (s *Simulator) offerTo(buyer Buyer, t *trade) {
	switch buyer {
	case BuyerAtOnce, BuyerEager:
		_ = s.buyerPays(t)
	case BuyerSoon, BuyerTwice, BuyerDeclines:
		s.after(moment, func() {
			switch {
			case buyer == BuyerDeclines:
				_ = s.scan(t)
				s.declines(t)
			case buyer == BuyerTwice || !s.paidOtherwise(t):
				_ = s.buyerPays(t)
			}
		})
	case BuyerWaits, BuyerLate, BuyerDriven:
	}
}

// after does something later, under mu, unless the simulator is closed before.
// The caller holds mu.
func (s *Simulator) after(d time.Duration, do func()) {
	if s.stopped.Err() != nil {
		return
	}
	run := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if s.stopped.Err() == nil {
			s.lapse()
			do()
		}
	}
	if s.options.Driver != nil {
		s.options.Driver.Schedule(d, run)
		return
	}
	s.pending.Go(func() {
		s.wait(d)
		run()
	})
}

// givenUp is told before the shop's request to close a trade is carried out, or
// after it was refused because the code was not scanned yet. The caller holds mu.
func (s *Simulator) givenUp(t *trade) {
	if s.buyerOf(t) == BuyerLate && t.payable() && !s.isUnseen(t) {
		_ = s.buyerPays(t)
	}
}

var errNotWaiting = errors.New("the trade does not wait for its buyer any more")

var errTooLate = errors.New("the code or link does not work any more; the shop can get a new one")

// tooLate tells whether the code or link has stopped to work. The caller holds mu.
func (s *Simulator) tooLate(t *trade) bool {
	return !t.payUntil.IsZero() && clock.Now().Add(s.ahead).After(t.payUntil)
}

// buyerPays has the buyer scan, if there is a code, and pay. The caller holds mu.
func (s *Simulator) buyerPays(t *trade) error {
	if err := s.scan(t); err != nil {
		return err
	}
	if t.status != waiting {
		return errNotWaiting
	}
	if s.tooLate(t) {
		return errTooLate
	}
	s.pay(t)
	s.announce(t, event{kind: eventPaid})
	return nil
}

// buyerCancels has the buyer end the trade unpaid. The caller holds mu.
func (s *Simulator) buyerCancels(t *trade) error {
	if err := s.scan(t); err != nil {
		return err
	}
	if t.status != waiting {
		return errNotWaiting
	}
	s.turnAway(t)
	s.announce(t, event{kind: eventClosed})
	return nil
}

// ownActions is a provider whose buyers can do more than pay and turn away. act
// carries an action out on a trade in any state, under the simulator's lock, and
// announces it; kind is what POST /buyer answers as the status. ok is false for an
// action that it does not know.
type ownActions interface {
	act(t *trade, action string) (kind string, ok bool)
}

// declines has the buyer refuse to pay. A trade of a wallet goes on waiting then,
// until it is closed or its time is over; other providers have it fail.
func (s *Simulator) declines(t *trade) {
	if own, ok := s.providers[t.provider].(ownActions); ok && t.payable() {
		_, _ = own.act(t, "decline")
	}
}

// paidOtherwise tells whether the order was paid by another trade.
func (s *Simulator) paidOtherwise(t *trade) bool {
	return slices.ContainsFunc(s.trades, func(other *trade) bool {
		return other != t && other.outTradeNo == t.outTradeNo && other.status == paid
	})
}

// lapse ends the trades whose time is over. The caller holds mu.
func (s *Simulator) lapse() {
	now := clock.Now().Add(s.ahead)
	s.lapsing = slices.DeleteFunc(s.lapsing, func(t *trade) bool {
		if t.payable() && now.After(t.expiresAt) {
			scanned := t.status == waiting
			s.turnAway(t)
			if scanned {
				s.announce(t, event{kind: eventClosed})
			}
		}
		return !t.payable()
	})
}

// expires has a trade end by itself if it is not paid by then, at which POST /clock
// can arrive early. The caller holds mu.
func (s *Simulator) expires(t *trade, at time.Time) {
	if t.expiresAt.IsZero() {
		s.lapsing = append(s.lapsing, t)
	}
	t.expiresAt = at.Add(s.ahead)
}

// postClock lets time pass for the orders that wait for their buyers.
func (s *Simulator) postClock(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Pass string `json:"pass"`
	}
	if !readJSON(w, r, &request) {
		return
	}
	passed, err := time.ParseDuration(request.Pass)
	if err != nil || passed < 0 {
		refuse(w, http.StatusBadRequest, fmt.Errorf("pass is %q; it must be a time such as 2h10m", request.Pass))
		return
	}
	writeJSON(w, http.StatusOK, map[string]string{"ahead": s.Pass(passed).String()})
}

// Pass lets time pass for the orders that wait for their buyers, and for statements. It
// returns how far the clock is ahead.
func (s *Simulator) Pass(d time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ahead += d
	s.passes = append(s.passes, pass{clock.Now(), d})
	s.lapse()
	return s.ahead
}

// pass is how far the orders' clock was put forward, and when.
type pass struct {
	at time.Time
	by time.Duration
}

// passedSince is how far the clock was put forward since then. The caller holds mu.
func (s *Simulator) passedSince(then time.Time) time.Duration {
	var passed time.Duration
	for _, each := range s.passes {
		if each.at.After(then) {
			passed += each.by
		}
	}
	return passed
}
