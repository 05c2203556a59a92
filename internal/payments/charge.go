package payments

import (
	"context"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/guard"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/telemetry/metrics"
)

// ChargeRequest is a client's request to charge an order, validated.
type ChargeRequest struct {
	Guard    guard.Request
	Provider string
	OrderID  string
	Money    money.Money
	Subject  string
	Method   string
	Fields   map[string]string
}

// terms is a hash of what the provider is told besides: with the same terms, a buyer
// goes on with the same trade.
func (r ChargeRequest) terms() string {
	if len(r.Fields) == 0 {
		return ""
	}
	hash := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(r.Fields)) {
		_, _ = fmt.Fprintf(hash, "%q=%q;", name, r.Fields[name])
	}
	return base64.RawStdEncoding.EncodeToString(hash.Sum(nil)[:12])
}

// ChargeOrder claims the key and, when it is claimed, charges the order.
//
// An error means that the database did not answer: nothing was charged, or
// what was charged is in doubt and its key is still held.
func (s *Service) ChargeOrder(ctx context.Context, request ChargeRequest, respond Respond) (Result, error) {
	provider, ok := s.providers[request.Provider]
	if !ok {
		return Result{}, fmt.Errorf("charge order %s: provider %s is not configured", request.OrderID, request.Provider)
	}
	chargeID, err := newID("ch_")
	if err != nil {
		return Result{}, err
	}
	number, spare := provider.Numbers(request.Method).For(s.limits.NumberPrefix, request.OrderID, chargeID)
	var row answerRow
	began := time.Now()
	call := func(ctx context.Context, again bool) error {
		row = answerRow{}
		return s.db.QueryRow(ctx, beginChargeSQL, request.Guard.Scope, request.Guard.Key, request.Guard.Path,
			request.Guard.Hash, request.Guard.Scope, request.OrderID, chargeID, request.Provider, request.Method, request.terms(),
			request.Money.Amount, request.Money.Currency, number, spare, s.limits.Lease, s.limits.TTL, s.limits.checkout(), again,
			s.limits.quiet()).Scan(row.targets()...)
	}
	busy, err := s.begin(ctx, request.OrderID, call)
	if postgres.Taken(err, "movements_number") {
		number = spare
		busy, err = s.begin(ctx, request.OrderID, call)
	}
	if busy || err != nil {
		return s.busyOr(ctx, err, "begin a charge on order "+request.OrderID)
	}
	s.claimed(metrics.Charge, row.guard.Result())
	holder := guard.Holder{Scope: request.Guard.Scope, Key: request.Guard.Key, Fence: row.guard.Result().Fence}
	if row.result().Outcome == closeFirst {
		left := row.movement.movement()
		row = answerRow{}
		if began, err = s.replace(ctx, holder, left, request, chargeID, [2]string{number, spare}, &row); err != nil {
			return Result{}, err
		}
	}
	begun := row.result()
	if begun.Outcome != guard.Claimed {
		return begun, nil
	}
	charge := begun.Movement
	if row.number != nil { // it is new
		var ends time.Time
		if row.ends != nil {
			ends = *row.ends
		}
		charge = Movement{
			ID: chargeID, Kind: Charge, OrderID: request.OrderID, Provider: request.Provider, Number: *row.number, Method: request.Method,
			Money: request.Money, Status: Processing, PayableUntil: ends, CreatedAt: *row.at, UpdatedAt: *row.at,
		}
	}
	a := attempt{Service: s, movement: charge, holder: holder, respond: respond, began: began, quiet: row.isQuiet()}
	a.move = func(ctx context.Context) psp.Result {
		return s.checked(ctx, charge, "charge", s.providerOf(ctx, charge).Charge(ctx, psp.ChargeRequest{
			Number: charge.Number, Mark: psp.Mark{ChargeID: charge.ID, OrderID: charge.OrderID}, Money: charge.Money,
			Subject: request.Subject, Method: charge.Method, Fields: request.Fields, ExpiresAt: charge.PayableUntil,
		}))
	}
	result, err := a.run(ctx, row.guard.Result().Recovered)
	s.metrics.Ended(metrics.Charge, endOf(result.Outcome, a.movement.Status))
	return result, err
}

// replace closes the charge that the buyer left, as far as its provider closes any on
// request, and starts the new one. The key is held meanwhile, and anew from the time that
// is returned.
func (s *Service) replace(
	ctx context.Context, holder guard.Holder, left Movement, request ChargeRequest, chargeID string, numbers [2]string, into *answerRow,
) (began time.Time, err error) {
	ctx = context.WithoutCancel(ctx)
	closing, cancel := context.WithTimeout(ctx, s.limits.Deadline/2)
	defer cancel()
	became := "open"
	result := s.closed(closing, left)
	switch result.Verdict { //nolint:exhaustive // whatever else it says, the buyer can still pay
	case psp.Succeeded:
		became = string(Succeeded)
	case psp.Terminal:
		became = "closed"
	}
	began = time.Now()
	err = postgres.Again(ctx, settleTime, callTime, func(ctx context.Context) error {
		*into = answerRow{}
		return s.settling.QueryRow(ctx, replaceChargeSQL, holder.Scope, holder.Key, holder.Fence, left.OrderID, left.ID, became,
			result.TradeNo, chargeID, request.Provider, request.Method, request.terms(), numbers[0], numbers[1], s.limits.GiveBack,
			s.limits.Lease, s.limits.checkout()).Scan(into.targets()...)
	})
	if err != nil {
		return began, fmt.Errorf("replace charge %s of order %s: %w", left.ID, left.OrderID, err)
	}
	return began, nil
}
