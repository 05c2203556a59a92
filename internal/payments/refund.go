package payments

import (
	"context"
	"time"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// RefundRequest is a client's request to give money back, validated.
type RefundRequest struct {
	Guard   guard.Request
	OrderID string
	// RefundID is the client's refund number; empty: one is made.
	RefundID string
	// Amount is in minor units of the order's currency.
	Amount int64
	Reason string
}

// RefundOrder claims the key and, when it is claimed, refunds. Errors as ChargeOrder.
func (s *Service) RefundOrder(ctx context.Context, request RefundRequest, respond Respond) (Result, error) {
	newRefundID, err := newID("rf_")
	if err != nil {
		return Result{}, err
	}
	var row answerRow
	began := time.Now()
	busy, err := s.begin(ctx, request.OrderID, func(ctx context.Context, again bool) error {
		row = answerRow{}
		return s.db.QueryRow(ctx, beginRefundSQL, request.Guard.Scope, request.Guard.Key, request.Guard.Path,
			request.Guard.Hash, request.Guard.Scope, request.OrderID, request.RefundID, newRefundID, request.Amount, s.limits.Lease,
			s.limits.TTL, again, s.limits.quiet()).Scan(row.targets()...)
	})
	if busy || err != nil {
		return s.busyOr(ctx, err, "begin a refund of order "+request.OrderID)
	}
	begun := row.result()
	s.claimed(metrics.Refund, row.guard.Result())
	if begun.Outcome != guard.Claimed {
		return begun, nil
	}
	refund := begun.Movement
	a := attempt{
		Service: s, movement: refund, respond: respond, began: began, quiet: row.isQuiet(),
		holder: guard.Holder{Scope: request.Guard.Scope, Key: request.Guard.Key, Fence: row.guard.Result().Fence},
		move:   func(ctx context.Context) psp.Result { return s.givenBack(ctx, refund, request.Reason) },
	}
	result, err := a.run(ctx, row.guard.Result().Recovered)
	s.metrics.Ended(metrics.Refund, endOf(result.Outcome, a.movement.Status))
	return result, err
}

// givenBack asks the provider to make a refund.
func (s *Service) givenBack(ctx context.Context, m Movement, reason string) psp.Result {
	return s.logged(ctx, m, "refund", s.providerOf(ctx, m).Refund(ctx, m.refund(reason)))
}
