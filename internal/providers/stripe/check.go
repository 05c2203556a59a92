package stripe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.Checker = (*Provider)(nil)

// neededEvents must be enabled on the endpoint, or payonce learns of some changes late or never.
var neededEvents = []sdk.EventType{
	sdk.EventTypePaymentIntentSucceeded, sdk.EventTypeCheckoutSessionExpired, sdk.EventTypeCheckoutSessionAsyncPaymentFailed,
	sdk.EventTypeRefundCreated, sdk.EventTypeRefundUpdated, sdk.EventTypeRefundFailed,
	sdk.EventTypeChargeDisputeCreated, sdk.EventTypeChargeDisputeFundsWithdrawn, sdk.EventTypeChargeDisputeClosed,
	sdk.EventTypeRadarEarlyFraudWarningCreated, sdk.EventTypeReviewOpened,
}

const (
	keysPage     = "Stripe's dashboard, Developers, API keys"
	webhooksPage = "Stripe's dashboard, Developers, Webhooks"
	// dashboardURL is the return URL of a test charge, to which the tester is sent after paying.
	dashboardURL = "https://dashboard.stripe.com/payments"
)

// probeAmount is the amount of the intent and the Checkout Session that Check creates. Nobody pays them. The amount is
// far above Stripe's minimum in every settlement currency.
var probeAmount = money.Money{Amount: 1000, Currency: "USD"}

// Check implements psp.Checker. It tests each permission that payonce needs, because a restricted API key may lack
// some.
func (p *Provider) Check(ctx context.Context) []psp.Trouble {
	var troubles []psp.Trouble
	for _, probe := range []struct {
		permission string
		affects    psp.Function
		call       func(context.Context) error
	}{
		{"write on PaymentIntents", psp.Charging, p.probeIntents},
		{"write on Checkout Sessions", psp.Charging, p.probeSessions},
		{`write on Refunds (in newer dashboards, "Charges and Refunds")`, psp.Refunding, func(ctx context.Context) error {
			return ignoreMissing(p.client.V1Refunds.Create(ctx, &sdk.RefundCreateParams{PaymentIntent: sdk.String("pi_" + psp.NewProbeReference())}))
		}},
		{`read on Charges (in newer dashboards, write on "Charges and Refunds")`, 0, func(ctx context.Context) error {
			return ignoreMissing(p.client.V1Charges.Retrieve(ctx, "ch_"+psp.NewProbeReference(), nil))
		}},
		{`read on Disputes (in newer dashboards, "Payment Disputes")`, 0, func(ctx context.Context) error {
			return ignoreMissing(p.client.V1Disputes.Retrieve(ctx, "du_"+psp.NewProbeReference(), nil))
		}},
		{"read on Events", 0, func(ctx context.Context) error {
			return p.client.V1Events.List(ctx, &sdk.EventListParams{ListParams: sdk.ListParams{Limit: sdk.Int64(1)}}).Err()
		}},
		{"read on Balance Transaction Sources", psp.DownloadingStatements, func(ctx context.Context) error {
			return p.client.V1BalanceTransactions.List(ctx, &sdk.BalanceTransactionListParams{
				ListParams: sdk.ListParams{Limit: sdk.Int64(1)}, Expand: expandSources(),
			}).Err()
		}},
	} {
		if err := probe.call(ctx); err != nil {
			trouble := diagnose(err, probe.permission)
			if trouble.Kind == psp.TroubleKey || trouble.Kind == psp.TroubleUnreachable {
				return append(troubles, trouble) // the other calls would fail the same way
			}
			if trouble.Kind == psp.TroublePermission && p.unclaimed {
				trouble.Do = "claim the sandbox with `stripe sandbox claim`, and use the secret key from its dashboard"
				if probe.affects == psp.DownloadingStatements {
					trouble.Kind = psp.TroubleUnavailable
				}
			}
			trouble.Affects = probe.affects
			troubles = append(troubles, trouble)
		}
	}
	return append(troubles, p.checkEndpoints(ctx)...)
}

// ignoreMissing treats the rejection of an unknown ID as a success. Stripe checks the API key's permissions before it
// looks the ID up, so that rejection proves that the key has the permission.
func ignoreMissing[T any](_ T, err error) error {
	if hasStatus(err, http.StatusBadRequest, http.StatusNotFound) {
		return nil
	}
	return err
}

