package pspsim

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/config/units"
)

// Buyer is how the simulated buyer behaves.
type Buyer string

// These are the buyer behaviors. If a payment needs a QR code or link from the shop, the automatic buyers act only
// after a response has delivered it to the shop. BuyerEager is the exception.
const (
	// BuyerAtOnce pays while the response is on its way, so the webhook may arrive first.
	BuyerAtOnce Buyer = "at-once"
	// BuyerSoon pays after a short delay, and never pays an order twice.
	BuyerSoon Buyer = "soon"
	// BuyerWaits does nothing until told to pay through POST /buyer or the payment page.
	BuyerWaits Buyer = "waits"
	// BuyerDeclines opens the payment after a short delay and declines to pay.
	BuyerDeclines Buyer = "declines"
	// BuyerTwice pays every offered payment after a short delay, even if the order was already paid through
	// another provider.
	BuyerTwice Buyer = "twice"
	// BuyerLate pays just as the shop's request to close the trade arrives.
	BuyerLate Buyer = "late"
	// BuyerDriven does nothing until a test calls Simulator.Act. It differs from BuyerWaits at Stripe: an ordinary
	// card is debited immediately, whereas BuyerWaits makes it wait for authentication.
	BuyerDriven Buyer = "driven"
	// BuyerEager pays a QR code or link even if the response that contains it is lost, which no person could do. QR
	// codes and links then behave like direct debits: when a response is lost, money has moved without the shop
	// knowing.
	BuyerEager Buyer = "eager"
)

// BuyersHelp describes the buyer behaviors for the command-line help.
const BuyersHelp = "at-once, soon, waits (for the payment page or POST /buyer), declines, twice (also what is paid already), late (when the shop gives up)"

var buyers = []Buyer{BuyerAtOnce, BuyerSoon, BuyerWaits, BuyerDeclines, BuyerTwice, BuyerLate}

// ParseBuyer parses the name of a buyer behavior. auto is an alias of at-once, and manual an alias of waits.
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

// moment is the short delay before a simulated buyer acts.
const moment = time.Second

// putBuyer sets the buyer behavior for payments that are offered from now on, either for all orders or for
// those whose merchant reference has a given prefix.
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
	orders := "" // the longest prefix that matches the merchant reference
	for text := range s.buyers {
		if strings.HasPrefix(t.outTradeNo, text) && len(text) > len(orders) {
			orders = text
		}
	}
	return s.buyers[orders]
}

// offerToBuyer offers a payment that the provider itself shows to the buyer, so the buyer sees it even if the
// response to the shop is lost. The caller holds mu.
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

// after schedules a function to run with mu held once the delay d has passed. It does not run if the simulator
// has been closed by then. The caller holds mu.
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

// givenUp is called just before a shop's request to close a trade is applied. If the buyer is of type BuyerLate, the
// buyer pays at that moment. Alipay rejects the close if nobody has scanned the QR code yet. givenUp is called then
// too, and the buyer scans the code and pays. The caller holds mu.
func (s *Simulator) givenUp(t *trade) {
	if s.buyerOf(t) == BuyerLate && t.payable() && !s.isUnseen(t) {
		_ = s.buyerPays(t)
	}
}

var errNotWaiting = errors.New("the trade does not wait for its buyer any more")

var errTooLate = errors.New("the code or link does not work any more; the shop can get a new one")

// tooLate reports whether the trade's code or link has expired. The caller holds mu.
func (s *Simulator) tooLate(t *trade) bool {
	return !t.payUntil.IsZero() && clock.Now().Add(s.ahead).After(t.payUntil)
}

// buyerPays makes the buyer pay, after scanning the QR code if there is one. The caller holds mu.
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

// buyerCancels makes the buyer cancel the unpaid trade. The caller holds mu.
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

// ownActions is implemented by a provider that supports extra actions in POST /buyer, such as a chargeback. act
// applies the action to a trade and sends its webhook, under the simulator's lock. POST /buyer returns kind in its
// JSON field "status". ok is false if the action is unknown, or if the trade's state does not allow it.
type ownActions interface {
	act(t *trade, action string) (kind string, ok bool)
}

// declines makes the buyer refuse to pay. Stripe and 2C2P report a failed try. Alipay and WeChat Pay report
// nothing, and the trade keeps waiting until it is closed or expires.
func (s *Simulator) declines(t *trade) {
	if own, ok := s.providers[t.provider].(ownActions); ok && t.payable() {
		_, _ = own.act(t, "decline")
	}
}

// paidOtherwise reports whether another trade has paid the same order.
func (s *Simulator) paidOtherwise(t *trade) bool {
	return slices.ContainsFunc(s.trades, func(other *trade) bool {
		return other != t && other.outTradeNo == t.outTradeNo && other.status == paid
	})
}

// lapse closes the trades that have expired. The caller holds mu.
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

// expires schedules an unpaid trade to expire at the given time. POST /clock can make that time arrive early.
// The caller holds mu.
func (s *Simulator) expires(t *trade, at time.Time) {
	if t.expiresAt.IsZero() {
		s.lapsing = append(s.lapsing, t)
	}
	t.expiresAt = at.Add(s.ahead)
}

// postClock advances the simulated clock, by which unpaid trades expire.
func (s *Simulator) postClock(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Pass string `json:"pass"`
	}
	if !readJSON(w, r, &request) {
		return
	}
	passed, err := units.ParseDuration(request.Pass)
	if err != nil || passed < 0 {
		refuse(w, http.StatusBadRequest, fmt.Errorf("pass is %q; it must be a time such as 2h10m or 3d", request.Pass))
		return
	}
	writeJSON(w, http.StatusOK, map[string]string{"ahead": s.Pass(passed).String()})
}

// Pass advances the simulated clock, by which unpaid trades expire and statements are published. It returns
// how far that clock is ahead of real time.
func (s *Simulator) Pass(d time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.ahead += d
	s.passes = append(s.passes, pass{clock.Now(), d})
	s.lapse()
	return s.ahead
}

// pass records one advance of the simulated clock: when it happened and how large it was.
type pass struct {
	at time.Time
	by time.Duration
}

// passedSince returns how far the simulated clock has been advanced since the given time. The caller holds mu.
func (s *Simulator) passedSince(then time.Time) time.Duration {
	var passed time.Duration
	for _, each := range s.passes {
		if each.at.After(then) {
			passed += each.by
		}
	}
	return passed
}
