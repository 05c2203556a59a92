package operator

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/casetext"
)

// ErrCursor reports an invalid Query.After.
var ErrCursor = errors.New("invalid page cursor: start with the first page")

// pageTime limits how long fillPage searches when few rows match. After that, it returns a page that is not full.
const pageTime = 50 * time.Millisecond

// Query selects the rows of a list. An empty field matches all.
type Query struct {
	Merchant, Provider string
	// State is one of OrderStates, PaymentStates, RefundStates or CaseStates.
	State string
	// Kind applies only to cases.
	Kind string
	// From (inclusive) and Until (exclusive) limit the creation time.
	From, Until time.Time
	// Amounts filters by amount. It is ignored in the list of cases.
	Amounts AmountRange
	// After is Page.Next of the previous page.
	After string
	// Limit is the maximum number of rows on a page, from 1 to 1000.
	Limit int
}

// These states of a payment refine the statuses succeeded and failed. See PaymentLine.ShownAs.
const (
	stateRefunded = "refunded"
	stateClosed   = "closed"
)

// These are the values of Query.State for each list.
var (
	OrderStates = []string{
		"pending", "processing", "paid", "partially_refunded", "refunded", "closed", StateDisputed, StateOwed,
	}
	PaymentStates = []string{"processing", "pending", "succeeded", "failed", "in_doubt", StateDisputed, stateRefunded, stateClosed}
	RefundStates  = []string{"processing", "pending", "succeeded", "failed", "in_doubt"}
	CaseStates    = []string{"open", "resolved"}
)

// Day returns the start and end of a day, such as 2026-12-20, in a time zone.
func Day(text string, zone *time.Location) (from, until time.Time, err error) {
	date, err := time.Parse(time.DateOnly, text)
	if err != nil {
		return from, until, fmt.Errorf("%.20q is not a date: write it as 2026-12-20", text)
	}
	year, month, day := date.Date()
	return StartOfDay(year, month, day, zone), StartOfDay(year, month, day+1, zone), nil
}

// StartOfDay returns the first instant of a date, even if daylight saving time skips midnight on that date. As in
// time.Date, the day of the month may be out of range: 32 January is 1 February.
func StartOfDay(year int, month time.Month, day int, zone *time.Location) time.Time {
	start := time.Date(year, month, day, 0, 0, 0, 0, zone)
	if start.Day() != time.Date(year, month, day, 12, 0, 0, 0, time.UTC).Day() {
		_, start = start.ZoneBounds()
	}
	return start
}

// Page is a part of a list.
type Page[T any] struct {
	Rows []T
	// Next is the value to pass as Query.After to get the next page. It is empty on the last page. If few rows match,
	// a page may be short or empty and still not be the last.
	Next string
}

// OrderLine is an order in a list.
type OrderLine struct {
	ID       string `json:"order_id"`
	Merchant string `json:"merchant"`
	Status   string `json:"status"`
	Amount   int64  `json:"amount"`
	Currency string `json:"currency"`
	Refunded int64  `json:"refunded"`
	// Provider is where the order was paid or is being paid, or nil.
	Provider  *string   `json:"provider"`
	CreatedAt time.Time `json:"created_at"`
	UpdatedAt time.Time `json:"updated_at"`
	// With StateOwed, a row is the payment ChargeID. Owed and Amount are then its debt, and Provider is its provider.
	ChargeID string `json:"charge_id,omitempty"`
	Owed     int64  `json:"owed,omitempty"`
	// Deliverable and UndeliverableReason are as in Order.
	Deliverable         bool   `json:"deliverable"`
	UndeliverableReason string `json:"undeliverable_reason,omitempty"`
	Purchase
}

// PaymentLine is a charge or a refund in a list.
type PaymentLine struct {
	ID       string `json:"id"`
	OrderID  string `json:"order_id"`
	Merchant string `json:"merchant"`
	Status   string `json:"status"`
	Provider string `json:"provider"`
	Method   string `json:"method"`
	Amount   int64  `json:"amount"`
	Currency string `json:"currency"`
	// Number is the merchant reference, and TradeNo the provider transaction ID.
	Number  *string `json:"number"`
	TradeNo *string `json:"trade_no"`
	// ChargeID is the charge that a refund belongs to. It is nil for a charge.
	ChargeID       *string   `json:"charge_id"`
	FailureKind    *string   `json:"failure_kind"`
	FailureCode    *string   `json:"failure_code"`
	FailureMessage *string   `json:"failure_message"`
	CreatedAt      time.Time `json:"created_at"`
	UpdatedAt      time.Time `json:"updated_at"`
	// Submitted means that a pending charge waits for a voucher, bank transfer or bank debit to settle. Manual means
	// that a refund was paid outside the provider.
	Submitted bool `json:"submitted,omitempty"`
	Manual    bool `json:"manual,omitempty"`
	// Reason is why a refund was made.
	Reason string `json:"reason,omitempty"`
	// Refunded is how much of a charge has been refunded.
	Refunded int64 `json:"refunded,omitempty"`
	// Held says why this payment matches no request.
	Held string `json:"held,omitempty"`
	// AmountUnknown means that the provider gave no amount, so that Amount is only that of the request.
	AmountUnknown bool `json:"amount_unknown,omitempty"`
	// ShownAs is Status, except that a fully refunded charge is "refunded", a replaced one is "closed", and a held one
	// is "unmatched".
	ShownAs string `json:"shown_as"`
	Purchase
}

