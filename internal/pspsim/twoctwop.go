package pspsim

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync/atomic"
	"time"

	"github.com/golang-jwt/jwt/v5"
)

const twoctwopName = "2c2p"

const (
	twoctwopPath     = "/2c2p"
	maxTwoCTwoPBytes = 1 << 20
)

// twoctwopZone is the time zone of the timestamps in 2C2P's API. 2C2P is based in Singapore.
var twoctwopZone = time.FixedZone("SGT", 8*60*60)

// twoctwopAPI simulates two of 2C2P's APIs for one merchant: the payment gateway 4.3, and payment maintenance,
// which handles refunds and voids. Page names in comments are relative to developer.2c2p.com/docs/.
type twoctwopAPI struct {
	*Simulator
	invoices map[*trade]*twoctwopInvoice // guarded by the simulator's lock
	// rejected has the rejected refund requests, by invoiceNo and idempotencyID. The same lock guards it.
	rejected map[[2]string]twoctwopRejection
	rules    atomic.Pointer[CardRules]
}

func newTwoCTwoP(s *Simulator) *twoctwopAPI {
	a := &twoctwopAPI{Simulator: s, invoices: map[*trade]*twoctwopInvoice{}}
	a.rejected = map[[2]string]twoctwopRejection{}
	a.rules.Store(&CardRules{NullInvoiceNo: true})
	return a
}

func (a *twoctwopAPI) routes(mux *http.ServeMux) {
	// The routes are also served without the path prefix.
	for _, base := range []string{twoctwopPath, ""} {
		mux.HandleFunc("POST "+base+"/payment/4.3/paymentToken", a.authentic(opCharge, a.paymentToken))
		mux.HandleFunc("POST "+base+"/payment/4.3/paymentInquiry", a.authentic(opQuery, a.paymentInquiry))
		mux.HandleFunc("POST "+base+"/PaymentAction/2.0/action", a.maintain)
	}
}

// twoctwopClaims are the fields of a token's payload.
type twoctwopClaims map[string]any

func (c twoctwopClaims) text(name string) string {
	text, _ := c[name].(string)
	return text
}

// twoctwopEnvelope is the body of requests, responses and webhooks.
type twoctwopEnvelope struct {
	Payload string `json:"payload"`
}

// authentic verifies a request, and then runs it with any fault that is armed
// for it.
func (a *twoctwopAPI) authentic(op string, do func(twoctwopClaims) answer) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		a.count(twoctwopName, op)
		body, err := io.ReadAll(http.MaxBytesReader(w, r.Body, maxTwoCTwoPBytes))
		if err != nil {
			w.WriteHeader(http.StatusRequestEntityTooLarge)
			return
		}
		claims, refused, ok := a.open(body)
		if !ok {
			refused.write(w)
			return
		}
		a.respond(w, r, call{
			provider: twoctwopName, op: op, systemError: a.rejection("0999", "System error"),
			refused:   a.rejection("9059", "Payment channel unauthorized"),
			suspended: a.rejection("9059", "Payment channel unauthorized"),
			rejected:  func(f Fault) answer { return a.rejection(f.Code, cmp.Or(f.Message, "Request rejected"))() },
			do:        func() answer { return do(claims) },
		})
	}
}

// open verifies a request's token, which is signed by HS256 with the merchant's secret key (json-web-tokens-jwt). If
// the token is invalid, the error response is unsigned, because the merchant has not been identified.
func (a *twoctwopAPI) open(body []byte) (twoctwopClaims, answer, bool) {
	var envelope twoctwopEnvelope
	if err := json.Unmarshal(body, &envelope); err != nil || envelope.Payload == "" {
		return nil, twoctwopUnsigned("9900", "Unable to decrypt the payload"), false
	}
	claims := jwt.MapClaims{}
	_, err := jwt.ParseWithClaims(envelope.Payload, claims, func(*jwt.Token) (any, error) {
		return []byte(a.options.Keys.TwoCTwoPSecretKey), nil
	}, jwt.WithValidMethods([]string{jwt.SigningMethodHS256.Alg()}), jwt.WithJSONNumber())
	switch {
	case errors.Is(err, jwt.ErrTokenMalformed):
		return nil, twoctwopUnsigned("9900", "Unable to decrypt the payload"), false
	case err != nil:
		return nil, twoctwopUnsigned("9042", "Hash value mismatch"), false
	case claims["merchantID"] != a.options.Keys.TwoCTwoPMerchantID:
		return nil, twoctwopUnsigned("9007", "Invalid merchant"), false
	}
	return twoctwopClaims(claims), answer{}, true
}

func (a *twoctwopAPI) token(c twoctwopClaims) (string, error) {
	token, err := jwt.NewWithClaims(jwt.SigningMethodHS256, jwt.MapClaims(c)).
		SignedString([]byte(a.options.Keys.TwoCTwoPSecretKey))
	if err != nil {
		return "", fmt.Errorf("sign a token: %w", err)
	}
	return token, nil
}

func (a *twoctwopAPI) rejection(code, description string) func() answer {
	return func() answer {
		if a.rules.Load().UnsignedErrors {
			return twoctwopUnsigned(code, description)
		}
		return a.signed(twoctwopClaims{"respCode": code, "respDesc": description})
	}
}

func (a *twoctwopAPI) signed(c twoctwopClaims) answer {
	token, err := a.token(c)
	if err != nil {
		return answer{status: http.StatusInternalServerError}
	}
	return twoctwopJSON(twoctwopEnvelope{token})
}

func twoctwopUnsigned(code, description string) answer {
	return twoctwopJSON(map[string]string{"respCode": code, "respDesc": description})
}

func twoctwopJSON(content any) answer {
	body, err := json.Marshal(content)
	if err != nil {
		return answer{status: http.StatusInternalServerError}
	}
	return answer{status: http.StatusOK, header: http.Header{"Content-Type": {"application/json; charset=utf-8"}}, body: body}
}
