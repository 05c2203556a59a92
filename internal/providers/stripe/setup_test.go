package stripe_test

import (
	"crypto/sha256"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/stripe"
	"github.com/payonce/payonce/internal/pspsim"
	"github.com/payonce/payonce/internal/testkit/psptest"
)

// simulatedConfig returns the configuration of the simulator's account.
func simulatedConfig(t *testing.T) stripe.Config {
	t.Helper()
	made := psptest.Keys(t)
	return stripe.Config{SecretKey: made.StripeSecretKey, WebhookSecret: made.StripeWebhookSecret}
}

// setup makes the adapter and the simulator that it talks to. No webhooks are
// sent unless a test enables them.
func setup(t *testing.T, change func(*stripe.Config, *pspsim.Options)) (*stripe.Provider, *pspsim.Simulator, *httptest.Server) {
	t.Helper()
	options := pspsim.Options{Keys: psptest.Keys(t), Quiet: true, Account: pspsim.Account{ManagedPayments: true}}
	config := simulatedConfig(t)
	if change != nil {
		change(&config, &options)
	}
	simulator, server := psptest.Simulate(t, options)
	if config.BaseURL == "" {
		config.BaseURL = server.URL + "/stripe"
	}
	provider, err := stripe.New(config)
	require.NoError(t, err)
	return provider, simulator, server
}

// told is a response from the fake Stripe.
type told struct {
	status   int
	body     string
	replayed bool
}

// asked is a request that the fake Stripe received.
type asked struct {
	call string // method and path
	key  string // Idempotency-Key
	auth string
	form url.Values
}

// server is a fake Stripe that gives fixed responses and records the requests.
// It finds the response by method and path. If there are several, it gives each
// once and then repeats the last one.
type server struct {
	provider *stripe.Provider
	address  string
	mu       sync.Mutex
	answers  map[string][]told
	got      []asked
}

func (s *server) requests() []asked {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.got)
}

func (s *server) calls() []string {
	var calls []string
	for _, each := range s.requests() {
		calls = append(calls, each.call)
	}
	return calls
}

func (s *server) next(call asked) (told, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.got = append(s.got, call)
	queue := s.answers[call.call]
	if len(queue) == 0 {
		return told{}, false
	}
	if len(queue) > 1 {
		s.answers[call.call] = queue[1:]
	}
	return queue[0], true
}

func newServer(t *testing.T, answers map[string][]told) *server {
	t.Helper()
	s := &server{answers: answers}
	listening := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = r.ParseForm()
		answer, ok := s.next(asked{
			call: r.Method + " " + r.URL.Path, key: r.Header.Get("Idempotency-Key"), auth: r.Header.Get("Authorization"), form: r.Form,
		})
		if !ok {
			w.WriteHeader(http.StatusTeapot)
			return
		}
		if answer.status == 0 { // the connection breaks
			panic(http.ErrAbortHandler)
		}
		w.Header().Set("Content-Type", "application/json")
		if answer.replayed {
			w.Header().Set("Idempotent-Replayed", "true")
		}
		w.WriteHeader(answer.status)
		_, _ = io.WriteString(w, answer.body)
	}))
	t.Cleanup(listening.Close)
	s.address = listening.URL
	config := simulatedConfig(t)
	config.BaseURL = listening.URL
	provider, err := stripe.New(config)
	require.NoError(t, err)
	s.provider = provider
	return s
}

const (
	creates  = "POST /v1/payment_intents"
	lists    = "GET /v1/payment_intents"
	reads    = "GET /v1/payment_intents/pi_1"
	confirms = "POST /v1/payment_intents/pi_1/confirm"
	cancels  = "POST /v1/payment_intents/pi_1/cancel"
	// confirmsNext confirms the intent that follows pi_1.
	confirmsNext = "POST /v1/payment_intents/pi_2/confirm"
	refunds      = "POST /v1/refunds"
	readsRefund  = "GET /v1/refunds/re_1"
	listsRef     = "GET /v1/refunds"
)

// first is the ID of order-1's first charge, and metadata is the metadata of
// its intent.
var (
	first    = chargeID("order-1", 1)
	metadata = `{"order_id":"order-1","charge_id":"` + first + `"}`
)

// chargeID returns the ID of an order's n-th charge.
func chargeID(orderID string, n int) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s/%d", orderID, n))
	return fmt.Sprintf("ch_%x", sum[:16])
}

// intent is a payment intent of order-1's first charge, for 10.00 USD.
func intent(status string, more ...string) told {
	return told{status: http.StatusOK, body: intentJSON("pi_1", status, more...)}
}

func intentJSON(id, status string, more ...string) string {
	received := 0
	if status == "succeeded" {
		received = 1000
	}
	return fmt.Sprintf(`{"id":%q,"object":"payment_intent","amount":1000,"amount_received":%d,"currency":"usd","status":%q,
		"client_secret":"pi_1_secret_x","metadata":%s%s}`,
		id, received, status, metadata, strings.Join(append([]string{""}, more...), ","))
}

func list(items ...string) told {
	return told{status: http.StatusOK, body: `{"object":"list","has_more":false,"data":[` + strings.Join(items, ",") + `]}`}
}

func problem(status int, kind, code string) told {
	body := fmt.Sprintf(`{"error":{"type":%q,"message":"told"`, kind)
	if code != "" {
		body += fmt.Sprintf(`,"code":%q`, code)
	}
	return told{status: status, body: body + "}}"}
}

func again(answer told) told {
	answer.replayed = true
	return answer
}

func usd(cents int64) money.Money { return money.Money{Amount: cents, Currency: "USD"} }

func order(id string, cents int64) psp.ChargeRequest {
	return charge(psp.ChargeRequest{
		Mark: psp.Mark{OrderID: id}, Money: usd(cents), Fields: map[string]string{"payment_method": "pm_card_visa"},
	}, 1)
}

// charge turns a request into the n-th charge of its order.
func charge(request psp.ChargeRequest, n int) psp.ChargeRequest {
	request.Mark.ChargeID = chargeID(request.Mark.OrderID, n)
	request.Number = request.Mark.ChargeID
	return request
}

// by sets a request's payment method.
func by(method string, request psp.ChargeRequest) psp.ChargeRequest {
	request.Method = method
	switch method {
	case "element":
		request.Fields = nil
	case "checkout":
		request.Fields = map[string]string{"return_url": "https://shop.example/thanks"}
	}
	return request
}

func payingWith(request psp.ChargeRequest, method string) psp.ChargeRequest {
	request.Fields = map[string]string{"payment_method": method}
	return request
}

func trade(id string, cents int64) psp.Trade {
	return tradeOf(order(id, cents))
}

func tradeOf(request psp.ChargeRequest) psp.Trade {
	return psp.Trade{Number: request.Number, Mark: request.Mark, Money: request.Money, Method: request.Method, StartedAt: time.Now()}
}

func refundOf(id string, cents int64) psp.RefundRequest {
	return psp.RefundRequest{Trade: trade("order-1", 1000), RefundID: id, Money: usd(cents), Reason: "returned"}
}
