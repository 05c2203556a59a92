package payments

import (
	"cmp"
	"context"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/telemetry/metrics"
	"github.com/payonce/payonce/internal/timeouts"
)

// attempt is the work on a charge or refund by the request or reconciler that holds its claim (the holder).
type attempt struct {
	*Service

	movement Movement
	holder   guard.Holder
	respond  Respond
	// send asks the provider to move the money. If it is nil, this holder may only query.
	send func(context.Context) report
	// claimedAt is read before the claim is made, so age never underestimates how much of the lease is
	// used. A server that was paused past its lease therefore sends nothing.
	claimedAt time.Time
	lease     *guard.Lease

	// unattended says that no client is waiting for the result.
	unattended bool

	sent bool
	// inFlight says that this holder sent a request whose result is unknown.
	inFlight bool
}

// runClaim continues after start_charge or start_refund. It runs the attempt if the key was claimed.
func (s *Service) runClaim(ctx context.Context, work metrics.Work, row resultRow, a attempt, request guard.Request) Result {
	claim := row.guard.Result()
	s.metrics.Claim(work, string(claim.Outcome))
	if claim.Outcome != guard.Claimed {
		return row.result()
	}
	if claim.Recovered {
		s.metrics.TakeOver(work, metrics.Request)
	}
	a.Service, a.holder = s, guard.Holder{Scope: request.Scope, Key: request.Key, Fence: claim.Fence}
	if !*row.maySend {
		a.send = nil
	}
	result := a.run(ctx, claim.Recovered)
	s.metrics.Ended(work, endOf(result.Outcome, a.movement.Status))
	return result
}

// run calls the provider and ends the claim. It continues even if the client disconnects.
func (a *attempt) run(ctx context.Context, recovered bool) Result {
	ctx = context.WithoutCancel(ctx)
	a.lease = guard.KeepLease(ctx, a.settling, a.holder, a.config.Lease, a.log)
	// After a panic, end the claim so that the retry need not wait for the lease. A request that was sent
	// counts as in flight, because it may have moved the money.
	defer func() {
		if !a.lease.Ended() {
			a.inFlight = a.sent
			a.finish(ctx, &report{Code: "interrupted"})
		}
	}()
	var r *report
	if a.movement.Status == Processing { // Otherwise the result is known, and only its response is missing.
		r = new(a.callProvider(ctx, recovered))
	}
	result := a.finish(ctx, r)
	result.Recovered = recovered && !a.sent
	return result
}

// callProvider sends the request to the provider. If an earlier holder may have sent it already, it queries the status
// first. If the request's result is unknown, it queries the status afterwards.
func (a *attempt) callProvider(ctx context.Context, queryFirst bool) report {
	ctx, cancel := context.WithTimeout(ctx, a.config.Deadline)
	defer cancel()
	defer context.AfterFunc(a.halted, cancel)()
	var found report
	if queryFirst {
		found = a.queryStatus(ctx, a.movement)
		if found.decisive() {
			return found
		}
		if ctx.Err() != nil || !a.mayResend(found) {
			return a.cancelOverdue(ctx, found)
		}
	}

	left := min(a.config.Deadline*2/3, a.config.Lease-settleTime-a.age())
	sending, cancelSend := context.WithTimeout(ctx, left)
	defer cancelSend()
	a.noteIf(true, Receipt{Merchant: a.movement.Merchant, MovementID: a.movement.attemptID, Fence: max(a.holder.Fence, a.movement.fence)})
	a.sent, a.movement.sentAt = true, clock.Now()
	sent := a.send(sending)
	switch {
	case found.refund.Unnamed && !sent.Ended && (sent.Verdict == psp.Terminal || sent.Verdict == psp.Transient):
		return found // The listed refund may still be ours.
	case sent.Verdict == psp.Terminal && a.movement.Kind == Refund:
		return a.examineRejection(ctx, a.movement, sent)
	case sent.Verdict != psp.InDoubt:
		return sent
	}
	// If the provider only replayed a stored error, this request started nothing new. But if we have no record of an
	// earlier request, the error belongs to a request that the database has lost, which may still take effect.
	a.inFlight = !sent.Replayed || !a.movement.sentBefore
	a.journalStatusQuery(ctx, sent.Code)
	found = a.queryStatus(ctx, a.movement)
	if !found.decisive() { // Keep the request's own error, which says more than "not found".
		found.Code, found.Message, found.RequestID = cmp.Or(sent.Code, found.errorCode()), sent.Message, sent.RequestID
		found.charge.Rejected = sent.charge.Rejected
		found.Spent, found.RetryAfter = found.Spent || sent.Spent, max(found.RetryAfter, sent.RetryAfter)
	}
	return found
}