// derive fills in the fields that follow from the others, so that pages, commands and exports agree.
func (p *PaymentLine) derive() {
	if p.ChargeID == nil {
		p.Refunded = p.ChargeRefunded
	}
	switch p.ShownAs = p.Status; {
	case p.Refunded >= p.Amount && !p.AmountUnknown:
		p.ShownAs = stateRefunded
	case p.Held != "":
		p.ShownAs = "unmatched"
	case orEmpty(p.FailureCode) == casetext.Replaced:
		p.ShownAs = stateClosed
	}
}

const (
	listOrdersSQL = `
	SELECT payments.operator_orders(p_merchant => nullif($1::text, ''), p_status => nullif($2::text, ''), p_provider => nullif($3::text, ''),
		       p_from => $4::timestamptz, p_until => $5::timestamptz, p_after => $6::jsonb, p_limit => $7::int, p_amounts => $8::jsonb)`
	listMovementsSQL = `
		SELECT payments.operator_movements(p_kind => $9::text, p_merchant => nullif($1::text, ''), p_status => nullif($2::text, ''),
		       p_provider => nullif($3::text, ''), p_from => $4::timestamptz, p_until => $5::timestamptz, p_after => $6::jsonb, p_limit => $7::int,
		       p_amounts => $8::jsonb)`
)

// Orders lists orders, the newest first.
func (d *Desk) Orders(ctx context.Context, q Query) (Page[OrderLine], error) {
	page, err := fillPage[OrderLine](ctx, d, "list the orders", listOrdersSQL, q, q.Amounts.encode())
	if err == nil {
		err = d.addDeliveries(ctx, page.Rows)
	}
	if err != nil {
		return page, err
	}
	return page, addPurchases(ctx, d, page.Rows, func(o *OrderLine) (PurchaseKey, *Purchase) {
		return PurchaseKey{Merchant: o.Merchant, OrderID: o.ID}, &o.Purchase
	})
}

// Payments lists charges, the newest first.
func (d *Desk) Payments(ctx context.Context, q Query) (Page[PaymentLine], error) {
	return d.listMovements(ctx, "list the payments", "charge", q)
}

// Refunds lists refunds, the newest first.
func (d *Desk) Refunds(ctx context.Context, q Query) (Page[PaymentLine], error) {
	return d.listMovements(ctx, "list the refunds", "refund", q)
}

func (d *Desk) listMovements(ctx context.Context, doing, kind string, q Query) (Page[PaymentLine], error) {
	page, err := fillPage[PaymentLine](ctx, d, doing, listMovementsSQL, q, q.Amounts.encode(), kind)
	if err != nil {
		return page, err
	}
	err = addPurchases(ctx, d, page.Rows, func(m *PaymentLine) (PurchaseKey, *Purchase) {
		return PurchaseKey{m.Merchant, m.OrderID, cmp.Or(orEmpty(m.ChargeID), m.ID)}, &m.Purchase
	})
	for i := range page.Rows {
		page.Rows[i].derive()
	}
	return page, err
}

// fillPage queries until the page is full, the list ends or pageTime has passed.
func fillPage[T any](ctx context.Context, d *Desk, doing, sql string, q Query, more ...any) (Page[T], error) {
	page := Page[T]{Next: q.After, Rows: []T{}}
	if !d.payments {
		return page, ErrNoPayments
	}
	for start, limit := time.Now(), q.Limit; ; {
		q.After, q.Limit = page.Next, limit-len(page.Rows)
		rows, next, err := queryPage[T](ctx, d, sql, q, more...)
		if err != nil {
			return page, fmt.Errorf("%s: %w", doing, err)
		}
		page.Rows, page.Next = append(page.Rows, rows...), next
		if next == "" || len(page.Rows) >= limit || time.Since(start) > pageTime {
			return page, nil
		}
	}
}

func queryPage[T any](ctx context.Context, d *Desk, sql string, q Query, more ...any) (rows []T, next string, err error) {
	var after *string // Bytes would be sent as bytea with default_query_exec_mode=exec.
	if q.After != "" {
		cursor, err := base64.RawURLEncoding.DecodeString(q.After)
		if err != nil || !json.Valid(cursor) {
			return nil, "", ErrCursor
		}
		after = new(string(cursor))
	}
	args := append([]any{q.Merchant, q.State, q.Provider, orNull(q.From), orNull(q.Until), after, q.Limit}, more...)
	var found struct {
		Rows []T             `json:"rows"`
		Next json.RawMessage `json:"next"`
	}
	if err := d.pool.QueryRow(ctx, sql, args...).Scan(&found); err != nil {
		return nil, "", err
	}
	if string(found.Next) != "null" {
		next = base64.RawURLEncoding.EncodeToString(found.Next)
	}
	return found.Rows, next, nil
}

func orNull(at time.Time) *time.Time {
	if at.IsZero() {
		return nil
	}
	return &at
}