// probeIntents creates and cancels an intent. The intent has no metadata, so payonce ignores its webhooks.
func (p *Provider) probeIntents(ctx context.Context) error {
	intent, err := p.client.V1PaymentIntents.Create(ctx, &sdk.PaymentIntentCreateParams{
		Amount: sdk.Int64(probeAmount.Amount), Currency: sdk.String(strings.ToLower(probeAmount.Currency)),
		Description: sdk.String(psp.ProbeSubject), PaymentMethodTypes: []*string{sdk.String(methodCard)},
	})
	if err == nil {
		_, err = p.client.V1PaymentIntents.Cancel(ctx, intent.ID, &sdk.PaymentIntentCancelParams{})
	}
	return err
}

// probeSessions creates and expires a Checkout Session with the parameters of a charge.
func (p *Provider) probeSessions(ctx context.Context) error {
	params, err := pageParams(psp.ChargeRequest{
		Money: probeAmount, Subject: psp.ProbeSubject, Fields: map[string]string{fieldReturnURL: dashboardURL},
	}, clock.Now())
	if err != nil {
		return err
	}
	params.Params, params.Metadata, params.PaymentIntentData.Metadata = sdk.Params{}, nil, nil
	page, err := p.client.V1CheckoutSessions.Create(ctx, params)
	if err == nil {
		_, err = p.client.V1CheckoutSessions.Expire(ctx, page.ID, &sdk.CheckoutSessionExpireParams{})
	}
	return err
}

func diagnose(err error, permission string) psp.Trouble {
	var problem *sdk.Error
	if !errors.As(err, &problem) {
		return psp.Trouble{Kind: psp.TroubleUnreachable, What: "there is no response from Stripe: " + err.Error()}
	}
	trouble := psp.Trouble{
		What: fmt.Sprintf("Stripe responds %d %s: %s", problem.HTTPStatusCode, codeOf(problem), problem.Msg),
		Code: codeOf(problem), RequestID: problem.RequestID, Do: advice[codeOf(problem)],
	}
	switch problem.HTTPStatusCode {
	case http.StatusUnauthorized:
		trouble.Kind, trouble.Do = psp.TroubleKey, "copy the secret key again: "+keysPage
	case http.StatusForbidden:
		trouble.Kind, trouble.Do = psp.TroublePermission, "give the restricted key "+permission+": "+keysPage
	}
	return trouble
}

// listEndpoints returns the enabled webhook endpoints that have payonce's path.
func (p *Provider) listEndpoints(ctx context.Context) (ours []*sdk.WebhookEndpoint, err error) {
	params := &sdk.WebhookEndpointListParams{}
	params.Limit = sdk.Int64(pageSize)
	for endpoint, err := range p.client.V1WebhookEndpoints.List(ctx, params).All(ctx) {
		if err != nil {
			return nil, err
		}
		if endpoint.Status == "enabled" && psp.IsWebhookURL(Name, endpoint.URL) {
			ours = append(ours, endpoint)
		}
	}
	return ours, nil
}

// checkEndpoints inspects the account's webhook endpoints. A restricted key may lack the permission to list them. That
// is not reported as a problem, because payonce does not need the permission to take payments.
func (p *Provider) checkEndpoints(ctx context.Context) []psp.Trouble {
	endpoints, err := p.listEndpoints(ctx)
	if err == nil && len(endpoints) == 0 {
		return []psp.Trouble{{
			Kind: psp.TroubleWebhook, Affects: psp.ReceivingWebhooks,
			What: "no webhook endpoint of the account ends with /webhooks/" + Name, Do: "add one: " + webhooksPage,
		}}
	}
	var troubles []psp.Trouble
	for _, endpoint := range endpoints {
		if missing := missingEvents(endpoint.EnabledEvents); len(missing) > 0 {
			troubles = append(troubles, psp.Trouble{
				Kind: psp.TroubleWebhook,
				What: "the webhook endpoint " + endpoint.URL + " is not sent " + strings.Join(missing, ", "), Do: "add the events: " + webhooksPage,
			})
		}
		if endpoint.APIVersion != "" && endpoint.APIVersion < eachRefundSince {
			troubles = append(troubles, psp.Trouble{
				Kind: psp.TroubleWebhook,
				What: "the webhook endpoint " + endpoint.URL + " has the API version " + endpoint.APIVersion + ", which reports no individual refunds",
				Do:   "make a new endpoint, with version 2024-10-28.acacia or later: " + webhooksPage,
			})
		}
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
