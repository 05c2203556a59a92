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
	// A full pool is worth a longer wait than a database that fails.
	waiting, cancel := context.WithTimeout(ctx, s.limitPoolWait())
	defer cancel()
	err := retry(ctx, claimTimeout, func(ctx context.Context) error {
		conn, err := s.connect(waiting)
		if err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), claimTimeout)
		defer cancel()
		a.tx, err = beginTransaction(ctx, conn, s.inTest, &enter)
		return err
	})
	if err != nil {
		return reportFailure(ctx, err)
	}
	if got.name == "claimed" {
		a.tx.attach(claim)
		return nil
	}
	if !a.leave(ctx) {
		if _, err := s.call(ctx, claimTimeout, enter); err != nil {
			return reportFailure(ctx, err)
		}
		if got.name == "claimed" { // The key has just expired, and this claim ended with its statement.
			got.name = "conflict"
		}
	}
	return &got
}

// leave ends a transaction that has no claim. It returns false if a standby has yet to confirm the replay.
func (a *Attempt) leave(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, claimTimeout)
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
