package payments

import (
	"context"
	"errors"
	"fmt"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
)

var errNothingToEnd = errors.New("this key started no charge and no refund")

// ByHand is a key that an operator has taken over, with its unresolved charge or refund.
type ByHand struct {
	// Outcome is guard.Taken, Held, Completed or Gone; sql/guard/operator/operator_take.sql says what each means. The other
	// fields are valid only for Taken.
	Outcome  guard.Outcome
	Holder   guard.Holder
	Movement Movement
}

// TakeByHand takes over an unfinished key for an operator, together with its charge or refund.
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

// EndByHand records what an operator found at the provider: Succeeded, Terminal (declined) or NotFound (no money
// moved, which frees the key). If a webhook has already given the attempt a result, the operator's finding is ignored,
// and the key stores the response for the webhook's result.
func (s *Service) EndByHand(ctx context.Context, taken ByHand, verdict psp.Response, respond Respond) (Result, error) {
	if taken.Movement.ID == "" {
		return Result{}, errNothingToEnd
	}
	// The operator's disconnect must not leave the key half resolved.
	ctx = context.WithoutCancel(ctx)
	a := attempt{
		Service: s, movement: taken.Movement, holder: taken.Holder, respond: respond, claimedAt: clock.Now(), unattended: true,
		lease: guard.KeepLease(ctx, s.settling, taken.Holder, s.config.Lease, s.log),
	}
	if taken.Movement.Status != Processing {
		return a.finish(ctx, nil), nil
	}
	return a.finish(ctx, &report{Response: verdict, call: operatorCall}), nil
}
