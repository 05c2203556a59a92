package stripe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Checker = (*Provider)(nil)

// neededEvents must be enabled on the endpoint, or payonce learns of some changes late or never.
var neededEvents = []sdk.EventType{
	sdk.EventTypePaymentIntentSucceeded, sdk.EventTypeCheckoutSessionExpired, sdk.EventTypeCheckoutSessionAsyncPaymentFailed,
	sdk.EventTypeRefundCreated, sdk.EventTypeRefundUpdated, sdk.EventTypeRefundFailed,
	sdk.EventTypeChargeDisputeCreated, sdk.EventTypeChargeDisputeFundsWithdrawn, sdk.EventTypeChargeDisputeClosed,
	sdk.EventTypeRadarEarlyFraudWarningCreated,
}

// Check implements psp.Checker. It reads one payment intent and, if the key permits, the webhook endpoints.
func (p *Provider) Check(ctx context.Context) []psp.Trouble {
	params := &sdk.PaymentIntentListParams{}
	params.Limit = sdk.Int64(1)
	for _, err := range p.client.V1PaymentIntents.List(ctx, params).All(ctx) {
		if err != nil {
			return []psp.Trouble{troubleOf(err)}
		}
		break
	}
	return p.checkEndpoints(ctx)
}

func troubleOf(err error) psp.Trouble {
	var problem *sdk.Error
	if !errors.As(err, &problem) {
		return psp.Trouble{Kind: psp.TroubleUnreachable, What: "there is no response from Stripe"}
	}
	trouble := psp.Trouble{What: fmt.Sprintf("Stripe responds %d %s: %s", problem.HTTPStatusCode, codeOf(problem), problem.Msg)}
	switch problem.HTTPStatusCode {
	case http.StatusUnauthorized:
		trouble.Kind, trouble.Do = psp.TroubleKey, "copy the secret key again: Stripe's dashboard, Developers, API keys"
	case http.StatusForbidden:
		trouble.Kind = psp.TroubleContract
		trouble.Do = "give the restricted key write on PaymentIntents, Checkout Sessions and Refunds: Stripe's dashboard, Developers, API keys"
	}
	return trouble
}

// checkEndpoints inspects the webhook endpoints. A restricted key may lack that permission, which is not
// reported as a problem.
func (p *Provider) checkEndpoints(ctx context.Context) []psp.Trouble {
	const do = "Stripe's dashboard, Developers, Webhooks"
	params := &sdk.WebhookEndpointListParams{}
	params.Limit = sdk.Int64(pageSize)
	found := false
	var troubles []psp.Trouble
	for endpoint, err := range p.client.V1WebhookEndpoints.List(ctx, params).All(ctx) {
		if err != nil {
			return nil
		}
		if endpoint.Status != "enabled" || !strings.Contains(endpoint.URL+"/", "/webhooks/"+Name+"/") {
			continue
		}
		found = true
		if missing := missingEvents(endpoint.EnabledEvents); len(missing) > 0 {
			troubles = append(troubles, psp.Trouble{
				What: "the webhook endpoint " + endpoint.URL + " is not sent " + strings.Join(missing, ", "), Do: "add the events: " + do,
			})
		}
		if endpoint.APIVersion != "" && endpoint.APIVersion < eachRefundSince {
			troubles = append(troubles, psp.Trouble{
				What: "the webhook endpoint " + endpoint.URL + " has the API version " + endpoint.APIVersion + ", which reports no individual refunds",
				Do:   "make a new endpoint, with version 2024-10-28.acacia or later: " + do,
			})
		}
	}
	if !found {
		return []psp.Trouble{{What: "no webhook endpoint of the account ends with /webhooks/" + Name, Do: "add one: " + do}}
	}
	return troubles
}

func missingEvents(enabled []string) []string {
	var missing []string
	for _, needed := range neededEvents {
		if !slices.Contains(enabled, "*") && !slices.Contains(enabled, string(needed)) {
			missing = append(missing, string(needed))
		}
	}
	return missing
}
