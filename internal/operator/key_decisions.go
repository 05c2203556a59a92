package operator

import (
	"context"
	"errors"
	"net/http"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

// Decision is what an operator decided about one attempt. Its Action is release, resolve or forget.
type Decision struct {
	guard.Operation

	Response guard.Response
}

// Preview returns these outcomes besides those of the guard.
const (
	// Ready means that nothing stands against the decision.
	Ready guard.Outcome = "ready"
	// Recent means that the decision assumes no charge, although one may still appear. See Key.QuietAt.
	Recent guard.Outcome = "recent"
	// Unfinished means that there is no response to forget.
	Unfinished guard.Outcome = "unfinished"
	// OfPayment means that the key belongs to the payment API, which needs a Verdict.
	OfPayment guard.Outcome = "payment"
)

// Preview says what Apply would do now, and changes nothing. The key is nil if it is gone.
func (d *Desk) Preview(ctx context.Context, decision Decision) (guard.Outcome, *Key, error) {
	if !d.traces {
		return "", nil, ErrGuardOld
	}
	story, err := d.Key(ctx, decision.Scope, decision.Key)
	if err != nil && !errors.Is(err, ErrNotFound) {
		return "", nil, err
	}
	key, forgets := story.Key, decision.Action == "forget"
	succeeds := decision.Action == "resolve" && decision.Response.Status < http.StatusBadRequest
	switch {
	case key == nil:
		return guard.Gone, nil, nil
	case len(story.Orders) > 0:
		return OfPayment, key, nil
	case key.CompletedAt != nil && !forgets:
		return guard.Completed, key, nil
	case key.Fence != decision.Fence:
		return guard.StaleAttempt, key, nil
	case key.State == "held":
		return guard.Held, key, nil
	case key.CompletedAt == nil && forgets:
		return Unfinished, key, nil
	case key.IsRecent() && !succeeds:
		return Recent, key, nil
	}
	return Ready, key, nil
}

// Apply carries out a decision in one transaction, unless another attempt has run since. The outcome is then
// guard.Taken. The key must not belong to the payment API.
func (d *Desk) Apply(ctx context.Context, decision Decision) (outcome guard.Outcome, err error) {
	err = pgx.BeginFunc(ctx, d.pool, func(tx pgx.Tx) (err error) {
		db := postgres.SanitizingDB{DB: tx}
		if decision.Action == "forget" {
			outcome, err = forgetAttempt(ctx, db, decision.Operation)
			return err
		}
		var holder guard.Holder
		if outcome, holder, err = guard.TakeByHand(ctx, db, decision.Operation); err != nil || outcome != guard.Taken {
			return err
		}
		if decision.Action == "release" {
			_, err = guard.Release(ctx, tx, holder)
		} else {
			_, err = guard.Complete(ctx, tx, holder, decision.Response)
		}
		return err
	})
	return outcome, wrapError(decision.Action+" the key", err)
}

func forgetAttempt(ctx context.Context, tx guard.DB, o guard.Operation) (guard.Outcome, error) {
	var fence int64
	const lockSQL = `SELECT fence FROM guard.idempotency_keys WHERE scope = $1 AND key = $2 FOR UPDATE`
	switch err := tx.QueryRow(ctx, lockSQL, o.Scope, o.Key).Scan(&fence); {
	case errors.Is(err, pgx.ErrNoRows):
		return guard.Gone, nil
	case err != nil || fence != o.Fence:
		return guard.StaleAttempt, err
	}
	result, err := guard.Forget(ctx, tx, o, false)
	if result.Forgotten == 0 {
		return Unfinished, err
	}
	return guard.Taken, err
}

// EraseNote deletes a key's note, which ends its reconciling. It reports whether there was one.
func (d *Desk) EraseNote(ctx context.Context, o guard.Operation) (erased bool, err error) {
	if !d.traces {
		return false, ErrGuardOld
	}
	const eraseSQL = `SELECT guard.operator_erase_note($1::text, $2::text, $3::text, $4::text)`
	err = d.db.QueryRow(ctx, eraseSQL, o.Scope, o.Key, o.Actor, o.Reason).Scan(&erased)
	return erased, wrapError("erase the note", err)
}
