package pspsim_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85"
	"github.com/stripe/stripe-go/v85/webhook"

	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
)

// The simulator rejects what Stripe's documentation says Stripe rejects. The requests are
// made with Stripe's own library.
func TestStripeRejectsWhatStripeRejects(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{})
	client := f.stripeClient(f.keys.StripeSecretKey)
	text := stripe.String[string]
	card := []*string{text("card")}
	for name, test := range map[string]struct {
		change func(*stripe.PaymentIntentCreateParams)
		want   string // empty: accepted
	}{
		"as it should be": {func(*stripe.PaymentIntentCreateParams) {}, ""},
		"one cent":        {func(p *stripe.PaymentIntentCreateParams) { p.Amount = stripe.Int64(1) }, "amount_too_small"},
		"49 cents":        {func(p *stripe.PaymentIntentCreateParams) { p.Amount = stripe.Int64(49) }, "amount_too_small"},
		"twelve digits":   {func(p *stripe.PaymentIntentCreateParams) { p.Amount = stripe.Int64(999_999_999_999) }, ""},
		"thirteen digits": {func(p *stripe.PaymentIntentCreateParams) { p.Amount = stripe.Int64(1_000_000_000_000) }, "amount_too_large"},
		"nine digits, no card": {func(p *stripe.PaymentIntentCreateParams) {
			p.Amount, p.PaymentMethodTypes = stripe.Int64(100_000_000), []*string{text("promptpay")}
		}, "amount_too_large"},
		"both kinds of types": {func(p *stripe.PaymentIntentCreateParams) {
			p.AutomaticPaymentMethods = &stripe.PaymentIntentCreateAutomaticPaymentMethodsParams{Enabled: stripe.Bool(true)}
		}, "parameters_exclusive"},
		"no such type":        {func(p *stripe.PaymentIntentCreateParams) { p.PaymentMethodTypes = []*string{text("beans")} }, "payment_method_types"},
		"return_url too soon": {func(p *stripe.PaymentIntentCreateParams) { p.ReturnURL = text("https://shop.example/") }, "return_url"},
		"no email address":    {func(p *stripe.PaymentIntentCreateParams) { p.ReceiptEmail = text("shop.example") }, "email_invalid"},
		"long description":    {func(p *stripe.PaymentIntentCreateParams) { p.Description = text(strings.Repeat("d", 1001)) }, "description"},
		"long suffix":         {func(p *stripe.PaymentIntentCreateParams) { p.StatementDescriptorSuffix = text(strings.Repeat("d", 23)) }, "statement_descriptor_suffix"},
		"a card's descriptor": {func(p *stripe.PaymentIntentCreateParams) { p.StatementDescriptor = text("TEA") }, "statement_descriptor"},
		"long metadata":       {func(p *stripe.PaymentIntentCreateParams) { p.AddMetadata("note", strings.Repeat("d", 501)) }, "metadata"},
		"no such card": {func(p *stripe.PaymentIntentCreateParams) {
			p.PaymentMethod = text("pm_card_chargeDeclinedNonsense")
		}, "resource_missing"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			params := &stripe.PaymentIntentCreateParams{
				Amount: stripe.Int64(100), Currency: text("usd"), PaymentMethodTypes: card, PaymentMethod: text("pm_card_visa"),
			}
			test.change(params)
			_, err := client.V1PaymentIntents.Create(t.Context(), params)
			if test.want == "" {
				require.NoError(t, err)
				return
			}
			var problem *stripe.Error
			require.ErrorAs(t, err, &problem)
			require.Equal(t, http.StatusBadRequest, problem.HTTPStatusCode)
			require.Contains(t, []string{string(problem.Code), problem.Param}, test.want, problem.Msg)
		})
	}
}

