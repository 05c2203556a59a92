package stripe_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

const (
	opens       = "POST /v1/checkout/sessions"
	readsPage   = "GET /v1/checkout/sessions/cs_1"
	expiresPage = "POST /v1/checkout/sessions/cs_1/expire"
)

func page(status string, more ...string) told {
	return told{status: http.StatusOK, body: fmt.Sprintf(`{"id":"cs_1","object":"checkout.session","status":%q,"url":"https://pay.example/cs_1",
		"amount_total":1000,"currency":"usd","metadata":%s%s}`, status, metadata, strings.Join(append([]string{""}, more...), ","))}
}

// The buyer's first card is declined on Stripe's page, and the second card pays
// there.
func TestCheckoutPage(t *testing.T) {
	t.Parallel()
	provider, simulator, server := setup(t, func(_ *stripe.Config, o *pspsim.Options) { o.ManualBuyer = true })
	request := by("checkout", order("order-1", 1000))
	opened := provider.Charge(t.Context(), request)
	require.Equal(t, psp.Pending, opened.Verdict, "%+v", opened)
	require.Contains(t, opened.Next["payment_url"], server.URL+"/pay/")
	require.Equal(t, opened.Next, provider.Charge(t.Context(), request).Next, "a retry gets the same page")
	require.WithinDuration(t, time.Now().Add(24*time.Hour), opened.PayableUntil, time.Minute)
	shown := get(t, opened.Next["payment_url"])
	require.Contains(t, shown, "10.00 USD")
	require.Contains(t, shown, `href="https://shop.example/thanks"`)

	psptest.Control(t, server.URL+"/buyer", `{"provider":"stripe","out_trade_no":"order-1","action":"decline"}`, nil)
	asked := tradeOf(request)
	asked.TradeNo = opened.TradeNo
	require.Equal(t, opened.Next, provider.Query(t.Context(), asked).Next, "the same page takes the next card")
	psptest.Control(t, server.URL+"/buyer", `{"provider":"stripe","out_trade_no":"order-1","action":"pay"}`, nil)
	paid := provider.Query(t.Context(), asked)
	require.Equal(t, psp.Succeeded, paid.Verdict, "%+v", paid)
	require.Equal(t, usd(1000), paid.Paid)
	require.Equal(t, ours, paid.Mark)
	require.Regexp(t, "^pi_", paid.TradeNo, "what Stripe knows the payment by")
	require.Equal(t, psp.Succeeded, provider.Close(t.Context(), asked).Verdict)
	for i, number := range []string{opened.TradeNo, paid.TradeNo, ""} {
		refund := refundOf(fmt.Sprintf("r%d", i), 300)
		refund.Trade = asked
		refund.Trade.TradeNo = number
		told := provider.Refund(t.Context(), refund)
		require.Equal(t, psp.Succeeded, told.Verdict, "%s: %+v", number, told)
		require.Equal(t, psp.Succeeded, provider.QueryRefund(t.Context(), refund).Verdict)
	}
	require.Len(t, simulator.Ledger(), 4)
}

// Close expires the Checkout page, for example when the buyer goes back and chooses another method. This works even if
// the session's ID was lost.
func TestReplacedPageIsExpired(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, func(_ *stripe.Config, o *pspsim.Options) { o.ManualBuyer = true })
	for _, lost := range []bool{false, true} {
		request := by("checkout", order(fmt.Sprintf("order-%t", lost), 1000))
		opened := provider.Charge(t.Context(), request)
		closing := tradeOf(request)
		if !lost {
			closing.TradeNo = opened.TradeNo
		}
		require.Equal(t, psp.Terminal, provider.Close(t.Context(), closing).Verdict)
		require.Contains(t, get(t, opened.Next["payment_url"]), `data-state="closed"`)
		require.Equal(t, psp.Terminal, provider.Close(t.Context(), closing).Verdict, "again")
		require.Equal(t, psp.Terminal, provider.Query(t.Context(), closing).Verdict)
	}
}

func TestPageStatuses(t *testing.T) {
	t.Parallel()
	paid := `"payment_intent":` + intentJSON("pi_1", "succeeded")
	debit := `"payment_status":"unpaid","payment_intent":`
	refused := problem(http.StatusBadRequest, "invalid_request_error", "")
	for name, test := range map[string]struct {
		read         told
		query, close psp.Verdict // close: the result if the expire call is rejected
	}{
		"open":             {page("open"), psp.Pending, psp.Pending},
		"paid":             {page("complete", paid), psp.Succeeded, psp.Succeeded},
		"expired":          {page("expired"), psp.Terminal, psp.Terminal},
		"a debit":          {page("complete", debit+intentJSON("pi_1", "processing")), psp.Pending, psp.Pending},
		"a voucher":        {page("complete", debit+intentJSON("pi_1", "requires_action")), psp.Pending, psp.Pending},
		"a failed debit":   {page("complete", debit+intentJSON("pi_1", "requires_payment_method", `"automatic_payment_methods":{"enabled":true}`)), psp.Terminal, psp.Terminal},
		"without payment":  {page("complete"), psp.InDoubt, psp.InDoubt},
		"something new":    {page("something_new"), psp.InDoubt, psp.InDoubt},
		"not told":         {problem(http.StatusInternalServerError, "api_error", ""), psp.InDoubt, psp.InDoubt},
		"no such page":     {problem(http.StatusNotFound, "invalid_request_error", "resource_missing"), psp.InDoubt, psp.InDoubt},
		"cut on its way":   {told{}, psp.InDoubt, psp.InDoubt},
		"answer is broken": {told{http.StatusOK, `{"id":`, false}, psp.InDoubt, psp.InDoubt},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := newServer(t, map[string][]told{readsPage: {test.read}, expiresPage: {refused}})
			asked := trade("order-1", 1000)
			asked.Method, asked.TradeNo = "checkout", "cs_1"
			result := s.provider.Query(t.Context(), asked)
			require.Equal(t, test.query, result.Verdict, "%+v", result)
			require.Equal(t, []string{readsPage}, s.calls())
			require.Equal(t, test.close, s.provider.Close(t.Context(), asked).Verdict)
		})
	}
}

