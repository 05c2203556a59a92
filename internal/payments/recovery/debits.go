package recovery

import (
	"context"
	"fmt"
	"time"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

// When the database loses commits, a direct debit may still be in flight, and can take money minutes later. Where the
// provider allows it, recovery closes every such debit before its order accepts another debit.
//
// There are two cases:
//   - The debit's row was lost. stopLostDebits finds the debit in the provider's list of debits.
//   - The row survived, but payonce may have resent the debit and lost the record of that resend. stopLostResend
//     handles this during the look-up of the order.

const isChargeLostSQL = `SELECT payments.is_charge_lost(p_charge_id => $1::text, p_order_id => $2::text, p_account => $3::text,
       p_prefix => $4::text, p_detected_at => $5::timestamptz)`

// stopLostDebits closes the account's direct debits that have no database row.
//
// A debit that is already paid or in progress cannot be closed, so stopLostDebits restores its row instead. The
// restored row blocks new charges for that order only. Waiting here for the debit to finish would block new charges
// for the whole account, for up to a day if the cardholder must be notified first.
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
	results, err := psp.LookUpEach(ctx, lost, func(m payments.Movement) (result psp.ChargeResult, err error) {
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

// mayHaveLostResend reports whether the unpaid charge m is a direct debit that payonce may have sent again during the
// period whose commits were lost. A pending charge does not qualify, because it is never resent.
func (o *orderSearch) mayHaveLostResend(m payments.Movement) bool {
	lostAt := o.plan.Window.DetectedAt
	return !o.dryRun && lostAt != nil && !m.CreatedAt.After(*lostAt) && m.Trade().Direct && m.Status != payments.Pending
}

// stopLostResend handles a direct debit that payonce may have sent again during the period whose commits were lost. It
// returns true once such a request can no longer take effect.
//
// If the charge is stored as failed, stopLostResend closes it at the provider.
//
// If the charge has no result yet, stopLostResend only queries the provider, because closing an unprocessed charge
// would look like a decline. While the query finds nothing, stopLostResend returns false, and the order is looked up
// again later. Eventually the reconciler marks the charge as failed, and the next look-up closes the charge.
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
