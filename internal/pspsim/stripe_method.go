package pspsim

import (
	"cmp"
	"fmt"
	"net/http"
	"slices"

	"github.com/payonce/payonce/internal/clock"
)

// stripeMethod is a PaymentMethod that was attached to a customer.
type stripeMethod struct {
	// customer is empty once the method is detached.
	customer string
	// card is the ID of the test card that the method behaves like.
	card string
	// kind is its type, such as card.
	kind string
}

// stripeDefaultCard is the card of a simulated buyer who has chosen none.
const stripeDefaultCard = "pm_card_visa"

// findCard returns the behavior of a test card or a saved method.
func (a *stripeAPI) findCard(id string) (stripeCard, bool) {
	return findStripeCard(cmp.Or(a.methods[id].card, id))
}

// paid implements paymentObserver. When an intent with setup_future_usage is paid, its payment method is attached
// to its customer. A test card then becomes a saved PaymentMethod with an ID of its own.
func (a *stripeAPI) paid(t *trade) {
	i := a.intents[t.number]
	if i == nil || i.Get("setup_future_usage") == "" || i.Get("customer") == "" {
		return
	}
	if _, saved := a.methods[i.paymentMethod]; !saved {
		i.paymentMethod = a.saveMethod(i.Get("customer"), cmp.Or(i.paymentMethod, stripeDefaultCard), i.methodType())
	}
}

// The types of payment method.
const (
	stripeCardType = "card"
	stripeBankType = "us_bank_account"
)

// methodType is the type of the payment method that the buyer chose.
func (i *stripeIntent) methodType() string {
	if !i.submittedAt.IsZero() && (i.session != nil || len(i.types()) == 0) {
		return stripeBankType
	}
	return stripeCardType
}

func (a *stripeAPI) saveMethod(customer, card, kind string) string {
	id := "pm_" + randomHex(12)
	a.methods[id] = stripeMethod{customer: customer, card: card, kind: kind}
	return id
}

// attachMethod implements docs.stripe.com/api/payment_methods/attach. Unlike Stripe, it also accepts the cards that are
// always declined.
func (a *stripeAPI) attachMethod(r stripeRequest, _ bool) answer {
	customer := r.Get("customer")
	if _, known := findStripeCard(r.pathID); !known {
		return stripeMissing("id", "PaymentMethod", r.pathID)
	}
	if a.customers[customer] == nil {
		return stripeMissing("customer", "customer", customer)
	}
	return a.answerMethod(a.saveMethod(customer, r.pathID, stripeCardType))
}

// detachMethod implements docs.stripe.com/api/payment_methods/detach.
func (a *stripeAPI) detachMethod(r stripeRequest, _ bool) answer {
	if !a.detach(r.pathID) {
		return stripeMissing("id", "PaymentMethod", r.pathID)
	}
	return a.answerMethod(r.pathID)
}

func (a *stripeAPI) detach(id string) bool {
	saved, ok := a.methods[id]
	if ok {
		saved.customer = ""
		a.methods[id] = saved
	}
	return ok
}

func (a *stripeAPI) answerMethod(id string) answer {
	return stripeJSON(http.StatusOK, map[string]any{
		"id": id, "object": "payment_method", "type": a.methods[id].kind, "customer": stripeNullable(a.methods[id].customer), "livemode": false,
		"created": clock.Now().Unix(), "billing_details": map[string]any{"address": nil, "email": nil, "name": nil, "phone": nil},
	})
}

// checkSavedMethod refuses a confirmation that breaks Stripe's rules for saved methods.
func (a *stripeAPI) checkSavedMethod(i *stripeIntent, p stripeParams) *stripeError {
	// The errors for a detached method and for a method of the wrong type have no code and no parameter name. This
	// follows reports from other projects that use Stripe.
	saved, isSaved := a.methods[i.paymentMethod]
	switch types := i.types(); {
	case !isSaved:
	case saved.customer == "":
		return stripeInvalid("", "", "The provided PaymentMethod was detached from a Customer. It may not be used again.")
	case len(types) > 0 && !slices.Contains(types, saved.kind):
		return stripeInvalid("", "", "The PaymentMethod provided ("+saved.kind+") is not allowed for this PaymentIntent.")
	case saved.customer != i.Get("customer"):
		return stripeInvalid("payment_method", "", "The provided PaymentMethod belongs to another customer than this PaymentIntent.")
	}
	if p.isOffSession() && cmp.Or(p.Get("setup_future_usage"), i.Get("setup_future_usage")) != "" {
		return stripeInvalid("", "", "A PaymentIntent with setup_future_usage cannot be confirmed with off_session=true.")
	}
	return nil
}

func (p stripeParams) isOffSession() bool { return p.Get("off_session") == "true" }

// SaveStripeCard creates a customer with a saved method that behaves like a test card, such as pm_card_visa.
// It returns their IDs. To change the method's behavior later, call SetStripeCard.
func (s *Simulator) SaveStripeCard(card string) (customer, method string, err error) {
	if _, known := findStripeCard(card); !known {
		return "", "", fmt.Errorf("%q is not a test card", card)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.providers[stripeName].(*stripeAPI)
	customer = a.addCustomer(stripeParams{})
	return customer, a.saveMethod(customer, card, stripeCardType), nil
}

// SetStripeCard makes a saved method behave like another test card, as when a card runs out of funds or is stolen.
func (s *Simulator) SetStripeCard(method, card string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	a := s.providers[stripeName].(*stripeAPI)
	saved, ok := a.methods[method]
	if _, known := findStripeCard(card); !ok || !known {
		return fmt.Errorf("%q is not a saved method, or %q is not a test card", method, card)
	}
	saved.card = card
	a.methods[method] = saved
	return nil
}

// DetachStripeCard removes a saved method from its customer, as a buyer does who deletes a card.
func (s *Simulator) DetachStripeCard(method string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.providers[stripeName].(*stripeAPI).detach(method) {
		return fmt.Errorf("%q is not a saved method", method)
	}
	return nil
}
