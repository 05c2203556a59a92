package pspsim

import (
	"net/http"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/clock"
)

// createCustomer implements docs.stripe.com/api/customers/create.
func (a *stripeAPI) createCustomer(r stripeRequest, _ bool) answer {
	return stripeJSON(http.StatusOK, a.customers[a.addCustomer(r.stripeParams)])
}

func (a *stripeAPI) addCustomer(r stripeParams) string {
	id := "cus_" + randomHex(7)
	a.customers[id] = map[string]any{
		"id": id, "object": "customer", "created": clock.Now().Unix(), "description": nil, "email": stripeNullable(r.Get("email")),
		"livemode": false, "metadata": r.metadata(), "name": stripeNullable(r.Get("name")), "shipping": nil,
	}
	return id
}

// stripeToken is a ConfirmationToken.
type stripeToken struct {
	method string
	// types says how the shop's page passed the payment method types to Stripe.js: as "payment_method_types", as
	// "allowed_payment_method_types", or not at all (empty). An intent must list its types in the same way to be
	// confirmed with this token.
	types string
	// usage is the setupFutureUsage option of the Elements. The intent's setup_future_usage must be the same.
	usage string
	// anyIntent is true if the token comes from Stripe's test helper and not from Elements. It can then confirm any
	// intent.
	anyIntent bool
}

// stripeTokenLife is how long a ConfirmationToken is valid:
// docs.stripe.com/api/confirmation_tokens/object#confirmation_token_object-expires_at.
const stripeTokenLife = 12 * time.Hour

// createToken creates a ConfirmationToken, as Stripe.js does from the card details that a buyer enters
// (docs.stripe.com/api/confirmation_tokens/test_create).
func (a *stripeAPI) createToken(r stripeRequest, _ bool) answer {
	method := r.Get("payment_method")
	if _, known := findStripeCard(method); !known {
		return stripeMissing("payment_method", "PaymentMethod", method)
	}
	id := "ctoken_" + randomHex(12)
	a.tokens[id] = stripeToken{method: method, types: r.Get("types"), usage: r.Get("setup_future_usage"), anyIntent: !r.Has("types")}
	now := clock.Now()
	return stripeJSON(http.StatusOK, map[string]any{
		"id": id, "object": "confirmation_token", "created": now.Unix(), "expires_at": now.Add(stripeTokenLife).Unix(), "livemode": false,
		"return_url": stripeNullable(r.Get("return_url")), "use_stripe_sdk": true,
	})
}

// stripeEndpointEvents are the event types to which each webhook endpoint of the account subscribes.
var stripeEndpointEvents = []string{"*"}

// listEndpoints implements docs.stripe.com/api/webhook_endpoints/list.
func (a *stripeAPI) listEndpoints(r stripeRequest, _ bool) answer {
	var items []map[string]any
	for _, address := range append([]string{a.target(stripeName, "")}, a.options.StripeEndpoints...) {
		if address == "" {
			continue
		}
		items = append(items, map[string]any{
			"id": "we_" + fingerprint(address)[:24], "object": "webhook_endpoint", "api_version": stripeNullable(a.options.StripeVersion),
			"created": clock.Now().Unix(), "enabled_events": stripeEndpointEvents, "livemode": false, "metadata": map[string]any{},
			"status": "enabled", "url": strings.TrimSpace(address),
		})
	}
	return stripePage("/v1/webhook_endpoints", items, r.stripeParams)
}