// mayResend reports whether the same reference can be sent again without moving money twice.
// The header of sql/payments/movements/may_send.sql states the whole rule for refunds.
func (a *attempt) mayResend(found report) bool {
	m, policy := a.movement, a.policyOf(a.movement)
	switch {
	case a.send == nil, found.Spent, found.Verdict != psp.NotFound && !found.refund.Unnamed:
		return false
	case !m.movesMoney(), !m.sentBefore, found.Barred:
		return true
	case m.Kind == Refund:
		return policy.ResendRefund
	default:
		return policy.ResendCharge
	}
}

// cancelOverdue cancels a direct debit that has had no result for longer than the provider's CancelAfter. If no cancel
// is due, or the cancel has no result either, it returns the inconclusive status query.
func (a *attempt) cancelOverdue(ctx context.Context, found report) report {
	m := a.movement
	if after := a.policyOf(m).CancelAfter; m.Kind == Charge && m.Trade().Direct && after > 0 && clock.Now().Sub(m.CreatedAt) > after {
		if closed := a.closeCharge(ctx, m, "closed"); closed.decisive() || closed.Barred {
			return closed
		}
	}
	found.Code, found.Message = cmp.Or(m.FailureCode, found.errorCode()), cmp.Or(m.FailureMessage, found.Message)
	return found
}

func (a *attempt) age() time.Duration { return clock.Now().Sub(a.claimedAt) }

// evidenceOf converts a report to evidence, and adds the facts that only the claim's holder knows.
func (a *attempt) evidenceOf(r report) *evidence {
	m := a.movement
	e := r.evidence(m)
	e.FirstRequest = r.call == sendCall && r.Verdict == psp.Succeeded && e.Mark == "" && m.Kind == Charge && !m.sentBefore
	e.Unattended = a.unattended
	if r.Verdict == psp.Succeeded || r.Verdict == psp.Pending {
		return e
	}
	e.InFlight = a.inFlight
	if m.movesMoney() {
		policy := a.policyOf(m)
		window := policy.ChargeWindow
		if m.Kind == Refund {
			window = policy.RefundWindow
		}
		// The provider's in-flight window gets two margins, so that a "not found" does not fail the attempt too early.
		// First, a request may be sent up to one deadline after its time was recorded. Second, this report may be as
		// old as the claim, which is at most one more deadline unless the server was paused.
		e.InFlightWindow = interval(window + a.config.Deadline + max(a.config.Deadline, a.age()))
		if r.charge.Rejected && !m.sentBefore {
			// The provider's query lag gets a margin of one deadline, because a query's result may be that old when it
			// is recorded. The reference counts as used up, so that nothing else is sent under it.
			e.RejectionLag, e.Spent = interval(policy.QueryLag+a.config.Deadline), true
		}
	}
	return e
}

// journalStatusQuery records the status query in the order's timeline. No money depends on it,
// so it is tried once.
func (a *attempt) journalStatusQuery(ctx context.Context, code string) {
	ctx, cancel := context.WithTimeout(ctx, timeouts.Scale(callTime))
	defer cancel()
	m := a.movement
	params := journalUnansweredParams{Merchant: m.Merchant, ChargeID: m.ID, Code: code}
	if m.Kind == Refund {
		params.ChargeID, params.RefundID = m.ChargeID, m.ID
	}
	var known bool
	if err := a.settling.QueryRow(ctx, journalUnanswered.SQL, journalUnanswered.Args(params)...).Scan(&known); err != nil {
		a.log.WarnContext(ctx, "could not journal a provider's missing response", "error", err)
	}
}
