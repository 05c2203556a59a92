package operator

import (
	"context"
	"errors"
	"net/http"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
)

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

// Preview says what Decide would do now with a key of a package or the proxy, and changes nothing. The key is nil if it
// is gone.
func (d *Desk) Preview(ctx context.Context, decision Decision) (guard.Outcome, *Key, error) {
	story, err := d.readKey(ctx, decision.Scope, decision.Key)
	if err != nil {
		return "", nil, err
	}
	if story.Key != nil && story.IsOfPayments() {
		return OfPayment, story.Key, nil
	}
	response, err := decision.Check(story.Work)
	if err != nil {
		return "", nil, err
	}
	key, forgets := story.Key, decision.Action == "forget"
	succeeds := decision.Action == "resolve" && response.Status < http.StatusBadRequest
	switch {
	case key == nil:
		return guard.Gone, nil, nil
	case key.CompletedAt != nil && !forgets:
		return guard.Completed, key, nil
	case key.Fence != decision.Fence:
		return guard.StaleAttempt, key, nil
	case key.State == "held" && !decision.Force:
		return guard.Held, key, nil
	case key.CompletedAt == nil && forgets:
		return Unfinished, key, nil
	case key.IsRecent() && !succeeds:
		return Recent, key, nil
	}
	return Ready, key, nil
}

// Decide checks a decision, and carries it out unless another attempt has run since. The outcome is then guard.Taken.
func (d *Desk) Decide(ctx context.Context, decision Decision) (Ended, error) {
	story, err := d.readKey(ctx, decision.Scope, decision.Key)
	switch {
	case err != nil:
		return Ended{}, err
	case story.Key == nil:
		return Ended{Outcome: guard.Gone}, nil
	case story.Key.CompletedAt != nil && decision.Action != "forget":
		return Ended{Outcome: guard.Completed}, nil
	}
	response, err := decision.Check(story.Work)
	switch {
	case err != nil:
		return Ended{}, err
	case story.Work == Payment && decision.Fence != 0: // callers name an attempt only for other keys
		return Ended{Outcome: guard.StaleAttempt}, nil
	case story.Work == Payment && decision.Action == "release":
		return d.Release(ctx, decision.Operation)
	case story.Work == Payment && decision.Action == "resolve":
		return d.resolve(ctx, decision)
	case decision.Fence == 0: // the attempt that was checked
		decision.Fence = story.Key.Fence
	}
	outcome, err := d.endKey(ctx, decision.Operation, response)
	return Ended{Outcome: outcome}, err
}

// endKey ends a key without a charge or refund in one transaction, so that a failure leaves no trace in its history.
func (d *Desk) endKey(
	ctx context.Context, o guard.Operation, response guard.Response,
) (outcome guard.Outcome, err error) {
	err = pgx.BeginFunc(ctx, d.pool, func(tx pgx.Tx) (err error) {
		db := postgres.SanitizingDB{DB: tx}
		if o.Action == "forget" {
			outcome, err = forgetAttempt(ctx, db, o)
			return err
		}
		var holder guard.Holder
		if outcome, holder, err = guard.TakeByHand(ctx, db, o); err != nil || outcome != guard.Taken {
			return err
		}
		var isEnded bool
		if o.Action == "release" {
			isEnded, err = guard.Release(ctx, tx, holder)
		} else {
			var result guard.Result
			result, err = guard.Complete(ctx, tx, holder, response)
			isEnded = result.Outcome == guard.Completed
		}
		if err == nil && !isEnded {
			return ErrSuperseded
		}
		return err
	})
	return outcome, wrapError(o.Action+" the key", err)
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
	const eraseSQL = `SELECT guard.operator_erase_note($1::text, $2::text, $3::text, $4::text)`
	err = d.db.QueryRow(ctx, eraseSQL, o.Scope, o.Key, o.Actor, o.Reason).Scan(&erased)
	return erased, wrapError("erase the note", err)
}
