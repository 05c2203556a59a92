package recovery

import (
	"context"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// A direct debit that was sent before the database lost commits can take effect minutes later. Where the provider
// allows it, recovery closes every such debit before its order accepts another debit.
//
// If the debit's whole row was lost, stopLostDebits finds it in the provider's list of debits. If the row survived and
// only the record of a resend was lost, stopLostResend handles it during the look-up of its order.

const isChargeLostSQL = `SELECT payments.is_charge_lost(p_charge_id => $1::text, p_order_id => $2::text, p_account => $3::text,
       p_prefix => $4::text, p_detected_at => $5::timestamptz)`

// stopLostDebits closes the account's direct debits that have no database row.
//
// A debit that is already paid or in progress cannot be closed, so it is recorded. It then blocks only its own order.
// Waiting for it to finish would block the whole account, for up to a day if the cardholder must be notified first.
func (r *Recovery) stopLostDebits(ctx context.Context, window lossWindow, list eventList, since time.Time) error {
	debits, err := list.debits.ListDebits(ctx, since)
	if err != nil {
		return err
	}
	var lost []payments.Movement
	for _, debit := range debits {
		var isLost bool
		err := r.service.PatientDatabase().QueryRow(ctx, isChargeLostSQL,
			debit.Mark.ChargeID, debit.Mark.OrderID, list.account, r.service.NumberPrefixes()[list.account], window.DetectedAt).Scan(&isLost)
		if err != nil {
			return fmt.Errorf("look for charge %s: %w", debit.Mark.ChargeID, err)
		}
		if isLost {
			lost = append(lost, payments.Movement{
				ID: debit.Mark.ChargeID, Kind: payments.Charge, OrderID: debit.Mark.OrderID, Provider: list.provider, Account: list.account,
				Number: debit.Number, Money: debit.Money, TradeNo: debit.TradeNo, CreatedAt: debit.StartedAt,
			})
		}
	}
	results, err := psp.LookUpEach(ctx, lost, func(m payments.Movement) (result psp.Result, err error) {
		err = psp.RetryListCall(ctx, func() (err error) {
			ctx, cancel := context.WithTimeout(ctx, minSweepTime)
			defer cancel()
			if !psp.AwaitListTurn(ctx) {
				return fmt.Errorf("close charge %s: the rate limit leaves no time for it", m.ID)
			}
			result, err = r.service.StopDebit(ctx, m)
			return err
		})
		return result, err
	})
	if err != nil {
		return err
	}
	for i, result := range results {
		if result.Verdict != psp.Succeeded && !result.Debiting {
			continue
		}
		if _, err := r.service.AdoptPayment(ctx, lost[i], result); err != nil {
			return err
		}
	}
	return nil
}

// mayHaveLostResend reports whether the lost commits may include a resend of the unpaid direct debit m. It is false
// for a pending charge, because a pending charge is never resent.
func (o *orderSearch) mayHaveLostResend(m payments.Movement) bool {
	lostAt := o.plan.Window.DetectedAt
	return !o.dryRun && lostAt != nil && !m.CreatedAt.After(*lostAt) && m.Trade().Direct && m.Status != payments.Pending
}

// stopLostResend guards against a resend of the direct debit m. payonce may have sent m again, and then lost the
// record of that resend with the lost commits. stopLostResend returns true once no such resend can take effect.
//
// A charge that is stored as failed is closed at the provider.
//
// A charge without a result is only queried. Closing it before the provider has processed it would make it look
// declined. While the query finds nothing, stopLostResend returns false, and the order is looked up again later.
// Eventually the reconciler marks the charge as failed, and the next look-up closes it.
func (o *orderSearch) stopLostResend(ctx context.Context, m payments.Movement) bool {
	if m.Status != payments.Failed {
		verdict := o.query(ctx, m, false)
		return verdict != psp.NotFound && verdict != psp.InDoubt
	}
	if !o.awaitTurn(ctx, m) {
		return false
	}
	result, err := o.service.StopDebit(ctx, m)
	if err != nil {
		o.noteFailure(m.Provider, err.Error())
		return false
	}
	if result.Verdict == psp.Succeeded {
		return o.query(ctx, m, false) == psp.Succeeded
	}
	return !result.Debiting
}
