package verify

import (
	"bytes"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/payonce/payonce/internal/httpserver"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// maxResponse limits a response body, in bytes. It is large enough for a server's metrics.
const maxResponse = 8 << 20

// client follows no redirects, because the providers' webhook senders do not follow them either.
var client = &http.Client{
	Timeout: stepTimeout, CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
}

// server calls the API of the running payonce server.
type server struct{ url, apiKey string }

type request struct {
	method, path, key string
	body              map[string]any
}

type response struct {
	status int
	header http.Header
	body   []byte
}

// These types decode the API's responses. A movement is a charge or a refund.
type (
	order struct {
		Status       string `json:"status"`
		Amount       int64  `json:"amount"`
		Refunded     int64  `json:"refunded"`
		PaidChargeID string `json:"paid_charge_id"`
		OpenChargeID string `json:"open_charge_id"`
	}
	movement struct {
		ChargeID    string            `json:"charge_id"`
		OrderID     string            `json:"order_id"`
		Method      string            `json:"method"`
		Status      string            `json:"status"`
		Amount      int64             `json:"amount"`
		Currency    string            `json:"currency"`
		TradeNo     string            `json:"trade_no"`
		Number      string            `json:"number"`
		NextAction  map[string]string `json:"next_action"`
		FailureCode string            `json:"failure_code"`
		CreatedAt   time.Time         `json:"created_at"`
	}
)

// trade returns the fields that identify this charge in a call to its provider.
func (m movement) trade() psp.Trade {
	return psp.Trade{
		Number: m.Number, Mark: psp.Mark{ChargeID: m.ChargeID, OrderID: m.OrderID}, Method: m.Method,
		Money: money.Money{Amount: m.Amount, Currency: m.Currency}, TradeNo: m.TradeNo, StartedAt: m.CreatedAt,
	}
}

// apiError is a response other than 2xx. Its Code is empty if it does not come from payonce.
type apiError struct {
	httpserver.Problem

	ProviderCode    string `json:"provider_code"`
	ProviderMessage string `json:"provider_message"`
}

func (e *apiError) Error() string {
	text := fmt.Sprintf("the server responds %d %s", e.Status, e.Code)
	if e.ProviderCode == "" {
		text += " " + e.Detail
	}
	return strings.TrimSpace(text + " " + e.ProviderMessage)
}

func hasCode(err error, code string) bool {
	refusal, ok := errors.AsType[*apiError](err)
	return ok && refusal.Code == code
}

// exchange sends one request. A response other than 2xx comes with an *apiError.
func exchange(ctx context.Context, method, url string, header http.Header, body []byte) (response, error) {
	sent, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return response{}, fmt.Errorf("build the request: %w", err)
	}
	sent.Header = header
	received, err := client.Do(sent)
	if err != nil {
		return response{}, err
	}
	defer func() { _ = received.Body.Close() }()
	got := response{status: received.StatusCode, header: received.Header}
	if got.body, err = io.ReadAll(io.LimitReader(received.Body, maxResponse)); err != nil || got.status/100 == 2 {
		return got, err
	}
	refusal := &apiError{}
	_ = json.Unmarshal(got.body, refusal) // a proxy's error page leaves it empty
	refusal.Status = got.status
	return got, refusal
}

// call sends a request and retries it as a shop should. It does not retry after a rejection by the
// provider, because a wrong setting is the usual cause.
func (s server) call(ctx context.Context, r request, into any) (got response, err error) {
	header := http.Header{"Authorization": {"Bearer " + s.apiKey}}
	var body []byte
	if r.body != nil {
		header["Idempotency-Key"], header["Content-Type"] = []string{r.key}, []string{"application/json"}
		if body, err = json.Marshal(r.body); err != nil {
			return got, fmt.Errorf("encode the request: %w", err)
		}
	}
	_, _ = poll(ctx, time.Second, stepTimeout, func() (bool, error) {
		got, err = exchange(ctx, r.method, s.url+r.path, header, body)
		refusal, refused := errors.AsType[*apiError](err)
		return !refused || refusal.Retry != httpserver.RetrySameKey || refusal.Code == "provider_rejected", nil
	})
	if err == nil && into != nil {
		if err = json.Unmarshal(got.body, into); err != nil {
			err = fmt.Errorf("the response is not payonce's: %w", err)
		}
	}
	return got, err
}

func newPost(path string, body map[string]any) request {
	return request{method: http.MethodPost, path: path, key: rand.Text(), body: body}
}

func get[T any](ctx context.Context, s server, path string) (found T, err error) {
	_, err = s.call(ctx, request{method: http.MethodGet, path: path}, &found)
	return found, err
}
