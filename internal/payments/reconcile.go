package payments

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/telemetry/metrics"
	"github.com/payonce/payonce/internal/telemetry/tracing"
)

// Inquiry is what a reconciler found out about one charge or refund.
type Inquiry struct {
	// Movement is what was asked about, as it then is.
	Movement Movement
	// Outcome is Completed or Replay when its key has its response, Released
	// when the money surely did not move, LeftInDoubt when the provider did not
	// tell, and empty when there was no key to complete.
	Outcome guard.Outcome
}

// The tasks of a reconciler. Asking moves no money, so that several may be at work
// beside clients' retries and notifications.
const (
	ask       = "ask"
	closeIt   = "close" // its buyer had the time to pay, or has paid otherwise
	sendIt    = "send"  // a refund that no client waits for
	dueAtOnce = 20
)

// due is one row of payments.list_due.
type due struct{ Merchant, OrderID, MovementID string }

// Inquire takes the charge or refund that is longest due at one of the providers, or the
// one with id if that is not empty, and does what is to be done; false: none is due.
func (s *Service) Inquire(ctx context.Context, providers []string, id string, respond Respond) (Inquiry, bool, error) {
	rows, err := s.listing(ctx, listDueSQL, providers, id, dueAtOnce)
	if err != nil {
		return Inquiry{}, false, err
	}
	for _, next := range rows {
		var task taskRow
		err := s.db.QueryRow(ctx, takeSQL, next.Merchant, next.OrderID, next.MovementID, s.limits.Lease, s.limits.TTL, s.limits.quiet(),
			s.limits.checkout()).Scan(task.targets()...)
		if err != nil {
			return Inquiry{}, false, fmt.Errorf("take %s: %w", next.MovementID, err)
		}
		if task.task != nil {
			inquiry, err := s.do(ctx, task, respond)
			return inquiry, true, err
		}
	}
	return Inquiry{}, false, nil
}

func (s *Service) listing(ctx context.Context, sql string, args ...any) ([]due, error) {
	rows, err := s.pool.Query(ctx, sql, args...)
	if err != nil {
		return nil, fmt.Errorf("list what is due: %w", err)
	}
	found, err := pgx.CollectRows(rows, pgx.RowToStructByPos[due])
	if err != nil {
		return nil, fmt.Errorf("list what is due: %w", err)
	}
	return found, nil
}

// do ends what can be ended and counts what it found. With a key that is an attempt
// that only asks.
func (s *Service) do(ctx context.Context, task taskRow, respond Respond) (inquiry Inquiry, err error) {
	m := task.movement.movement()
	work := metrics.Work(m.Kind)
	ctx, span := s.tracer.Start(ctx, "reconcile "+string(work))
	defer func() {
		if err == nil {
			found := endOf(inquiry.Outcome, inquiry.Movement.Status)
			s.metrics.Found(work, found)
			span.SetAttributes(tracing.Outcome.String(found))
		}
		span.End()
	}()
	quiet := task.quiet != nil && *task.quiet
	if task.fence != nil {
		s.metrics.TakeOver(work, metrics.Reconciler)
		a := attempt{
			Service: s, movement: m, respond: respond, quiet: quiet,
			holder: guard.Holder{Scope: *task.scope, Key: task.movement.row.Key, Fence: *task.fence},
		}
		result, err := a.run(ctx, true)
		return Inquiry{Movement: a.movement, Outcome: result.Outcome}, err
	}
	bounded, cancel := context.WithTimeout(ctx, s.limits.Deadline)
	defer cancel()
	var result psp.Result
	switch *task.task {
	case closeIt:
		result = s.closed(bounded, m)
	case sendIt:
		result = s.givenBack(bounded, m, "")
	default:
		result = believed(s.asked(bounded, m), quiet)
	}
	var status Status
	err = s.settling.QueryRow(ctx, recordSQL, m.OrderID, m.ID, recorded(*task.task, result), result.TradeNo, result.Code, result.Message,
		s.limits.GiveBack).Scan(&status)
	if err != nil {
		return Inquiry{}, fmt.Errorf("save the result of %s: %w", m.ID, err)
	}
	m.decide(status, result)
	return Inquiry{Movement: m}, nil
}

// recorded is a verdict in the words of payments.record. A trade that was to be closed
// ends by nothing but a payment or the provider's word that there can be none.
func recorded(task string, result psp.Result) string {
	switch {
	case task == closeIt && result.Verdict == psp.Terminal:
		return "closed"
	case task == closeIt && result.Verdict != psp.Succeeded:
		return string(InDoubt)
	case result.Undelivered:
		return "undelivered"
	case task == sendIt && result.Again:
		return "unsent"
	}
	switch result.Verdict {
	case psp.Succeeded:
		return string(Succeeded)
	case psp.Pending:
		return string(Pending)
	case psp.Terminal:
		return string(Failed)
	case psp.NotFound:
		return "unsent"
	case psp.Transient:
		if task == sendIt {
			return "unsent"
		}
	case psp.InDoubt:
	}
	return string(InDoubt)
}

// Expire closes the orders whose time is over, and settles the cases that have
// settled themselves. It returns how many orders it closed.
func (s *Service) Expire(ctx context.Context) (int, error) {
	closed, settled := 0, 0
	if err := s.db.QueryRow(ctx, settleCasesSQL).Scan(&settled); err != nil {
		return 0, fmt.Errorf("close the cases that have settled themselves: %w", err)
	}
	rows, err := s.listing(ctx, listExpiredSQL)
	if err != nil {
		return 0, err
	}
	for _, order := range rows {
		var ended bool
		if err := s.db.QueryRow(ctx, expireOrderSQL, order.OrderID).Scan(&ended); err != nil {
			return closed, fmt.Errorf("close order %s: %w", order.OrderID, err)
		}
		if ended {
			closed++
		}
	}
	return closed, nil
}

// Unasked counts what has no end yet at each provider that this service does not have.
func (s *Service) Unasked(ctx context.Context) (map[string]int64, error) {
	var unasked map[string]int64
	if err := s.db.QueryRow(ctx, unaskedSQL, s.Providers()).Scan(&unasked); err != nil {
		return nil, fmt.Errorf("count the charges and refunds whose provider is not configured: %w", err)
	}
	return unasked, nil
}

// Providers lists the names of those that this service can ask.
func (s *Service) Providers() []string {
	return slices.Sorted(maps.Keys(s.providers))
}
