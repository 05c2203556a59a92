package guard

import "context"

// enter claims the key inside a new transaction for the handler, or returns what to send instead of running it.
func (a *Attempt) enter(ctx context.Context) *outcome {
	s, claim := a.route, &a.claim
	var got outcome
	enter := statement{
		text: s.guard.statements["enter"],
		args: []any{claim.scope, a.request.key, a.request.target, a.request.hash[:], a.request.rawHash[:], s.lease.Seconds(), s.ttl.Seconds()},
		into: got.targets(&a.ticket, &claim.Recovered, &claim.DownstreamKey, &a.hasStandby),
	}
	err := s.borrow(ctx, func(ctx context.Context, conn connection) (err error) {
		a.tx, err = beginTransaction(ctx, conn, s.inTest, a.selectTenant(), &enter)
		return err
	})
	if err != nil {
		return a.reportFailure(ctx, err)
	}
	if got.name == "claimed" {
		a.tx.attach(claim)
		return nil
	}
	if a.leave(ctx) {
		return &got
	}
	// The guard's connection confirms the replay. It has another schema, so the response stays that of the first call.
	var confirmed outcome
	enter.text, enter.into = s.guard.enterInAnySchema, confirmed.targets(new(string), new(bool), new(string), new(bool))
	if _, err := s.call(ctx, s.guard.limitClaim(), enter); err != nil {
		return a.reportFailure(ctx, err)
	}
	if confirmed.name != "replay" { // The key has just expired. Any claim of this call ended with its statement.
		return &outcome{name: "conflict"}
	}
	return &got
}

// leave ends a transaction that has no claim. It returns false if a standby has yet to confirm the replay.
func (a *Attempt) leave(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, a.route.guard.limitClaim())
	defer cancel()
	defer a.tx.release(ctx)
	return !a.hasStandby || a.tx.commit(ctx, true, unseal) == nil
}

// store ends the transaction of enter with the response. It returns nil unless that certainly committed.
func (a *Attempt) store(ctx context.Context, response Response, result Result, state string) *outcome {
	ctx, cancel := context.WithTimeout(ctx, finishTimeout)
	defer cancel()
	defer a.tx.release(ctx)
	var got outcome
	if isSuccess(result, response.Status) {
		err := a.tx.commit(ctx, a.hasStandby, unseal, a.describe(response, result, "committing", &got))
		if err == nil {
			return &got
		}
		a.reportFailedCommit(ctx, err)
	}
	if !a.tx.committed && a.tx.commitWithoutHandler(ctx, a.hasStandby, a.describe(response, result, state, &got)) == nil {
		return &got
	}
	return nil
}
