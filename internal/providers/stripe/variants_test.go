package stripe_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
)

var otherParameters = problem(http.StatusBadRequest, "idempotency_error", "")

func TestTokenChargeRepeatsTheParametersOfItsFirstCreate(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{
		"POST /v1/payment_intents":              {otherParameters, intent("requires_payment_method")},
		"POST /v1/payment_intents/pi_1/confirm": {intent("succeeded")},
	})
	request := order("order-1", 1000)
	request.Fields = map[string]string{"confirmation_token": "ctoken_1"}
	require.Equal(t, psp.Succeeded, s.provider.Charge(t.Context(), request).Verdict)
	earlier, current := s.requests()[0], s.requests()[1]
	require.Equal(t, current.key, earlier.key)
	require.Equal(t, "card", current.form.Get("allowed_payment_method_types[0]"))
	require.NotContains(t, current.form, "payment_method_types[0]")
	require.Equal(t, "amount=1000&currency=usd&metadata%5Bcharge_id%5D="+request.Number+"&metadata%5Border_id%5D=order-1&payment_method_types%5B0%5D=card",
		earlier.form.Encode())
}

func TestQueryFindsTheIntentOfEitherVariant(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	request := order("order-1", 1000)
	request.Fields = map[string]string{"confirmation_token": "ctoken_unknown"}
	refused := provider.Charge(t.Context(), request)
	require.NotEmpty(t, refused.TradeNo)
	require.Equal(t, refused.TradeNo, provider.Query(t.Context(), tradeOf(request)).TradeNo)
	require.Len(t, simulator.Trades(), 1)
}

func TestProductNameIsCut(t *testing.T) {
	t.Parallel()
	s := newServer(t, map[string][]told{"POST /v1/checkout/sessions": {page("open")}})
	request := by("checkout", order("order-1", 1000))
	request.Subject = strings.Repeat("茶", 1000)
	require.Equal(t, psp.Pending, s.provider.Charge(t.Context(), request).Verdict)
	require.Equal(t, strings.Repeat("茶", 250), s.requests()[0].form.Get("line_items[0][price_data][product_data][name]"))
}
