package payments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Kind tells charges from refunds.
type Kind string

// The kinds of a movement.
const (
	Charge Kind = "charge"
	Refund Kind = "refund"
)

// Status is where a movement stands.
type Status string

// The statuses of a movement.
const (
	Processing Status = "processing"
	Pending    Status = "pending"
	Succeeded  Status = "succeeded"
	Failed     Status = "failed"
	InDoubt    Status = "in_doubt"
)

// Movement is one trade or one refund at a provider, as its merchant may see it.
type Movement struct {
	ID      string
	Kind    Kind
	OrderID string
	// ChargeID is the charge whose money goes back; empty for a charge.
	ChargeID string
	Provider string
	// Number is ours at the provider.
	Number         string
	Method         string
	Money          money.Money
	Status         Status
	TradeNo        string
	Next           map[string]string
	PayableUntil   time.Time
	FailureCode    string
	FailureMessage string
	CreatedAt      time.Time
	UpdatedAt      time.Time

	// charge is what a refund's provider needs to find its charge.
	charge *Movement
}

// Respond writes the response to be stored for a charge or refund that has ended:
// pending, succeeded or failed.
type Respond func(Movement) (guard.Response, error)

// Movement returns a charge or refund of the merchant in its present state.
func (s *Service) Movement(ctx context.Context, merchant string, kind Kind, id string) (Movement, error) {
	var found movementColumns
	if err := s.db.QueryRow(ctx, getMovementSQL, merchant, id, string(kind)).Scan(found.targets()...); err != nil {
		return Movement{}, fmt.Errorf("read %s %s: %w", kind, id, err)
	}
	movement := found.movement()
	if movement.ID == "" {
		return Movement{}, fmt.Errorf("%s %s: %w", kind, id, ErrNotFound)
	}
	return movement, nil
}

// trade names the trade of a charge.
func (m Movement) trade() psp.Trade {
	return psp.Trade{
		Number: m.Number, Mark: psp.Mark{ChargeID: m.ID, OrderID: m.OrderID}, Money: m.Money, Method: m.Method,
		TradeNo: m.TradeNo, StartedAt: m.CreatedAt, ExpiresAt: m.PayableUntil,
	}
}

func (m Movement) refund(reason string) psp.RefundRequest {
	request := psp.RefundRequest{RefundID: m.Number, Money: m.Money, Reason: reason}
	if m.charge != nil {
		request.Trade = m.charge.trade()
	}
	return request
}

// decide takes over the provider's verdict.
func (m *Movement) decide(status Status, result psp.Result) {
	m.Status, m.TradeNo = status, result.TradeNo
	if m.Kind == Charge {
		m.Next = result.Next
		if !result.PayableUntil.IsZero() {
			m.PayableUntil = result.PayableUntil
		}
	}
	m.FailureCode, m.FailureMessage = "", "" // of an earlier doubt
	if status == Failed {
		m.FailureCode, m.FailureMessage = result.Code, result.Message
	}
}

// absent stands for a provider that is not configured any more: no refund gets to
// it, and nobody can ask what became of an earlier one.
type absent struct{ psp.Provider }

var errAbsent = errors.New("the provider is no longer configured")

func (absent) Charge(context.Context, psp.ChargeRequest) psp.Result {
	return psp.Result{Verdict: psp.Transient, Err: errAbsent}
}

func (absent) Query(context.Context, psp.Trade) psp.Result { return psp.Result{Err: errAbsent} }

func (absent) Close(context.Context, psp.Trade) psp.Result { return psp.Result{Err: errAbsent} }

func (absent) Refund(context.Context, psp.RefundRequest) psp.Result {
	return psp.Result{Verdict: psp.Transient, Err: errAbsent}
}

func (absent) QueryRefund(context.Context, psp.RefundRequest) psp.Result {
	return psp.Result{Err: errAbsent}
}

// providerOf is the provider of a movement, or one that does nothing.
func (s *Service) providerOf(ctx context.Context, m Movement) psp.Provider {
	provider, ok := s.providers[m.Provider]
	if !ok {
		s.log.ErrorContext(ctx, string(m.Kind)+" not possible: its provider is no longer configured",
			"provider", m.Provider, "order_id", m.OrderID, string(m.Kind)+"_id", m.ID)
		return absent{}
	}
	return provider
}