// An intent with automatic payment methods needs a return_url, also when it is confirmed
// later.
func TestStripeWantsAReturnAddress(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{})
	client := f.stripeClient(f.keys.StripeSecretKey)
	params := &stripe.PaymentIntentCreateParams{
		Amount: stripe.Int64(100), Currency: stripe.String("usd"), PaymentMethod: stripe.String("pm_card_visa"),
	}
	made, err := client.V1PaymentIntents.Create(t.Context(), params)
	require.NoError(t, err)
	_, err = client.V1PaymentIntents.Confirm(t.Context(), made.ID, nil)
	require.ErrorContains(t, err, "return_url")
	confirmed, err := client.V1PaymentIntents.Confirm(t.Context(), made.ID,
		&stripe.PaymentIntentConfirmParams{ReturnURL: stripe.String("https://shop.example/back")})
	require.NoError(t, err)
	require.Equal(t, stripe.PaymentIntentStatusSucceeded, confirmed.Status)

	params.AutomaticPaymentMethods = &stripe.PaymentIntentCreateAutomaticPaymentMethodsParams{
		Enabled: stripe.Bool(true), AllowRedirects: stripe.String("never"),
	}
	made, err = client.V1PaymentIntents.Create(t.Context(), params)
	require.NoError(t, err)
	_, err = client.V1PaymentIntents.Confirm(t.Context(), made.ID, nil)
	require.NoError(t, err)
}

// stripe_rules.go names the source of each result.
func TestStripeRulesOfAConfirmation(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{Quiet: true})
	api := apiclient.Client{URL: f.url, APIKey: f.keys.StripeSecretKey, Header: apiclient.Form}
	const (
		intent      = "amount=100&currency=usd&payment_method=pm_card_visa"
		noRedirects = "&automatic_payment_methods[enabled]=true&automatic_payment_methods[allow_redirects]=never"
		strict      = "&error_on_requires_action=true"
	)
	for _, test := range []struct{ create, confirm, refused string }{
		{noRedirects, "", ""},
		{noRedirects, strict, "error_on_requires_action"},
		{"", strict + "&return_url=https://shop.example/", "error_on_requires_action"},
		{"", strict + "&off_session=true", "error_on_requires_action"},
		{"&payment_method_types[]=card", strict, ""},
		{"", "&off_session=true", ""},
		{"", "&off_session=false", "return_url"},
	} {
		earlier := len(f.sim.Ledger())
		var created struct{ ID string }
		got := api.Post(t.Context(), "/v1/payment_intents", "", intent+test.create)
		require.NoError(t, json.Unmarshal([]byte(got.Body), &created), got)
		for path, body := range map[string]string{
			"/v1/payment_intents":                            intent + test.create + "&confirm=true" + test.confirm,
			"/v1/payment_intents/" + created.ID + "/confirm": strings.TrimPrefix(test.confirm, "&"),
		} {
			if got = api.Post(t.Context(), path, "", body); test.refused != "" {
				require.Equal(t, http.StatusBadRequest, got.Status, test)
				require.Regexp(t, `"param": ?"`+test.refused+`"`, got.Body, test)
			}
		}
		require.Len(t, f.sim.Ledger()[earlier:], map[bool]int{true: 2}[test.refused == ""], test)
	}
	for value, status := range map[string]int{"false": http.StatusOK, "true": http.StatusBadRequest} {
		got := api.Post(t.Context(), "/v1/payment_intents", "", intent+"&off_session="+value)
		require.Equal(t, status, got.Status, "off_session=%s without confirm: %s", value, got)
	}
}

func TestStripeAmericanExpressTakesNineDigits(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{})
	_, err := f.stripeCharge("order-1", "", "pm_card_amex", 1_000_000_000)
	require.Equal(t, "400 invalid_request_error amount_too_large", stripeCode(t, err))
	_, err = f.stripeCharge("order-1", "", "pm_card_amex", 999_999_999)
	require.NoError(t, err)
}

func TestStripeTellsWhyAnIntentWasCancelled(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{ManualBuyer: true})
	client := f.stripeClient(f.keys.StripeSecretKey)
	made, err := f.stripeCharge("order-1", "", "pm_card_visa", 100)
	require.NoError(t, err)
	_, err = client.V1PaymentIntents.Cancel(t.Context(), made.ID, &stripe.PaymentIntentCancelParams{CancellationReason: stripe.String("bored")})
	require.Equal(t, "400 invalid_request_error", stripeCode(t, err))
	canceled, err := client.V1PaymentIntents.Cancel(t.Context(), made.ID, &stripe.PaymentIntentCancelParams{CancellationReason: stripe.String("abandoned")})
	require.NoError(t, err)
	require.Equal(t, stripe.PaymentIntentCancellationReasonAbandoned, canceled.CancellationReason)
}

