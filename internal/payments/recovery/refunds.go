package recovery

import (
	"context"
	"slices"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// retriableRefund is a refund that has not succeeded. It may have been retried, and the database may have lost the
// record of that retry.
type retriableRefund struct {
	Row *payments.MovementRow
	// Retries[i] lists the references that the (i+1)th attempt after Row could have used. Recovery does not know how
	// many of these attempts were made.
	Retries [][]string
}

type foundRefund struct {
	psp.Notification

	account, provider string
}

// listRefunds asks the provider for a payment's refunds, because the database may have lost some, and adds them to
// o.refunds. It reports whether the provider responded.
func (o *orderSearch) listRefunds(ctx context.Context, charge payments.Movement) bool {
	if list, _ := o.findEventList(charge.Account, charge.Provider); list.required {
		return true // Recovery must read this account's event list anyway, and that list has every refund.
	}
	lister, ok := o.service.FindRefundLister(charge.Account, charge.Provider)
	if !ok {
		return !slices.ContainsFunc(o.plan.Refunds, func(refund retriableRefund) bool {
			return refund.Row.ChargeID == charge.ID && !o.searchRetries(ctx, charge, refund)
		})
	}
	if !o.awaitTurn(ctx, charge) {
		return false
	}
	refunds, err := lister.ListRefunds(ctx, charge.Trade())
	if err != nil {
		o.log.WarnContext(ctx, "could not list the refunds of a payment, will retry", "provider", charge.Provider, "order_id", charge.OrderID, "error", err)
		o.noteFailure(charge.Provider, err.Error())
	}
	o.noteRefunds(charge, refunds...)
	return err == nil
}

// searchRetries looks for lost retries of a refund, and reports whether the provider responded. If payonce missed a
// successful retry, the refund would still show as failed, and the merchant would refund again.
func (o *orderSearch) searchRetries(ctx context.Context, charge payments.Movement, refund retriableRefund) bool {
	m := refund.Row.Movement()
	m.Parent = &charge
	refunds, responded := payments.SearchAttempts(ctx, m, refund.Retries, o.queryRefund)
	o.noteRefunds(charge, refunds...)
	return responded
}

func (o *orderSearch) queryRefund(ctx context.Context, m payments.Movement) (found psp.RefundResult) {
	o.ask(ctx, m, func() psp.Response {
		found = o.service.QueryRefund(ctx, m)
		return found.Response
	})
	return found
}

func (o *orderSearch) noteRefunds(charge payments.Movement, refunds ...psp.Notification) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for _, refund := range refunds {
		o.refunds = append(o.refunds, foundRefund{refund, charge.Account, charge.Provider})
	}
}
