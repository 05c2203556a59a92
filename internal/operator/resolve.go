package operator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Verdict is the result of a charge or refund, as an operator found it in the provider's dashboard.
type Verdict string

// The verdicts on a charge or refund.
const (
	// Moved means that the money moved.
	Moved Verdict = "moved"
	// Refused means that the provider definitively declined.
	Refused Verdict = "refused"
)

// Decide returns these errors when it refuses. After ErrNeedsVerdict or ErrNeedsResponse, the key is unchanged.
var (
	ErrNeedsVerdict  = errors.New("the key started a charge or refund: say --moved or --refused, the response follows from it")
	ErrNeedsResponse = errors.New("the key started no charge or refund: give the response with --status and --body-file")
	// ErrSuperseded means that another request or a provider webhook settled the key before the operator could.
	ErrSuperseded = errors.New("nothing was recorded: somebody else has just taken this key over, or a webhook says otherwise; look at the key again")
)

// errUnrecorded means that the database did not confirm the resolution, so it may or may not be stored. Resolving a key
// first claims it. If the resolution was then not stored, the key looks busy until the claim's lease expires. That is
// why the message says to wait.
var errUnrecorded = errors.New("the database did not respond, so nobody knows whether this was recorded; look at the key again in a minute")

// Ended is the result of Decide or Release.
type Ended struct {
	// Outcome is guard.Taken if the operator's decision was recorded. Otherwise nothing changed, because a request is
	// still running (Held), the key already has a response (Completed), or the key does not exist (Gone).
	Outcome guard.Outcome `json:"outcome"`
	// OrderID and ID identify the key's charge or refund, and Status is its new status.
	OrderID string          `json:"order_id,omitempty"`
	ID      string          `json:"id,omitempty"`
	Status  payments.Status `json:"status,omitempty"`
}

// Release frees a key of the payment API whose request certainly had no effect. Its charge or refund is recorded as
// unsent.
func (d *Desk) Release(ctx context.Context, o guard.Operation) (Ended, error) {
	o.Action = "release"
	service, taken, err := d.takeOver(ctx, o)
	if err != nil || taken.Outcome != guard.Taken {
		return Ended{Outcome: taken.Outcome}, err
	}
	ctx = context.WithoutCancel(ctx) // a key that was taken over must be finished
	if taken.Movement.ID == "" {
		held, err := guard.Release(ctx, d.pool, taken.Holder)
		if err == nil && !held {
			err = ErrSuperseded
		}
		return Ended{Outcome: taken.Outcome}, err
	}
	return d.finish(ctx, service, taken, psp.Response{Verdict: psp.NotFound, Code: "operator"})
}

// resolve records the verdict on a key's charge or refund.
func (d *Desk) resolve(ctx context.Context, r Decision) (Ended, error) {
	service, taken, err := d.takeOver(ctx, r.Operation)
	if err != nil || taken.Outcome != guard.Taken {
		return Ended{Outcome: taken.Outcome}, err
	}
	ctx = context.WithoutCancel(ctx)
	if taken.Movement.ID == "" { // it has ended since the decision was checked
		_, err := guard.Abandon(ctx, d.pool, taken.Holder)
		return Ended{}, errors.Join(ErrSuperseded, err)
	}
	// SQL keeps the typed ID only for searches, because only the provider names a payment's ID.
	verdict := psp.Response{Verdict: psp.Succeeded, TradeNo: r.TradeNo}
	if r.Verdict == Refused {
		verdict.Verdict = psp.Terminal
		verdict.Code, verdict.Message = cmp.Or(r.Code, "operator"), "recorded by an operator"
	}
	return d.finish(ctx, service, taken, verdict)
}

func (d *Desk) takeOver(ctx context.Context, o guard.Operation) (*payments.Service, payments.ByHand, error) {
	service, err := payments.NewForCommand(ctx, d.pool, nil, slog.Default())
	if err != nil {
		return nil, payments.ByHand{}, fmt.Errorf("resolve the key: %w", err)
	}
	taken, err := service.TakeByHand(ctx, o)
	return service, taken, wrapError("resolve the key", err)
}

func (d *Desk) finish(
	ctx context.Context, service *payments.Service, taken payments.ByHand, verdict psp.Response,
) (Ended, error) {
	done, err := service.EndByHand(ctx, taken, verdict, d.respond)
	switch {
	case err != nil:
		return Ended{}, fmt.Errorf("finish the key's charge or refund: %w", err)
	case done.Outcome == payments.LeftInDoubt:
		return Ended{}, errUnrecorded
	case done.Outcome != guard.Completed && done.Outcome != payments.Released:
		return Ended{}, ErrSuperseded
	case done.Outcome == guard.Completed && verdict.Verdict == psp.NotFound:
		// The operator asked to release the key, but a provider webhook had already reported a result. The key
		// stores that result instead.
		return Ended{Outcome: guard.Completed}, nil
	}
	ended := Ended{Outcome: taken.Outcome, OrderID: taken.Movement.OrderID, ID: taken.Movement.ID}
	order, err := d.Order(ctx, taken.Holder.Scope, ended.OrderID)
	if err != nil {
		return ended, err
	}
	for _, m := range append(order.Charges, order.Refunds...) {
		if m.ID() == ended.ID && !m.Superseded {
			ended.Status = payments.Status(m.Status)
		}
	}
	return ended, nil
}
