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
	// Movement is the charge or refund once there is one, and for OrderPaid and RefundExists.
	Movement Movement
	// Code is the provider's error code, for the outcomes Released, Rejected and LeftInDoubt.
	Code string
	// Invalid is a field of the request that the provider can never accept. It is set only with Released.
	Invalid *psp.FieldError
	// Recovered says that this request finished an earlier holder's attempt without sending it to the provider again.
	Recovered bool

	// inUse says that the reference belongs to another payment, so the charge needs the next one. spent says that the
	// provider accepts no further request under the reference. Both are set only with Released.
	inUse, spent bool
	// fallback is psp.Result.Fallback. It applies only with inUse.
	fallback string
	// err is the database's error if a refund failed at the provider and storing that failure was not confirmed. RefundOrder
	// returns it, so that the client retries instead of waiting for a webhook that may never come.
	err error
}

// finish ends the claim with a report, if there is one. If the database is unavailable for too long, the client learns
// that the outcome is unknown, and the server keeps the report until the database is back.
func (a *attempt) finish(ctx context.Context, r *report) Result {
	later := *a
	result, err := a.conclude(ctx, r, a.lease.End)
	if err == nil {
		return result
	}
	a.log.ErrorContext(ctx, "could not store a payment's outcome; will keep trying", "error", err)
	result = Result{Outcome: LeftInDoubt, Movement: a.movement, RetryAfter: time.Second}
	if a.movement.Kind == Refund && r != nil && !a.inFlight && (r.Verdict == psp.Transient || r.Verdict == psp.Terminal) {
		// The refund has failed, and the write may have succeeded although it was not confirmed. SQL then assumes that
		// the client has seen the failure, so it opens no case and may send no webhook. After a 504 the client might
		// wait for us to report the outcome, so return an error instead, which makes it retry.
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

// conclude passes a provider's report to SQL. To save a round trip, it also passes the response for the status that the
// report is expected to lead to. If SQL decides on another status, conclude builds the response for that status and
// calls again.
func (a *attempt) conclude(ctx context.Context, r *report, try caller) (Result, error) {
	var e *evidence
	if r != nil {
		e = a.evidenceOf(*r)
		a.movement.anticipate(r.Result)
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

// explain adds the provider's reason to a result without a stored response.
func explain(result Result, r *report) Result {
	if r == nil || result.Outcome != Released && result.Outcome != LeftInDoubt {
		return result
	}
	result.Code, result.RetryAfter = result.Movement.FailureCode, max(result.RetryAfter, r.RetryAfter)
	if result.Outcome == Released {
		result.Invalid, result.inUse, result.spent = r.invalidField(), r.InUse || r.Repeated, r.Spent
		result.fallback = r.Fallback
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

// endOf returns the metrics label of finished work: its status if a response is stored, and otherwise the outcome for its key.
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
