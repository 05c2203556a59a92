// Package unguarded is a charge handler without a guard. It demonstrates the failures that payonce prevents.
//
// It is written as carefully as a handler without idempotency keys can be: the
// order is stored before the provider is called and the result after, both
// durably. But each request creates a new order, so a retry charges the buyer
// again.
package unguarded

import (
	"context"
	_ "embed" // the schema
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// maxBody bounds a request body, in bytes.
	maxBody = 64 << 10
	// deadline bounds a call to the provider.
	deadline = 30 * time.Second
	// recordTime bounds the database call that stores the result.
	recordTime = 5 * time.Second

	jsonType     = "application/json"
	notACharge   = "the body is not a charge"
	recordFailed = "the database is away; the charge may have been made"
)

//go:embed schema.sql
var schema string

const (
	insertOrderSQL = `INSERT INTO unguarded.orders (order_id, reference, provider, amount, currency, status)
VALUES ($1::text, $2::text, $3::text, $4::bigint, $5::text, 'processing') RETURNING created_at`
	// The order is updated only while it is processing, because a webhook may
	// have updated it first.
	updateOrderSQL = `UPDATE unguarded.orders SET status = $2::text, trade_no = $3::text, updated_at = clock_timestamp()
 WHERE order_id = $1::text AND status = 'processing'`
)

// Statements lists the SQL statements that the handler runs before and after the
// provider call, so that each new connection can prepare them.
func Statements() []string { return []string{insertOrderSQL, updateOrderSQL} }

// Install creates the shop's tables in the schema "unguarded", unless they exist. The role payonce_app must exist.
func Install(ctx context.Context, db interface {
	Exec(ctx context.Context, sql string, arguments ...any) (pgconn.CommandTag, error)
}) error {
	if _, err := db.Exec(ctx, schema); err != nil {
		return fmt.Errorf("make the table of the unguarded handler: %w", err)
	}
	return nil
}

type handler struct {
	pool      *pgxpool.Pool
	providers map[string]psp.Provider
}

// New makes the handler. It takes the body of POST /v1/charges on any path and
// responds with the same fields.
func New(pool *pgxpool.Pool, providers ...psp.Provider) http.Handler {
	byName := make(map[string]psp.Provider, len(providers))
	for _, provider := range providers {
		byName[provider.Name()] = provider
	}
	return &handler{pool: pool, providers: byName}
}

// charge is the body of both the request and the response. ChargeID and the fields after it appear only in the
// response.
type charge struct {
	// In a request, OrderID is the client's order ID. In a response, it is the order number that was sent to the
	// provider.
	OrderID       string    `json:"order_id"`
	Provider      string    `json:"provider"`
	Amount        int64     `json:"amount"`
	Currency      string    `json:"currency"`
	Method        string    `json:"method,omitempty"`
	PaymentMethod string    `json:"payment_method,omitempty"`
	Subject       string    `json:"subject,omitempty"`
	ChargeID      string    `json:"charge_id,omitempty"`
	Status        string    `json:"status,omitempty"`
	TradeNo       string    `json:"trade_no,omitempty"`
	CreatedAt     time.Time `json:"created_at,omitzero"`
}

func (h *handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	var c charge
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxBody)).Decode(&c); err != nil {
		http.Error(w, notACharge, http.StatusBadRequest)
		return
	}
	orderID := payments.NewOrderID()
	provider, request, err := h.prepare(c, orderID)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	err = h.pool.QueryRow(r.Context(), insertOrderSQL, orderID, c.OrderID, c.Provider, c.Amount, c.Currency).
		Scan(&c.CreatedAt)
	if err != nil {
		http.Error(w, "the database is away; nothing was charged", http.StatusServiceUnavailable)
		return
	}
	result := h.charge(r.Context(), provider, request)
	if err := h.record(r.Context(), orderID, result); err != nil {
		http.Error(w, recordFailed, http.StatusInternalServerError)
		return
	}
	status, body, err := answer(c, orderID, result)
	if err != nil {
		http.Error(w, "the answer could not be written", http.StatusInternalServerError)
		return
	}
	w.Header().Set("Content-Type", jsonType)
	w.Header().Set("Cache-Control", "no-store")
	w.WriteHeader(status)
	_, _ = w.Write(body)
}

// prepare validates a client's charge and builds the request to its provider.
func (h *handler) prepare(c charge, orderID string) (psp.Provider, psp.ChargeRequest, error) {
	provider, ok := h.providers[c.Provider]
	if !ok {
		return nil, psp.ChargeRequest{}, errors.New("provider names no provider")
	}
	if _, err := money.Exponent(c.Currency); err != nil || c.Amount <= 0 {
		return nil, psp.ChargeRequest{}, errors.New("amount and currency are not an amount of money")
	}
	request := psp.ChargeRequest{
		Number: orderID, Mark: psp.Mark{OrderID: orderID}, Money: money.Money{Amount: c.Amount, Currency: c.Currency},
		Subject: c.Subject, Method: c.Method,
	}
	if c.PaymentMethod != "" {
		request.Fields = map[string]string{"payment_method": c.PaymentMethod}
	}
	return provider, request, provider.Validate(request)
}

// charge calls the provider. A client that disconnects does not cancel the call.
func (h *handler) charge(ctx context.Context, provider psp.Provider, request psp.ChargeRequest) psp.ChargeResult {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), deadline)
	defer cancel()
	return provider.Charge(ctx, request)
}

func (h *handler) record(ctx context.Context, orderID string, result psp.ChargeResult) error {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), recordTime)
	defer cancel()
	if _, err := h.pool.Exec(ctx, updateOrderSQL, orderID, result.Verdict.String(), result.TradeNo); err != nil {
		return fmt.Errorf("record the result of order %s: %w", orderID, err)
	}
	return nil
}

// answer returns the status and body of the HTTP response for a provider's
// result.
func answer(c charge, orderID string, result psp.ChargeResult) (int, []byte, error) {
	status := http.StatusBadGateway
	switch result.Verdict {
	case psp.Succeeded, psp.Pending:
		status = http.StatusCreated
	case psp.Terminal:
		status = http.StatusPaymentRequired
	case psp.InDoubt:
		status = http.StatusGatewayTimeout
	case psp.Transient, psp.NotFound:
	}
	c.OrderID, c.ChargeID, c.Status, c.TradeNo = orderID, orderID, result.Verdict.String(), result.TradeNo
	body, err := json.Marshal(c)
	if err != nil {
		return 0, nil, fmt.Errorf("encode the answer for order %s: %w", orderID, err)
	}
	return status, body, nil
}
