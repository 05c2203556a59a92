package payments

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
)

// errNothingToEnd is an error of the caller.
var errNothingToEnd = errors.New("this key started no charge and no refund")

// ByHand is a key that a person has taken over, with the charge or refund that
// it started and that nobody has ended.
type ByHand struct {
	// Outcome is taken, held, completed or gone; sql/guard/operator_take.sql
	// says what each means. The rest is set for taken only.
	Outcome  guard.Outcome
	Holder   guard.Holder
	Movement Movement
}

// TakeByHand takes an open key over for a person.
func (s *Service) TakeByHand(ctx context.Context, o guard.Operation) (ByHand, error) {
	var row resultRow
	err := s.db.QueryRow(ctx, operatorTake.SQL, operatorTake.Args(operatorTakeParams{
		Scope: o.Scope, Key: o.Key, Action: o.Action, Actor: o.Actor, Reason: o.Reason, Force: o.Force,
	})...).Scan(row.targets()...)
	if err != nil {
		return ByHand{}, fmt.Errorf("take over the key: %w", err)
	}
	result := row.guard.Result()
	return ByHand{
		Outcome: result.Outcome, Holder: guard.Holder{Scope: o.Scope, Key: o.Key, Fence: result.Fence}, Movement: row.movement.movement(),
	}, nil
}

// EndByHand ends the charge or refund of a taken key as a person found it to be
// at the provider: Succeeded, Terminal (refused for good) or NotFound (the money
// surely did not move, the key is free again). What a notification has decided
// already stays as it is and gets its response.
func (s *Service) EndByHand(ctx context.Context, taken ByHand, verdict psp.Result, respond Respond) (Result, error) {
	if taken.Movement.ID == "" {
		return Result{}, errNothingToEnd
	}
	// Once it is begun it is ended, whatever becomes of the person's terminal.
	ctx = context.WithoutCancel(ctx)
	a := attempt{
		Service: s, movement: taken.Movement, holder: taken.Holder, respond: respond, claimedAt: time.Now(),
		lease: guard.KeepLease(ctx, s.settling, taken.Holder, s.config.Lease, s.log),
	}
	if taken.Movement.Status != Processing {
		return a.finish(ctx, nil), nil
	}
	return a.finish(ctx, &report{verdict, operatorCall}), nil
}
