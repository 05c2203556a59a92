package payments

import (
	"context"
	"fmt"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

// asked finds out by our number what became of a movement.
func (s *Service) asked(ctx context.Context, m Movement) psp.Result {
	provider := s.providerOf(ctx, m)
	if m.Kind == Refund {
		return s.logged(ctx, m, "query_refund", provider.QueryRefund(ctx, m.refund("")))
	}
	return s.checked(ctx, m, "query", provider.Query(ctx, m.trade()))
}

// closed sees to it that nobody can pay a charge any more.
func (s *Service) closed(ctx context.Context, m Movement) psp.Result {
	return s.checked(ctx, m, "close", s.providerOf(ctx, m).Close(ctx, m.trade()))
}

// clockLeeway is how far a provider's clock may be off the database's.
const clockLeeway = 10 * 60 // seconds

// checked refuses to believe a success over another amount than the order's, or one
// that another program of the same merchant made under our number.
func (s *Service) checked(ctx context.Context, m Movement, operation string, result psp.Result) psp.Result {
	code := result.Code
	switch {
	case result.Verdict != psp.Succeeded:
	case result.Mark.ChargeID != "" && result.Mark.ChargeID != m.ID:
		result.Verdict, result.Code = psp.Terminal, "number_in_use"
		result.Message = "another program of this merchant was paid under the number " + m.Number
	case result.Mark.ChargeID == "" && !result.PaidAt.IsZero() && result.PaidAt.Unix()+clockLeeway < m.CreatedAt.Unix():
		result.Verdict, result.Code = psp.InDoubt, "earlier_payment"
		result.Err = fmt.Errorf("the provider reports a payment made at %s, before this charge began", result.PaidAt)
		s.openCase(ctx, m, result, code)
	case result.Paid != (money.Money{}) && result.Paid != m.Money:
		result.Verdict, result.Code = psp.InDoubt, "amount_mismatch"
		result.Err = fmt.Errorf("the provider reports %d %s paid, but the order costs %d %s",
			result.Paid.Amount, result.Paid.Currency, m.Money.Amount, m.Money.Currency)
		s.openCase(ctx, m, result, code)
	}
	return s.logged(ctx, m, operation, result)
}

func (s *Service) logged(ctx context.Context, m Movement, operation string, result psp.Result) psp.Result {
	s.log.InfoContext(ctx, "provider answered", "operation", operation, "provider", m.Provider,
		"order_id", m.OrderID, string(m.Kind)+"_id", m.ID, "number", m.Number,
		"verdict", result.Verdict.String(), "code", result.Code, "error", result.Err)
	return result
}

// openCase puts a payment that is not what was asked for before a person, as its
// notification does. code is the provider's own.
func (s *Service) openCase(ctx context.Context, m Movement, result psp.Result, code string) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), callTime)
	defer cancel()
	if _, err := s.ApplyNotification(ctx, m.Provider, psp.Notification{
		Event: psp.EventPaid, Key: "inquiry:" + m.ID + ":" + result.TradeNo, Number: m.Number, TradeNo: result.TradeNo,
		Money: result.Paid, PaidAt: result.PaidAt, Code: code,
	}); err != nil {
		s.log.WarnContext(ctx, "could not open a case for an unexpected payment; will retry at the next inquiry", "error", err)
	}
}

// believed takes "no such trade" for in doubt while a request may be on its way.
func believed(result psp.Result, quiet bool) psp.Result {
	if result.Verdict == psp.NotFound && !quiet && !result.Barred {
		result.Verdict = psp.InDoubt
	}
	return result
}
