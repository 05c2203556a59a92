package pspsim

import (
	_ "embed"
	"net/http"
	"strings"
)

// stripeScript stands in for Stripe.js in a shop's page.
//
//go:embed pages/stripe.js
var stripeScript []byte

// scripts serves the Stripe.js replacement and the API calls that it makes, for any origin.
// These calls have no secret key; a client_secret identifies the payment that they may
// confirm and read (docs.stripe.com/js).
func (a *stripeAPI) scripts(mux *http.ServeMux) {
	mux.HandleFunc("GET /stripe.js", func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/javascript; charset=utf-8")
		_, _ = w.Write(stripeScript)
	})
	for path, do := range map[string]func(stripeRequest) answer{
		"confirm": func(r stripeRequest) answer { return a.confirmByPage(r) },
		"retrieve": func(r stripeRequest) answer {
			return a.bySecret(r, func(i *stripeIntent) answer { return a.answerIntent(i, stripeParams{}) })
		},
		"confirmation_tokens": func(r stripeRequest) answer { return a.createToken(r, false) },
	} {
		mux.HandleFunc("POST /stripe.js/"+path, func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Access-Control-Allow-Origin", "*")
			r.Body = http.MaxBytesReader(w, r.Body, maxStripeBytes)
			if err := r.ParseForm(); err != nil {
				stripeFailure(http.StatusBadRequest, stripeError{Type: "invalid_request_error", Message: "Invalid request body"}).write(w)
				return
			}
			a.locked(func() answer { return do(stripeRequest{stripeParams: stripeParams{r.Form}}) }).write(w)
		})
	}
}

func (a *stripeAPI) bySecret(r stripeRequest, do func(*stripeIntent) answer) answer {
	id, _, _ := strings.Cut(r.Get("client_secret"), "_secret_")
	if i := a.intents[id]; i != nil && i.secret == r.Get("client_secret") {
		return do(i)
	}
	return stripeMissing("intent", "payment_intent", id)
}

// confirmByPage confirms an intent from the buyer's browser. It rejects an intent that the merchant's server has to
// confirm.
func (a *stripeAPI) confirmByPage(r stripeRequest) answer {
	return a.bySecret(r, func(i *stripeIntent) answer {
		if !i.forBuyer() {
			return i.unexpected("This PaymentIntent waits for its server.")
		}
		return a.confirm(stripeRequest{stripeParams: r.stripeParams, pathID: i.number}, false)
	})
}
