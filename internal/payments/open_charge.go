package payments

import (
	"context"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// handOut handles a charge request for an order that already has a charge which the buyer can still pay. It responds
// with that charge instead of starting a new one, and stores the response under the request's key.
func (s *Service) handOut(ctx context.Context, request guard.Request, charge Movement, respond Respond) (Result, error) {
	response, err := respond(charge)
	if err != nil {
		return Result{}, err
	}
	params := storeResponseParams{
		Merchant: request.Scope, Key: request.Key, Path: request.Path, Hash: request.Hash, Lease: s.config.Lease, TTL: s.config.TTL,
		Status: response.Status, Body: response.Body,
	}
	if params.Headers, err = guard.EncodeHeaders(response.Headers); err != nil {
		return Result{}, err
	}
	var row guard.Columns
	err = postgres.Retry(context.WithoutCancel(ctx), beginTime, callTime, func(ctx context.Context) error {
		return s.finishing(charge.OrderID, busyWait).QueryRow(ctx, storeResponse.SQL, storeResponse.Args(params)...).Scan(row.Targets()...)
	})
	if err != nil {
		return s.busyOr(ctx, err, request.Scope, "store the response for charge "+charge.ID)
	}
	result := resultOf(row.Result())
	if result.Outcome != guard.Completed {
		s.metrics.Claim(metrics.Charge, string(result.Outcome))
		return result, nil
	}
	s.metrics.Claim(metrics.Charge, string(guard.Claimed))
	s.metrics.Ended(metrics.Charge, string(charge.Status))
	result.Response, result.Movement = response, charge
	return result, nil
}
