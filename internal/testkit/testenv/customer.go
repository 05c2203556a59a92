package testenv

import (
	"context"
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"
)

const (
	minPause = 50 * time.Millisecond
	maxPause = 2 * time.Second
)

// Answer is what a customer got; Status 0: nothing.
type Answer struct {
	Status   int
	Body     string
	Code     string // of a problem
	Replayed bool

	retry string // what the problem says of a retry
	after time.Duration
}

// Again tells an answer after which a customer sends the same once more.
func (a Answer) Again() bool {
	switch {
	case a.Status == 0:
		return true
	case a.Code == "out_of_stock": // nobody waits for the next delivery
		return false
	case a.retry != "":
		return a.retry == "same_key"
	}
	return a.Status == http.StatusConflict || a.Status == http.StatusTooManyRequests || a.Status >= http.StatusInternalServerError
}

// Story is one idempotency key as its customer knows it: a request, and every
// answer to it.
type Story struct {
	Path, Key, OrderID string
	Amount             int64

	stage   *Stage
	body    string
	mu      sync.Mutex
	answers []Answer
}

// Begin makes a story of a request that has not been sent yet.
func (s *Stage) Begin(path, key, orderID string, amount int64, request map[string]any) *Story {
	body, err := json.Marshal(request)
	if err != nil {
		panic(err) // plain values only
	}
	return &Story{Path: path, Key: key, OrderID: orderID, Amount: amount, stage: s, body: string(body)}
}

// Charge is the request for a charge of an order.
func Charge(orderID, provider string, amount int64, currency string) map[string]any {
	request := map[string]any{
		"order_id": orderID, "provider": provider, "amount": amount, "currency": currency, "subject": "Tea and cups",
	}
	if provider == "stripe" {
		request["payment_method"] = "pm_card_visa"
	}
	return request
}

// Answers lists all that came of it so far, an Answer for each request.
func (s *Story) Answers() []Answer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return append([]Answer{}, s.answers...)
}

// Ends are the different answers that say how it ended: paid, or refused for good.
func (s *Story) Ends() []Answer {
	var ends []Answer
	seen := map[Answer]bool{}
	for _, a := range s.Answers() {
		end := Answer{Status: a.Status, Body: a.Body}
		if (a.Status == http.StatusCreated || a.Status == http.StatusPaymentRequired) && !seen[end] {
			seen[end] = true
			ends = append(ends, end)
		}
	}
	return ends
}

// Told tells whether it ended with a status.
func (s *Story) Told(status int) bool {
	for _, end := range s.Ends() {
		if end.Status == status {
			return true
		}
	}
	return false
}

// Request is one POST about an order.
type Request struct {
	OrderID     string
	Sent, Ended time.Time
	// Final is false if a server may have gone on with it after it ended.
	Final bool
}

// Requests lists every POST so far, cancellations included.
func (s *Stage) Requests() []Request {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.requests)
}

// Ask sends the request once.
func (s *Story) Ask(ctx context.Context, within time.Duration) Answer {
	sent := time.Now()
	got := s.stage.send(ctx, http.MethodPost, s.Path, s.Key, s.body, within)
	s.stage.mu.Lock()
	s.stage.requests = append(s.stage.requests, Request{OrderID: s.OrderID, Sent: sent, Ended: time.Now(), Final: !got.Again()})
	s.stage.mu.Unlock()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.answers = append(s.answers, got)
	return got
}

// Until asks until there is an answer that ends it, with growing pauses. Status
// 0: there was none within the patience.
func (s *Story) Until(ctx context.Context, each, patience time.Duration) Answer {
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	for wait := minPause; ; wait = min(2*wait, maxPause) {
		got := s.Ask(ctx, each)
		if !got.Again() {
			return got
		}
		pause := max(wait, min(got.after, maxPause))
		select {
		case <-ctx.Done():
			return Answer{}
		case <-time.After(pause/2 + rand.N(pause)): //nolint:gosec // jitter, guards nothing
		}
	}
}

// Paid tells whether payonce says that an order is paid.
func (s *Stage) Paid(ctx context.Context, orderID string, within time.Duration) bool {
	var order struct {
		Status string `json:"status"`
	}
	got := s.send(ctx, http.MethodGet, "/v1/orders/"+orderID, "", "", within)
	return got.Status == http.StatusOK && json.Unmarshal([]byte(got.Body), &order) == nil && order.Status == "paid"
}

// Cancel asks until payonce has cancelled an order, or says why it cannot.
func (s *Stage) Cancel(ctx context.Context, orderID string, each, patience time.Duration) Answer {
	story := &Story{Path: "/v1/orders/" + orderID + "/cancel", OrderID: orderID, stage: s}
	return story.Until(ctx, each, patience)
}

func (s *Stage) send(ctx context.Context, method, path, key, body string, within time.Duration) Answer {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, "http://"+s.balancer.Address()+path, strings.NewReader(body))
	if err != nil {
		panic(err) // our own address
	}
	// Without it net/http would send the request again by itself, unseen.
	request.GetBody = nil
	request.Header.Set("Authorization", "Bearer "+APIKey)
	request.Header.Set("Content-Type", "application/json")
	if key != "" {
		request.Header.Set("Idempotency-Key", key)
	}
	response, err := s.client.Do(request)
	if err != nil {
		return Answer{}
	}
	defer func() { _ = response.Body.Close() }()
	said, err := io.ReadAll(response.Body)
	if err != nil {
		return Answer{}
	}
	seconds, _ := strconv.Atoi(response.Header.Get("Retry-After"))
	got := Answer{
		Status: response.StatusCode, Body: string(said), after: time.Duration(seconds) * time.Second,
		Replayed: response.Header.Get("Idempotency-Replayed") == "true",
	}
	var problem struct {
		Code  string `json:"code"`
		Retry string `json:"retry"`
	}
	if got.Status >= http.StatusBadRequest && json.Unmarshal(said, &problem) == nil {
		got.Code, got.retry = problem.Code, problem.Retry
	}
	return got
}
