//go:build slow

package pspsim_test

import (
	"bytes"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"
	"github.com/stretchr/testify/require"
	"github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/pspsim"
)

// description is Stripe's OpenAPI description, which comes with stripe-mock.
type description struct {
	compiler *jsonschema.Compiler
	compiled map[string]*jsonschema.Schema
}

func readStripeDescription(t *testing.T) any {
	t.Helper()
	mock, err := exec.CommandContext(t.Context(), "../../scripts/stripe-mock.sh").Output()
	require.NoError(t, err)
	version := filepath.Base(filepath.Dir(strings.TrimSpace(string(mock))))
	told, err := exec.CommandContext(t.Context(), "go", "mod", "download", "-json", "github.com/stripe/stripe-mock@"+version).Output()
	require.NoError(t, err)
	var module struct{ Dir string }
	require.NoError(t, json.Unmarshal(told, &module))
	file, err := os.Open(filepath.Join(module.Dir, "embedded", "openapi", "spec3.json"))
	require.NoError(t, err)
	defer func() { _ = file.Close() }()
	document, err := jsonschema.UnmarshalJSON(file)
	require.NoError(t, err)
	return document
}

func stripeDescription(t *testing.T) *description {
	t.Helper()
	d := &description{compiler: jsonschema.NewCompiler(), compiled: map[string]*jsonschema.Schema{}}
	require.NoError(t, d.compiler.AddResource("stripe.json", nullable(readStripeDescription(t))))
	return d
}

// nullable rewrites OpenAPI's "nullable" as JSON Schema. It also loosens Stripe's expandable fields, which hold either
// another object or its ID, to accept any string or object. Otherwise, their references would make each schema pull in
// all the others.
func nullable(node any) any {
	switch node := node.(type) {
	case []any:
		for i := range node {
			node[i] = nullable(node[i])
		}
	case map[string]any:
		for name := range node {
			node[name] = nullable(node[name])
		}
		if _, expands := node["x-expansionResources"]; expands {
			node["anyOf"] = []any{map[string]any{"type": "string"}, map[string]any{"type": "object"}}
		}
		if node["nullable"] == true {
			delete(node, "nullable")
			return map[string]any{"anyOf": []any{node, map[string]any{"type": "null"}}}
		}
	}
	return node
}

// holds asserts that each object in a JSON text matches the schema of its type.
func (d *description) holds(t *testing.T, text []byte) {
	t.Helper()
	object, err := jsonschema.UnmarshalJSON(bytes.NewReader(text))
	require.NoError(t, err)
	d.fits(t, object)
}

func (d *description) fits(t *testing.T, node any) {
	t.Helper()
	object, isObject := node.(map[string]any)
	if !isObject {
		return
	}
	if items, isList := object["data"].([]any); isList {
		for _, each := range items {
			d.fits(t, each)
		}
		return
	}
	kind, _ := object["object"].(string)
	if problem, refused := object["error"].(map[string]any); refused {
		kind, object = "api_errors", problem
		d.fits(t, problem["payment_intent"])
	}
	require.NotEmpty(t, kind, "%v", object)
	if d.compiled[kind] == nil {
		var err error
		d.compiled[kind], err = d.compiler.Compile("stripe.json#/components/schemas/" + kind)
		require.NoError(t, err)
	}
	require.NoError(t, d.compiled[kind].Validate(object), "%s %v", kind, object)
	d.fits(t, object["latest_charge"])
	if data, isEvent := object["data"].(map[string]any); isEvent {
		d.fits(t, data["object"])
	}
}

// Every response and event of the simulated Stripe matches Stripe's OpenAPI
// description.
func TestStripeFitsItsDescription(t *testing.T) {
	t.Parallel()
	described := stripeDescription(t)
	box := newInbox(t, acknowledge("{}"))
	f := setup(t, pspsim.Options{NotifyURL: box.url})
	client := f.stripeClient(f.keys.StripeSecretKey)
	paid, err := f.stripeCharge("order-1", "", "pm_card_refundFail", 100)
	require.NoError(t, err)
	described.holds(t, paid.LastResponse.RawJSON)
	expanded := &stripe.PaymentIntentRetrieveParams{}
	expanded.AddExpand("latest_charge")
	found, err := client.V1PaymentIntents.Retrieve(t.Context(), paid.ID, expanded)
	require.NoError(t, err)
	described.holds(t, found.LastResponse.RawJSON)
	refund, err := f.stripeRefund(paid.ID, "", 40)
	require.NoError(t, err)
	described.holds(t, refund.LastResponse.RawJSON)

	asked, err := f.stripeCharge("order-2", "", "pm_card_authenticationRequired", 100)
	require.NoError(t, err)
	described.holds(t, asked.LastResponse.RawJSON)
	canceled, err := client.V1PaymentIntents.Cancel(t.Context(), asked.ID, &stripe.PaymentIntentCancelParams{CancellationReason: stripe.String("abandoned")})
	require.NoError(t, err)
	described.holds(t, canceled.LastResponse.RawJSON)
	_, err = f.stripeCharge("order-3", "", "pm_card_visa_chargeDeclined", 100)
	var problem *stripe.Error
	require.ErrorAs(t, err, &problem)
	described.holds(t, problem.LastResponse.RawJSON)
	page := &stripe.CheckoutSessionCreateParams{
		Mode: stripe.String("payment"), SuccessURL: stripe.String("https://shop.example/thanks"),
		LineItems: []*stripe.CheckoutSessionCreateLineItemParams{{Quantity: stripe.Int64(1), PriceData: &stripe.CheckoutSessionCreateLineItemPriceDataParams{
			Currency: stripe.String("usd"), UnitAmount: stripe.Int64(100),
			ProductData: &stripe.CheckoutSessionCreateLineItemPriceDataProductDataParams{Name: stripe.String("Tea")},
		}}},
	}
	session, err := client.V1CheckoutSessions.Create(t.Context(), page)
	require.NoError(t, err)
	described.holds(t, session.LastResponse.RawJSON)
	form := f.stripeHeader()
	form.Set("Content-Type", "application/x-www-form-urlencoded")
	_, _, text := f.send("POST", "/v1/customers", form, "email=buyer@shop.example")
	described.holds(t, []byte(text))
	_, _, text = f.send("POST", "/v1/test_helpers/confirmation_tokens", form, "payment_method=pm_card_visa")
	described.holds(t, []byte(text))
	_, err = f.stripeCharge("order-4", "", "pm_card_createDispute", 100)
	require.NoError(t, err)
	f.control("/buyer", `{"provider":"stripe","out_trade_no":"order-1","action":"fraud_warning"}`)
	for _, list := range []string{"payment_intents", "refunds", "disputes", "checkout/sessions", "webhook_endpoints"} {
		_, _, text := f.send("GET", "/v1/"+list, f.stripeHeader(), "")
		described.holds(t, []byte(text))
	}
	seen := map[stripe.EventType]bool{}
	for !seen[stripe.EventTypeRefundFailed] || !seen[stripe.EventTypeChargeRefunded] || !seen[stripe.EventTypePaymentIntentPaymentFailed] ||
		!seen[stripe.EventTypeChargeDisputeFundsWithdrawn] || !seen[stripe.EventTypeRadarEarlyFraudWarningCreated] {
		got := box.next(t)
		described.holds(t, []byte(got.body))
		seen[f.stripeEvent(t, got).Type] = true
	}
}
