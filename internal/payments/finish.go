package payments

import (
	"context"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Result is how a request to move money ended.
type Result struct {
	Outcome guard.Outcome
	// Response is set for outcomes Completed and Replay.
	Response   guard.Response
	RetryAfter time.Duration
	// Movement is the request's charge or refund, if one was started. For the outcomes OrderPaid and RefundExists, it
	// is the existing charge or refund.
	Movement Movement
	// Code is the provider's error code, for the outcomes Released, Rejected and LeftInDoubt.
	Code string
	// Invalid names a request field whose value the provider can never accept. If it is set, the outcome is Released.
	Invalid *psp.FieldError
	// Recovered means that an earlier request started the attempt, and this request finished it without sending the
	// charge or refund again.
	Recovered bool

	// inUse and spent may be set when the outcome is Released or Rejected:
	//   - inUse: another payment has this reference, so the charge must be tried under a new reference.
	//   - spent: the provider accepts no further request under this reference.
	inUse, spent bool
	// fallback accompanies inUse when the provider has rejected the adapter's first choice of parameters. It tells the
	// adapter which parameters to send under the new reference (see psp.ChargeResult.Fallback).
	fallback string
	// err is set if a refund failed at the provider, and the database did not confirm that it stored the failure.
	// RefundOrder returns it, so that the client retries instead of waiting for a webhook that may never come.
	err error
}

// finish stores the provider's report r, which may be nil, and ends the claim. If the database stays unavailable for
// too long, the client is told that the outcome is unknown. The server then keeps the report in memory, and stores it
// once the database is back.
func (a *attempt) finish(ctx context.Context, r *report) Result {
	later := *a
	result, err := a.conclude(ctx, r, a.lease.End)
	if err == nil {
		return result
	}
	a.log.ErrorContext(ctx, "could not store a payment's outcome; will keep trying", "error", err)
	result = Result{Outcome: LeftInDoubt, Movement: a.movement, RetryAfter: time.Second}
	if a.movement.Kind == Refund && r != nil && !a.inFlight && (r.Verdict == psp.Transient || r.Verdict == psp.Terminal) {
		// The refund failed at the provider, and payonce relies on this response to tell the client. The database call
		// returned an error, but it may still have stored the failure. If so, it has opened no case, and a merchant
		// webhook may never be sent.
		//
		// The usual response to a database error here is 504 (outcome unknown), after which the client might wait for
		// a webhook forever. So return an error that makes the client retry.
		result.err = err
	} else {
		later.unattended = true
	}
	a.writeLater(1, func(ctx context.Context) error {
		again := later
		_, err := again.conclude(ctx, r, func(ctx context.Context, call func(context.Context) error) error { return call(ctx) })
		return err
	})
	return result
}

// caller makes a database call, and decides how often to try it.
type caller func(ctx context.Context, call func(context.Context) error) error

// conclude stores a provider's report together with the response for the client. The response depends on the attempt's
// new status, which SQL decides. To save a round trip, conclude predicts that status from the report. If the
// prediction is wrong, it builds the response for the actual status and calls SQL again.
func (a *attempt) conclude(ctx context.Context, r *report, try caller) (Result, error) {
	var e *evidence
	if r != nil {
		e = a.evidenceOf(*r)
		a.movement.anticipate(*r)
	}
	for {
		result, err := a.store(ctx, e, try)
		if err != nil {
			return Result{}, err
		}
		if result.Movement.ID != "" {
			a.movement = result.Movement
		}
		if result.Outcome != superseded {
			return explain(result, r), nil
		}
		e = nil
	}
}

// explain copies the provider's error code and retry advice into a result that has no stored response.
func explain(result Result, r *report) Result {
	if r == nil || result.Outcome != Released && result.Outcome != LeftInDoubt {
		return result
	}
	result.Code, result.RetryAfter = result.Movement.FailureCode, max(result.RetryAfter, r.RetryAfter)
	if result.Outcome == Released {
		result.Invalid, result.inUse = r.invalidField(), r.charge.Collision != 0
		result.spent, result.fallback = r.Spent, r.charge.Fallback
		if r.Verdict == psp.Transient && r.Err == nil {
			result.Outcome = Rejected
		}
	}
	return result
}

func (a *attempt) store(ctx context.Context, e *evidence, try caller) (Result, error) {
	m := a.movement
	encoded, err := e.encode()
	if err != nil {
		return Result{}, err
	}
	params := finishAttemptParams{
		Merchant: a.holder.Scope, Key: a.holder.Key, Fence: a.holder.Fence, OrderID: m.OrderID, MovementID: m.attemptID,
		Evidence: encoded, AutoRefund: a.config.AutoRefund,
	}
	var response guard.Response
	if m.Status != Processing {
		if response, err = a.respond(m); err != nil {
			return Result{}, err
		}
		if params.ResponseHeaders, err = guard.EncodeHeaders(response.Headers); err != nil {
			return Result{}, err
		}
		params.Status, params.ResponseStatus, params.ResponseBody = string(m.Status), response.Status, response.Body
	}
	var row resultRow
	err = try(ctx, func(ctx context.Context) error {
		row = resultRow{}
		return a.finishing(m.OrderID, settleTime).QueryRow(ctx, finishAttempt.SQL, finishAttempt.Args(params)...).Scan(row.targets()...)
	})
	if err != nil {
		return Result{}, fmt.Errorf("finish %s %s: %w", m.Kind, m.ID, err)
	}
	result := row.result()
	if result.Outcome == guard.Completed {
		result.Response = response
		if m.Status != Pending {
			a.config.OnEvent()
		}
	}
	return result, nil
}

// endOf returns the metrics label for a finished attempt. The label is the attempt's status if its response was
// stored, or if there was no idempotency key to complete. Otherwise it says what happened to the key, such as
// "taken_over".
func endOf(outcome guard.Outcome, status Status) string {
	switch outcome {
	case guard.Completed, guard.Replay, "":
		return string(status)
	case guard.Conflict:
		return "taken_over"
	default:
		return string(outcome)
	}
}
