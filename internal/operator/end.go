package operator

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// Verdict is what a person found out at the provider.
type Verdict string

// The verdicts on a charge or refund.
const (
	// Moved means that the money moved.
	Moved Verdict = "moved"
	// Refused means that the provider refused for good.
	Refused Verdict = "refused"
)

// Errors of a resolution that does not fit its key. The key is in doubt as before.
var (
	ErrNeedsVerdict  = errors.New("the key started a charge or refund: say --moved or --refused, the response follows from it")
	ErrNeedsResponse = errors.New("the key started no charge or refund: give the response with --status and --body-file")
	// ErrOvertaken: what the person found out is not what counts.
	ErrOvertaken = errors.New("nothing was recorded: somebody else has just taken this key over, or a webhook says otherwise; look at the key again")
)

// errUnrecorded: whether it was recorded shows when the lease of the person's own
// claim is over.
var errUnrecorded = errors.New("the database did not respond, so nobody knows whether this was recorded; look at the key again in a minute")

// Resolution says how the work of a key ended: Verdict for a charge or refund,
// Response for anything else.
type Resolution struct {
	Verdict  Verdict
	TradeNo  string
	Code     string
	Response guard.Response
}

// Ended is what became of a key.
type Ended struct {
	// Outcome is taken when it was ended; else held, completed or gone, and
	// nothing changed.
	Outcome guard.Outcome `json:"outcome"`
	// OrderID and ID name the charge or refund that was ended with it, Status
	// what it then is.
	OrderID string          `json:"order_id,omitempty"`
	ID      string          `json:"id,omitempty"`
	Status  payments.Status `json:"status,omitempty"`
}

// Release frees an open key whose work surely had no effect; its charge or
// refund is recorded as unsent.
func (d *Desk) Release(ctx context.Context, o guard.Operation) (Ended, error) {
	o.Action = "release"
	service, taken, err := d.take(ctx, o)
	if err != nil || taken.Outcome != guard.Taken {
		return Ended{Outcome: taken.Outcome}, err
	}
	ctx = context.WithoutCancel(ctx) // once it is begun it is ended
	if taken.Movement.ID == "" {
		held, err := guard.Release(ctx, d.pool, taken.Holder)
		if err == nil && !held {
			err = ErrOvertaken
		}
		return Ended{Outcome: taken.Outcome}, err
	}
	return d.end(ctx, service, taken, psp.Result{Verdict: psp.NotFound, Code: "operator"})
}

// Resolve ends an open key with a response.
func (d *Desk) Resolve(ctx context.Context, o guard.Operation, r Resolution) (Ended, error) {
	o.Action = "resolve"
	service, taken, err := d.take(ctx, o)
	if err != nil || taken.Outcome != guard.Taken {
		return Ended{Outcome: taken.Outcome}, err
	}
	ctx = context.WithoutCancel(ctx)
	hasMovement := taken.Movement.ID != ""
	switch {
	case hasMovement && r.Verdict == "":
		return d.giveBack(ctx, service, taken, ErrNeedsVerdict)
	case !hasMovement && r.Verdict != "":
		return d.giveBack(ctx, service, taken, ErrNeedsResponse)
	case !hasMovement:
		done, err := guard.Complete(ctx, d.pool, taken.Holder, r.Response)
		if err != nil {
			return d.giveBack(ctx, service, taken, err)
		}
		if done.Outcome != guard.Completed {
			err = ErrOvertaken
		}
		return Ended{Outcome: taken.Outcome}, err
	}
	if r.TradeNo == taken.Movement.Number {
		// Providers' consoles show it beside their own, by which the notification that is
		// still to come would be of another payment.
		r.TradeNo = ""
	}
	verdict := psp.Result{Verdict: psp.Succeeded, TradeNo: r.TradeNo}
	if r.Verdict == Refused {
		verdict = psp.Result{Verdict: psp.Terminal, TradeNo: r.TradeNo, Code: r.Code, Message: "recorded by an operator"}
	}
	return d.end(ctx, service, taken, verdict)
}

func (d *Desk) take(ctx context.Context, o guard.Operation) (*payments.Service, payments.ByHand, error) {
	if !d.payments {
		outcome, holder, err := guard.TakeByHand(ctx, d.db, o)
		return nil, payments.ByHand{Outcome: outcome, Holder: holder}, doing("resolve the key", err)
	}
	service, err := payments.NewForCommand(ctx, d.pool, nil, slog.Default())
	if err != nil {
		return nil, payments.ByHand{}, fmt.Errorf("resolve the key: %w", err)
	}
	taken, err := service.TakeByHand(ctx, o)
	return service, taken, doing("resolve the key", err)
}

func (d *Desk) end(
	ctx context.Context, service *payments.Service, taken payments.ByHand, verdict psp.Result,
) (Ended, error) {
	done, err := service.EndByHand(ctx, taken, verdict, d.respond)
	switch {
	case err != nil:
		return Ended{}, fmt.Errorf("end the work of the key: %w", err)
	case done.Outcome == payments.LeftInDoubt:
		return Ended{}, errUnrecorded
	case done.Outcome != guard.Completed && done.Outcome != payments.Released:
		return Ended{}, ErrOvertaken
	case done.Outcome == guard.Completed && verdict.Verdict == psp.NotFound:
		// A notification had decided before: the key has its response and is not free.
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

// giveBack leaves a taken key, and what it started, in doubt again.
func (d *Desk) giveBack(ctx context.Context, service *payments.Service, taken payments.ByHand, because error) (Ended, error) {
	if taken.Movement.ID != "" {
		_, err := service.EndByHand(ctx, taken, psp.Result{Verdict: psp.InDoubt, Code: "operator"}, d.respond)
		return Ended{}, errors.Join(because, err)
	}
	_, err := guard.Abandon(ctx, d.pool, taken.Holder)
	return Ended{}, errors.Join(because, err)
}
