package payments

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Result is how a request to move money ended.
type Result struct {
	Outcome guard.Outcome
	// Response is set for outcomes Completed and Replay.
	Response   guard.Response
	RetryAfter time.Duration
	// Movement is the charge or refund once there is one, and for OrderPaid and
	// RefundExists.
	Movement Movement
	// Code is the provider's code behind Released, Rejected and LeftInDoubt.
	Code string
	// Recovered tells that an earlier holder's work was taken over and ended
	// without moving money again.
	Recovered bool
}

// attempt takes a claimed charge or refund to its end.
type attempt struct {
	*Service

	movement Movement
	holder   guard.Holder
	respond  Respond
	// move asks the provider to move the money; nil: this attempt only asks what became of it.
	move func(context.Context) psp.Result
	// began is before the claim: what is held is held from then on, also where this
	// server was paused since and does not know that its lease is over.
	began time.Time
	// quiet: no earlier request to move this money can be on its way still, so
	// that the provider's "no such trade" counts.
	quiet bool
	// answered: the provider answered this attempt's request to move the money.
	answered bool
	lease    *guard.Lease
	// sent: this attempt asked the provider to move the money.
	sent bool
}

// run goes on when the client hangs up: once the key is claimed the work is
// done to its end, under a deadline below the lease.
func (a *attempt) run(ctx context.Context, recovered bool) (Result, error) {
	ctx = context.WithoutCancel(ctx)
	a.lease = guard.KeepLease(ctx, a.settling, a.holder, a.limits.Lease, a.log)
	// A panic on the way must not leave the next request waiting for the
	// lease, nor free the key: the money may have moved.
	defer func() {
		if !a.lease.Ended() {
			_ = a.leave(ctx, LeftInDoubt, psp.Result{Code: "interrupted"})
		}
	}()
	if a.movement.Status != Processing {
		result, err := a.finish(ctx) // it is decided, and only has to be answered
		result.Recovered = recovered
		return result, err
	}
	result, err := a.end(ctx, a.moved(ctx, recovered))
	result.Recovered = recovered && !a.sent
	return result, err
}

// moved asks the provider to move the money, or, where an earlier holder may
// have done that, what became of it. The answer is in doubt only when asking
// what became of it failed too, or when the provider does not know a trade that
// an unanswered request may still make.
func (a *attempt) moved(ctx context.Context, recovered bool) psp.Result {
	ctx, cancel := context.WithTimeout(ctx, a.limits.Deadline)
	defer cancel()
	defer context.AfterFunc(a.halted, cancel)()
	if recovered {
		if result := a.inquired(ctx, a.quiet); a.move == nil || result.Verdict != psp.NotFound {
			return result
		}
	}
	latest, ours := time.Now().Add(a.limits.Deadline*2/3), a.began.Add(a.limits.Lease-settleTime)
	if ours.Before(latest) {
		latest = ours
	}
	callCtx, cancelCall := context.WithDeadline(ctx, latest)
	defer cancelCall()
	a.sent = true
	result := a.move(callCtx)
	if result.Verdict != psp.InDoubt {
		return result
	}
	a.answered = result.Code != "" && !result.Underway
	a.tell(ctx, result.Code)
	answer := a.inquired(ctx, a.answered)
	if answer.Verdict == psp.InDoubt && answer.Code == "" {
		answer.Code = result.Code
	}
	return answer
}

// tell has the journal say that the provider is asked, for whoever reads the
// order's story. The money does not depend on it: it is tried once.
func (a *attempt) tell(ctx context.Context, code string) {
	ctx, cancel := context.WithTimeout(ctx, callTime)
	defer cancel()
	chargeID, refundID := a.movement.ID, ""
	if a.movement.Kind == Refund {
		chargeID, refundID = a.movement.ChargeID, a.movement.ID
	}
	var known bool
	if err := a.settling.QueryRow(ctx, journalUnansweredSQL, a.holder.Scope, chargeID, refundID, code).Scan(&known); err != nil {
		a.log.WarnContext(ctx, "could not write into the journal that a provider did not answer", "error", err)
	}
}

// inquired takes only a plain answer; an inquiry that failed leaves it in doubt.
func (a *attempt) inquired(ctx context.Context, quiet bool) psp.Result {
	result := believed(a.asked(ctx, a.movement), quiet)
	if result.Verdict == psp.Transient {
		result.Verdict = psp.InDoubt
	}
	return result
}

