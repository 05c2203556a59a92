package pspsim

import (
	"cmp"
	"fmt"
	"net/http"

	"github.com/payonce/payonce/internal/clock"
)

// stripeMethod is a PaymentMethod that is attached to a customer.
type stripeMethod struct {
	customer string
	// card is the test card whose behavior it has.
	card string
}

// stripeDefaultCard is the card of a simulated buyer who has chosen none.
const stripeDefaultCard = "pm_card_visa"

// findCard returns the behavior of a test card or a saved method.
func (a *stripeAPI) findCard(id string) (stripeCard, bool) {
	return findStripeCard(cmp.Or(a.methods[id].card, id))
}

// paid implements paymentObserver: an intent with setup_future_usage attaches its method to its customer. A test card
// then becomes a PaymentMethod with an ID of its own.
func (a *stripeAPI) paid(t *trade) {
	i := a.intents[t.number]
	if i == nil || i.Get("setup_future_usage") == "" || i.Get("customer") == "" {
		return
	}
	if _, saved := a.methods[i.paymentMethod]; !saved {
		i.paymentMethod = a.saveMethod(i.Get("customer"), cmp.Or(i.paymentMethod, stripeDefaultCard))
	}
}

func (a *stripeAPI) saveMethod(customer, card string) string {
	id := "pm_" + randomHex(12)
	a.methods[id] = stripeMethod{customer: customer, card: card}
	return id
}

// attachMethod is docs.stripe.com/api/payment_methods/attach. Unlike Stripe, it also accepts the cards that are always declined.
func (a *stripeAPI) attachMethod(r stripeRequest, _ bool) answer {
	customer := r.Get("customer")
	if _, known := findStripeCard(r.pathID); !known {
		return stripeMissing("id", "PaymentMethod", r.pathID)
	}
	if a.customers[customer] == nil {
		return stripeMissing("customer", "customer", customer)
	}
	return stripeJSON(http.StatusOK, map[string]any{
		"id": a.saveMethod(customer, r.pathID), "object": "payment_method", "type": "card", "customer": customer, "livemode": false,
		"created": clock.Now().Unix(), "billing_details": map[string]any{"address": nil, "email": nil, "name": nil, "phone": nil},
	})
}

// checkSavedMethod refuses a confirmation that breaks Stripe's rules for saved methods.
func (a *stripeAPI) checkSavedMethod(i *stripeIntent, p stripeParams) *stripeError {
	if saved, ok := a.methods[i.paymentMethod]; ok && saved.customer != i.Get("customer") {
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
	return customer, a.saveMethod(customer, card), nil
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
