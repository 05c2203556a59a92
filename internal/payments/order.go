package payments

import (
	"context"
	"encoding/base32"
	"errors"
	"fmt"
	"time"

	"github.com/google/uuid"
	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// OrderRequest is a client's request to store an order, validated.
type OrderRequest struct {
	Guard   guard.Request
	OrderID string
	Money   money.Money
	Items   []OrderItem
	// ExpiresAt is when the order closes if it is not paid; zero: never.
	ExpiresAt time.Time
}

// OrderItem is one line of an order.
type OrderItem struct {
	SKU      string `json:"sku"`
	Quantity int64  `json:"quantity"`
}

// CreateOrder stores an order with the response to it, in one round trip.
func (s *Service) CreateOrder(ctx context.Context, request OrderRequest, response guard.Response) (Result, error) {
	headers, err := guard.EncodeHeaders(response.Headers)
	if err != nil {
		return Result{}, err
	}
	skus, quantities := make([]string, len(request.Items)), make([]int64, len(request.Items))
	for i, item := range request.Items {
		skus[i], quantities[i] = item.SKU, item.Quantity
	}
	var expiresAt *time.Time
	if !request.ExpiresAt.IsZero() {
		expiresAt = &request.ExpiresAt
	}
	var columns guard.Columns
	err = s.db.QueryRow(ctx, createOrderSQL, request.Guard.Scope, request.Guard.Key, request.Guard.Path,
		request.Guard.Hash, request.OrderID, request.Money.Amount, request.Money.Currency, skus, quantities,
		response.Status, headers, response.Body, s.limits.TTL, expiresAt, request.Guard.Scope).Scan(columns.Targets()...)
	if err != nil {
		return s.busyOr(ctx, err, "create order "+request.OrderID)
	}
	result := resultOf(columns.Result())
	outcome := result.Outcome
	if outcome == guard.Completed {
		outcome = guard.Claimed // claimed and completed in one
	}
	s.metrics.Claim(metrics.Order, string(outcome))
	return result, nil
}

// orderOf scans what the functions for orders return.
func orderOf(row interface{ Scan(into ...any) error }) (Order, error) {
	var o Order
	var expiresAt, cancelledAt *time.Time
	err := row.Scan(&o.ID, &o.Money.Amount, &o.Money.Currency, &o.Status, &o.PaidChargeID, &o.OpenChargeID, &o.Refunded, &o.Disputed,
		&expiresAt, &cancelledAt, &o.CreatedAt, &o.UpdatedAt)
	if expiresAt != nil {
		o.ExpiresAt = *expiresAt
	}
	if cancelledAt != nil {
		o.CancelledAt = *cancelledAt
	}
	return o, err
}

// Order returns an order of the merchant in its present state.
func (s *Service) Order(ctx context.Context, merchant, orderID string) (Order, error) {
	order, err := orderOf(s.db.QueryRow(ctx, getOrderSQL, merchant, orderID))
	if errors.Is(err, pgx.ErrNoRows) {
		err = ErrNotFound
	}
	if err != nil {
		return Order{}, fmt.Errorf("read order %s: %w", orderID, err)
	}
	return order, nil
}

// OrderFilter says which orders to list; an empty field is no condition.
type OrderFilter struct {
	From, Before time.Time
	// BeforeID is the last order of the page before, created at Before.
	BeforeID         string
	Status, Provider string
	Limit            int
}

// Orders lists orders of the merchant, newest first.
func (s *Service) Orders(ctx context.Context, merchant string, f OrderFilter) ([]Order, error) {
	var from, before *time.Time
	if !f.From.IsZero() {
		from = &f.From
	}
	if !f.Before.IsZero() {
		before = &f.Before
	}
	ctx, cancel := context.WithTimeout(ctx, beginTime)
	defer cancel()
	rows, err := s.pool.Query(ctx, listOrdersSQL, merchant, from, before, f.BeforeID, f.Status, f.Provider, f.Limit)
	if err != nil {
		return nil, fmt.Errorf("list orders: %w", err)
	}
	found, err := pgx.CollectRows(rows, func(row pgx.CollectableRow) (Order, error) { return orderOf(row) })
	if err != nil {
		return nil, fmt.Errorf("list orders: %w", err)
	}
	return found, nil
}

// CancelOrder ends an order for its merchant: Closed, Closing, OrderPaid, OrderUnknown or
// OrderBusy. Repeating it is harmless.
func (s *Service) CancelOrder(ctx context.Context, merchant, orderID string) (guard.Outcome, error) {
	var outcome guard.Outcome
	err := s.db.QueryRow(ctx, cancelOrderSQL, merchant, orderID).Scan(&outcome)
	if err != nil {
		result, err := s.busyOr(ctx, err, "cancel order "+orderID)
		return result.Outcome, err
	}
	return outcome, nil
}

// NewOrderID makes an order number that every provider takes: 27 letters and
// digits, growing with time.
func NewOrderID() (string, error) {
	id, err := uuid.NewV7()
	if err != nil {
		return "", fmt.Errorf("make an order id: %w", err)
	}
	return "o" + base32.HexEncoding.WithPadding(base32.NoPadding).EncodeToString(id[:]), nil
}