func TestStripeDescribesAnIntentLater(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{})
	client := f.stripeClient(f.keys.StripeSecretKey)
	made, err := f.stripeCharge("order-1", "", "pm_card_visa", 100)
	require.NoError(t, err)
	_, err = client.V1PaymentIntents.Update(t.Context(), made.ID, &stripe.PaymentIntentUpdateParams{Description: stripe.String("Tea")})
	require.NoError(t, err)
	found, err := client.V1PaymentIntents.Retrieve(t.Context(), made.ID, nil)
	require.NoError(t, err)
	require.Equal(t, "Tea", found.Description)
	require.Equal(t, "order-1", found.Metadata["order_id"])
}

// An idempotency key expires after a day, and then creates another intent: docs.stripe.com/api/idempotent_requests.
func TestStripeForgetsIdempotencyKeys(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{})
	first, err := f.stripeCharge("order-1", "key-1", "pm_card_visa", 100)
	require.NoError(t, err)
	f.control("/clock", `{"pass":"23h"}`)
	again, err := f.stripeCharge("order-1", "key-1", "pm_card_visa", 100)
	require.NoError(t, err)
	require.Equal(t, first.ID, again.ID)
	f.control("/clock", `{"pass":"2h"}`)
	another, err := f.stripeCharge("order-1", "key-1", "pm_card_visa", 100)
	require.NoError(t, err)
	require.NotEqual(t, first.ID, another.ID)
	require.Len(t, f.sim.Ledger(), 2)
}

// A refund can still fail after it has succeeded: docs.stripe.com/refunds#failed-refunds.
func TestStripeRefundsThatEndOtherwise(t *testing.T) {
	t.Parallel()
	for card, want := range map[string]struct {
		first, last stripe.RefundStatus
		event       stripe.EventType
		reason      stripe.RefundFailureReason
		moved       []string
	}{
		"pm_card_pendingRefund": {
			stripe.RefundStatusPending, stripe.RefundStatusSucceeded, stripe.EventTypeRefundUpdated, "",
			[]string{"charge 100 USD", "refund 40 USD"},
		},
		"pm_card_refundFail": {
			stripe.RefundStatusSucceeded, stripe.RefundStatusFailed, stripe.EventTypeRefundFailed, stripe.RefundFailureReasonExpiredOrCanceledCard,
			[]string{"charge 100 USD", "refund 40 USD", "refund_failed 40 USD"},
		},
	} {
		t.Run(card, func(t *testing.T) {
			t.Parallel()
			box := newInbox(t, acknowledge("{}"))
			f := setup(t, pspsim.Options{NotifyURL: box.url})
			intent, err := f.stripeCharge("order-1", "", card, 100)
			require.NoError(t, err)
			made, err := f.stripeRefund(intent.ID, "", 40)
			require.NoError(t, err)
			require.Equal(t, want.first, made.Status)
			seen := map[stripe.EventType]bool{}
			for !seen[want.event] || !seen[stripe.EventTypeChargeRefundUpdated] {
				seen[f.stripeEvent(t, box.next(t)).Type] = true
			}
			ended, err := f.stripeClient(f.keys.StripeSecretKey).V1Refunds.Retrieve(t.Context(), made.ID, nil)
			require.NoError(t, err)
			require.Equal(t, want.last, ended.Status)
			require.Equal(t, want.reason, ended.FailureReason)
			require.Equal(t, want.moved, f.moved("stripe", "order-1"))

			left := int64(60)
			if want.last == stripe.RefundStatusFailed {
				left = 100
			}
			_, err = f.stripeRefund(intent.ID, "", left+1)
			require.Error(t, err)
			_, err = f.stripeRefund(intent.ID, "", left)
			require.NoError(t, err, "what came back can be refunded again")
		})
	}
}

func TestStripeDisputedPaymentIsNotRefunded(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{})
	intent, err := f.stripeCharge("order-1", "", "pm_card_createDispute", 100)
	require.NoError(t, err)
	_, err = f.stripeRefund(intent.ID, "", 0)
	require.Equal(t, "400 invalid_request_error charge_disputed", stripeCode(t, err))
}