// end records the provider's verdict.
func (a *attempt) end(ctx context.Context, result psp.Result) (Result, error) {
	switch result.Verdict {
	case psp.Succeeded:
		a.movement.decide(Succeeded, result)
	case psp.Pending:
		a.movement.decide(Pending, result)
	case psp.Terminal:
		a.movement.decide(Failed, result)
	case psp.Transient:
		if result.Err == nil {
			return a.leave(ctx, Rejected, result), nil
		}
		return a.leave(ctx, Released, result), nil
	case psp.NotFound:
		return a.leave(ctx, Released, result), nil
	case psp.InDoubt:
		return a.leave(ctx, LeftInDoubt, result), nil
	default:
		return a.leave(ctx, LeftInDoubt, result), nil
	}
	return a.finish(ctx)
}

// finish ends the movement with a stored response. One that a notification has
// moved on meanwhile is answered as it then is.
func (a *attempt) finish(ctx context.Context) (Result, error) {
	for {
		response, err := a.respond(a.movement)
		if err != nil {
			return a.unrecorded(ctx, err), nil
		}
		var done answerRow
		err = a.lease.End(ctx, func(ctx context.Context) error {
			done = answerRow{}
			return a.store(ctx, response, &done)
		})
		if err != nil {
			return a.unrecorded(ctx, err), nil
		}
		result := done.result()
		if result.Outcome == guard.Completed {
			result.Response = response
		}
		if result.Outcome != superseded {
			return result, nil
		}
		a.movement = done.movement.movement()
	}
}

func (a *attempt) store(ctx context.Context, response guard.Response, into *answerRow) error {
	m := a.movement
	headers, err := guard.EncodeHeaders(response.Headers)
	if err != nil {
		return err
	}
	next, err := nextAction(m)
	if err != nil {
		return err
	}
	var payableUntil *time.Time
	if !m.PayableUntil.IsZero() {
		payableUntil = &m.PayableUntil
	}
	err = a.settling.QueryRow(ctx, finishSQL, a.holder.Scope, a.holder.Key, a.holder.Fence, m.OrderID, m.ID, string(m.Status),
		m.TradeNo, next, payableUntil, m.FailureCode, m.FailureMessage, response.Status, headers, response.Body,
		a.limits.GiveBack).Scan(into.targets()...)
	if err != nil {
		return fmt.Errorf("finish %s %s: %w", m.Kind, m.ID, err)
	}
	return nil
}

// nextAction is what the buyer is shown, as it is stored.
func nextAction(m Movement) (string, error) {
	if len(m.Next) == 0 {
		return "{}", nil
	}
	shown := make(map[string]string, len(m.Next))
	for name, value := range m.Next {
		shown[postgres.Text(name)] = postgres.Text(value)
	}
	next, err := json.Marshal(shown)
	if err != nil {
		return "", fmt.Errorf("encode the next action of %s: %w", m.ID, err)
	}
	return string(next), nil
}

// leave ends the attempt without a verdict: the key is free, or the next request asks.
func (a *attempt) leave(ctx context.Context, outcome guard.Outcome, result psp.Result) Result {
	how := "unsent"
	if outcome == LeftInDoubt {
		how = string(InDoubt)
	}
	var held bool
	err := a.lease.End(ctx, func(ctx context.Context) error {
		return a.settling.QueryRow(ctx, leaveSQL, a.holder.Scope, a.holder.Key, a.holder.Fence, a.movement.OrderID, a.movement.ID,
			how, result.Code, result.Message, a.answered).Scan(&held)
	})
	if err != nil {
		return a.unrecorded(ctx, err)
	}
	if !held {
		// Another holder took over: its answer counts, and the retry gets it.
		return Result{Outcome: guard.Conflict, RetryAfter: time.Second}
	}
	return Result{Outcome: outcome, Movement: a.movement, RetryAfter: time.Second, Code: result.Code}
}

// unrecorded is the answer when the database could not be told how a movement
// ended: it is in doubt until the lease is over, and then asked about.
func (a *attempt) unrecorded(ctx context.Context, err error) Result {
	a.log.ErrorContext(ctx, "could not save how a payment ended; will ask the provider again after the lease", "error", err)
	return Result{Outcome: LeftInDoubt, Movement: a.movement, RetryAfter: time.Second}
}