// The details that the shop sends are stored on the payment, whatever the payment
// method.
func TestWhatIsOnAPayment(t *testing.T) {
	t.Parallel()
	const update = "POST /v1/payment_intents/pi_1"
	end := time.Now().Add(2 * time.Hour)
	for method, test := range map[string]struct{ call, within string }{
		"card": {update, ""}, "element": {creates, ""}, "checkout": {opens, "payment_intent_data"},
	} {
		made := intent("requires_payment_method")
		if method == "element" {
			made = intent("requires_payment_method", `"automatic_payment_methods":{"enabled":true}`)
		}
		s := newServer(t, map[string][]told{
			creates: {made}, update: {intent("requires_payment_method")}, confirms: {intent("succeeded")}, opens: {page("open")},
		})
		request := by(method, order("order-1", 1000))
		fields := map[string]string{
			"receipt_email": "buyer@shop.example", "customer": "cus_1", "shipping_name": "Somchai", "shipping_line1": "1 Silom", "shipping_country": "TH",
		}
		maps.Copy(fields, request.Fields)
		request.Fields, request.Subject, request.ExpiresAt = fields, "Tea", end
		require.NoError(t, s.provider.Validate(request))
		require.Contains(t, []psp.Verdict{psp.Succeeded, psp.Pending}, s.provider.Charge(t.Context(), request).Verdict)
		for _, each := range s.requests() {
			if each.call != test.call {
				continue
			}
			require.Equal(t, "cus_1", each.form.Get("customer"))
			for name, value := range map[string]string{
				"description": "Tea", "receipt_email": "buyer@shop.example", "shipping[name]": "Somchai", "shipping[address][line1]": "1 Silom",
				"shipping[address][country]": "TH",
			} {
				if test.within != "" {
					first, rest, _ := strings.Cut(name, "[")
					name = strings.TrimSuffix(test.within+"["+first+"]["+rest, "[")
				}
				require.Equal(t, value, each.form.Get(name), "%s %s %v", method, name, each.form)
			}
			if method == "checkout" {
				require.Equal(t, strconv.FormatInt(end.Unix(), 10), each.form.Get("expires_at"))
				require.Equal(t, first, each.form.Get("payment_intent_data[metadata][charge_id]"), "Stripe copies none from the page")
			}
		}
		require.Contains(t, s.calls(), test.call, method)
	}
}

// A charge for a customer that Stripe does not know is rejected before any money
// moves.
func TestUnknownCustomer(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	for _, method := range []string{"card", "element", "checkout"} {
		request := by(method, order(method, 1000))
		request.Fields = map[string]string{"customer": "cus_none"}
		switch method {
		case "card":
			request.Fields["payment_method"] = "pm_card_visa"
		case "checkout":
			request.Fields["return_url"] = "https://shop.example/"
		}
		told := provider.Charge(t.Context(), request)
		require.Equal(t, psp.Terminal, told.Verdict, "%s: %+v", method, told)
		require.Equal(t, "resource_missing", told.Code)
	}
	require.Empty(t, simulator.Ledger())
}

// Stripe.js creates a confirmation token from the shop's form. The token pays one order, and cannot pay a second.
func TestConfirmationToken(t *testing.T) {
	t.Parallel()
	provider, simulator, server := setup(t, nil)
	client := apiclient.Client{URL: server.URL, APIKey: psptest.Keys(t).StripeSecretKey, Header: apiclient.Form}
	got := client.Post(t.Context(), "/v1/test_helpers/confirmation_tokens", "", "payment_method=pm_card_visa")
	var token struct{ ID string }
	require.NoError(t, json.Unmarshal([]byte(got.Body), &token), got)
	paying := order("order-1", 1000)
	paying.Fields = map[string]string{"confirmation_token": token.ID}
	require.NoError(t, provider.Validate(paying))
	require.Equal(t, psp.Succeeded, provider.Charge(t.Context(), paying).Verdict)
	require.Equal(t, psp.Succeeded, provider.Charge(t.Context(), paying).Verdict)
	again := order("order-2", 1000)
	again.Fields = paying.Fields
	require.Equal(t, psp.Terminal, provider.Charge(t.Context(), again).Verdict)
	require.Len(t, simulator.Ledger(), 1)
}

func get(t *testing.T, address string) string {
	t.Helper()
	got := apiclient.Client{}.Get(t.Context(), address)
	require.NoError(t, got.Err)
	return got.Body
}