// Events are sent in the webhook endpoint's API version, and their shape differs between versions. Code that parses
// them must therefore handle each version: docs.stripe.com/webhooks/versioning.
func TestStripeEventsInTheEndpointsVersion(t *testing.T) {
	t.Parallel()
	box := newInbox(t, acknowledge("{}"))
	f := setup(t, pspsim.Options{NotifyURL: box.url, StripeVersion: "2022-08-01"})
	intent, err := f.stripeCharge("order-1", "", "pm_card_refundFail", 100)
	require.NoError(t, err)
	paid := box.next(t)
	_, err = webhook.ConstructEvent([]byte(paid.body), paid.header.Get("Stripe-Signature"), f.keys.StripeWebhookSecret)
	require.ErrorContains(t, err, "2022-08-01", "Stripe's library takes no event of another release")
	_, err = f.stripeRefund(intent.ID, "", 0)
	require.NoError(t, err)
	kinds := []stripe.EventType{}
	for _, got := range []delivery{paid, box.next(t), box.next(t)} {
		told, err := webhook.ConstructEventWithOptions([]byte(got.body), got.header.Get("Stripe-Signature"), f.keys.StripeWebhookSecret,
			webhook.ConstructEventOptions{IgnoreAPIVersionMismatch: true})
		require.NoError(t, err)
		require.Equal(t, "2022-08-01", told.APIVersion)
		kinds = append(kinds, told.Type)
		if told.Type == stripe.EventTypePaymentIntentSucceeded {
			require.Contains(t, told.Data.Object, "charges")
			require.NotContains(t, told.Data.Object, "latest_charge")
		}
	}
	require.Equal(t, []stripe.EventType{
		stripe.EventTypePaymentIntentSucceeded, stripe.EventTypeChargeRefunded, stripe.EventTypeChargeRefundUpdated,
	}, kinds)
}

// If the balance is too low, a refund stays pending until the balance suffices:
// docs.stripe.com/refunds.
func TestStripeRefundWaitsForTheBalance(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{Quiet: true})
	intent, err := f.stripeCharge("order-1", "", "pm_card_visa", 100)
	require.NoError(t, err)
	f.arm("stripe", "refund", "low_balance")
	made, err := f.stripeRefund(intent.ID, "", 0)
	require.NoError(t, err)
	require.Equal(t, stripe.RefundStatusPending, made.Status)
	require.Equal(t, stripe.RefundPendingReasonInsufficientFunds, made.PendingReason)
	require.Len(t, f.moved("stripe", "order-1"), 1)
	require.Eventually(t, func() bool { return len(f.moved("stripe", "order-1")) == 2 }, time.Minute, 10*time.Millisecond)
}

// If an intent needs authentication and has a return_url, it links to a page on which the buyer can pass or fail
// the authentication.
func TestStripeAuthenticationPage(t *testing.T) {
	t.Parallel()
	f := setup(t, pspsim.Options{})
	client := f.stripeClient(f.keys.StripeSecretKey)
	for order, press := range map[string]string{"order-1": "pay", "order-2": "decline"} {
		params := &stripe.PaymentIntentCreateParams{
			Amount: stripe.Int64(100), Currency: stripe.String("eur"), PaymentMethod: stripe.String("pm_card_authenticationRequired"),
			Confirm: stripe.Bool(true), ReturnURL: stripe.String("https://shop.example/back"),
		}
		params.AddMetadata("order_id", order)
		asked, err := client.V1PaymentIntents.Create(t.Context(), params)
		require.NoError(t, err)
		require.Equal(t, "redirect_to_url", string(asked.NextAction.Type))
		shown := f.press(asked.NextAction.RedirectToURL.URL, press)
		require.Contains(t, shown.body, "https://shop.example/back")
		found, err := client.V1PaymentIntents.Retrieve(t.Context(), asked.ID, nil)
		require.NoError(t, err)
		if press == "pay" {
			require.Equal(t, stripe.PaymentIntentStatusSucceeded, found.Status)
			continue
		}
		require.Equal(t, stripe.PaymentIntentStatusRequiresPaymentMethod, found.Status)
		require.Equal(t, stripe.ErrorCodePaymentIntentAuthenticationFailure, found.LastPaymentError.Code)
	}
}
