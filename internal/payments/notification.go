package payments

import (
	"cmp"
	"context"
	"fmt"

	"github.com/payonce/payonce/internal/providers/psp"
)

// Effect is what a provider webhook did.
type Effect string

// These are the results of payments.apply_webhook. Applied, Duplicate, Recorded and Foreign acknowledge the webhook.
// After any other result, the provider resends it.
const (
	Applied   Effect = "applied"
	Duplicate Effect = "duplicate"
	// Recorded means that the webhook was stored but pays no order, for example because its amount is wrong. If money
	// moved, the payment is held.
	Recorded Effect = "recorded"
	// Foreign means that the payment belongs to another system on our provider account.
	Foreign Effect = "foreign"
	// Unclear means that the webhook cannot be fully applied yet, so the provider must resend it. For example, it
	// reports a direct debit as paid while payonce may be cancelling that debit.
	Unclear Effect = "conflict"
)

// Acknowledged reports whether the provider may stop resending the webhook.
func (e Effect) Acknowledged() bool {
	return e == Applied || e == Duplicate || e == Recorded || e == Foreign
}

// ApplyNotification applies a provider webhook whose signature has been verified. A duplicate has no effect, so it is
// safe to call again after an error.
func (s *Service) ApplyNotification(ctx context.Context, account, provider string, n psp.Notification) (Effect, error) {
	for _, more := range n.More {
		if effect, err := s.ApplyNotification(ctx, account, provider, more); err != nil || !effect.Acknowledged() {
			return effect, err
		}
	}
	if n.Event == psp.EventOther {
		return Applied, nil
	}
	e := evidence{
		Provider: provider, Account: account, Number: text(n.Number), TradeNo: text(n.TradeNo),
		Mark: text(n.Mark.ChargeID), OrderID: text(n.Mark.OrderID), PaidAt: n.PaidAt, Code: text(n.Code), Debiting: n.Debiting,
		Currency: text(n.Money.Currency), OtherAmount: n.OtherMoney.Amount, OtherCurrency: text(n.OtherMoney.Currency),
		RefundNumber: text(n.RefundID), RefundTradeNo: text(n.RefundTradeNo), RefundAmount: n.Refunded.Amount, RefundedTotal: n.RefundedTotal.Amount,
		ReportedAt: n.ReportedAt, ToMerchant: n.ToMerchant, Received: n.Received.Amount,
		OtherIDs: texts(n.OtherIDs), SavedMethod: text(n.SavedMethod),
		ReturnedAt: n.ReturnedAt, OtherPrefix: s.hasOtherPrefix(account, n.Number),
	}
	if n.Money.Currency != "" {
		e.Amount = &n.Money.Amount
	}
	if n.DisputeID != "" || n.Disputed.Amount > 0 {
		e.addDispute(n)
	}
	encoded, err := e.encode()
	if err != nil {
		return "", err
	}
	if n.Event == psp.EventIdentified {
		if err := s.db.QueryRow(ctx, recordProviderIDsSQL, encoded).Scan(nil); err != nil {
			return "", fmt.Errorf("apply webhook %s: %w", n.Key, err)
		}
		return Applied, nil
	}
	merchant, err := s.routeEvidence(ctx, account, encoded)
	if err != nil {
		return "", err
	}
	var effect Effect
	err = s.finishing(cmp.Or(n.Mark.OrderID, n.Number, n.TradeNo), busyWait).QueryRow(ctx, applyWebhook.SQL, applyWebhook.Args(applyWebhookParams{
		EventKey: n.Key, Event: string(n.Event), Evidence: encoded, Scope: cmp.Or(merchant, "webhook"),
		Prefix: s.account(account).NumberPrefix, TTL: s.config.EventTTL, AutoRefund: s.config.AutoRefund,
	})...).Scan(&effect)
	if err != nil {
		return "", fmt.Errorf("apply webhook %s: %w", n.Key, err)
	}
	s.noteIf(effect == Applied, Receipt{Account: account, EventKey: n.Key})
	if effect == Applied || effect == Recorded {
		s.config.OnEvent()
	}
	return effect, nil
}
