//go:build slow

package stripe_test

import (
	"fmt"
	"html/template"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/browsertest"
)

// shopPage is a shop's own card form, as described at
// docs.stripe.com/payments/accept-a-payment.
var shopPage = template.Must(template.New("").Parse(`<!doctype html><title>Shop</title>
<form><div id="payment"></div><button>Pay</button><p id="problem"></p></form>
<script src="{{.Script}}"></script>
<script>
const stripe = Stripe('pk_test_1')
const elements = stripe.elements({ clientSecret: {{.Secret}} })
elements.create('payment').mount('#payment')
document.forms[0].addEventListener('submit', async event => {
  event.preventDefault()
  const { error } = await stripe.confirmPayment({ elements, confirmParams: { return_url: location.origin + '/thanks' } })
  document.querySelector('#problem').textContent = error.message
})
</script>`))

// A buyer's first card is declined and the second one pays, both on the shop's own
// page and on Stripe's page.
func TestBuyerWithTwoCards(t *testing.T) {
	t.Parallel()
	provider, simulator, server := setup(t, func(_ *stripe.Config, o *pspsim.Options) { o.ManualBuyer = true })
	typed := by("element", order("order-1", 1000))
	offered := provider.Charge(t.Context(), typed)
	secret := offered.Next["client_secret"]
	shop := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch r.URL.Path {
		case "/thanks":
			_, _ = fmt.Fprintf(w, `<p id="thanks">%s</p>`, template.HTMLEscapeString(r.URL.Query().Get("redirect_status")))
		case "/cart":
			_ = shopPage.Execute(w, map[string]string{"Script": server.URL + "/stripe.js", "Secret": secret})
		}
	}))
	t.Cleanup(shop.Close)
	do := browsertest.Started(t)

	do(chromedp.Navigate(shop.URL+"/cart"), chromedp.SetValue(chromedp.CSS("select"), "pm_card_chargeDeclined"), chromedp.Click(chromedp.CSS("button")),
		chromedp.WaitVisible(chromedp.CSS("#problem:not(:empty)")))
	asked := tradeOf(typed)
	asked.TradeNo = offered.TradeNo
	refused := provider.Query(t.Context(), asked)
	require.Equal(t, psp.Pending, refused.Verdict)
	require.Equal(t, "generic_decline", refused.Code)
	do(chromedp.SetValue(chromedp.CSS("select"), "pm_card_visa"), chromedp.Click(chromedp.CSS("button")), chromedp.WaitVisible(chromedp.CSS("#thanks")))
	require.Equal(t, psp.Succeeded, provider.Query(t.Context(), asked).Verdict)

	page := by("checkout", order("order-2", 1000))
	page.Fields["return_url"] = shop.URL + "/thanks?redirect_status=succeeded"
	opened := provider.Charge(t.Context(), page)
	do(chromedp.Navigate(opened.Next["payment_url"]), chromedp.Click(chromedp.CSS("button[value=decline]")),
		chromedp.WaitVisible(chromedp.CSS("#state[data-state=declined]")), chromedp.Click(chromedp.CSS("button[value=pay]")),
		chromedp.WaitVisible(chromedp.CSS("#state[data-state=paid]")), chromedp.Click(chromedp.CSS("#back")), chromedp.WaitVisible(chromedp.CSS("#thanks")))
	require.Equal(t, psp.Succeeded, provider.Query(t.Context(), tradeOf(page)).Verdict)
	require.Len(t, simulator.Ledger(), 2, "one payment each")
}
