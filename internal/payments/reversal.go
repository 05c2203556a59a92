package payments

import (
	"context"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/database/postgres"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/timeouts"
)

type startReversalParams struct {
	Merchant       string        `sql:"p_merchant,text"`
	OrderID        string        `sql:"p_order_id,text"`
	MovementID     string        `sql:"p_movement_id,text"`
	Paid           bool          `sql:"p_paid,boolean"`
	QueryAge       time.Duration `sql:"p_query_age,interval"`
	InFlightWindow time.Duration `sql:"p_in_flight_window,interval"`
}

var startReversal = postgres.Named[startReversalParams](`SELECT r.sent_at, r.earlier_sent_at FROM payments.start_reversal(...) AS r`)

const withdrawReversalSQL = `SELECT payments.withdraw_reversal(p_merchant => $1::text, p_order_id => $2::text, p_movement_id => $3::text,
       p_sent_at => $4::timestamptz, p_earlier_sent_at => $5::timestamptz)`

// reverseCharge asks the provider to reverse a direct debit, which cancels it and returns any money that was paid. It
// first calls the SQL function payments.start_reversal, which decides whether the reversal may be sent and records it.
//
// status is the result of the status query that began at queriedAt. It is returned if no reversal is sent.
func (s *Service) reverseCharge(ctx context.Context, m Movement, status report, queriedAt time.Time) report {
	mark := status.charge.Mark.ChargeID
	if status.Verdict == psp.Succeeded && mark != "" && OwnerDigits(mark) != OwnerDigits(m.ID) {
		return status // Another system's payment has our reference.
	}
	policy, deadline := s.policyOf(m), s.config.Deadline
	isLate := func() bool { return clock.Now().Sub(queriedAt) > deadline } // True if this server was paused.
	if isLate() {
		return status
	}
	var sentAt, earlierSentAt *time.Time
	err := s.finishing(m.OrderID, busyWait).QueryRow(ctx, startReversal.SQL, startReversal.Args(startReversalParams{
		Merchant: m.Merchant, OrderID: m.OrderID, MovementID: m.attemptID, Paid: status.Verdict == psp.Succeeded,
		QueryAge: policy.QueryLag + deadline, InFlightWindow: policy.ChargeWindow + deadline,
	})...).Scan(&sentAt, &earlierSentAt)
	if err != nil {
		s.log.WarnContext(ctx, "could not record a reversal, so it was not sent", "charge_id", m.ID, "error", err)
	}
	if err != nil || sentAt == nil {
		return status
	}

	result, unapplied := status, true
	if !isLate() {
		trade := m.Trade()
		trade.Reverse = true
		if status.Verdict == psp.Succeeded {
			trade.TradeNo = status.TradeNo
		}
		var reversal psp.Reversal
		result, reversal = s.sendClose(ctx, m, "reverse", trade)
		unapplied = reversal == psp.ReversalRefused
	}
	if unapplied {
		// start_reversal has recorded the reversal as sent, but it was refused or never sent. Remove that record.
		//
		// A failed removal is tolerable. payonce does not trust a payment while a recorded reversal may be in flight,
		// because that reversal could still return the money. So if the buyer pays, payonce may send another reversal
		// instead of crediting the payment. The buyer loses no money.
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), timeouts.Scale(callTime))
		defer cancel()
		err := s.finishing(m.OrderID, busyWait).QueryRow(ctx, withdrawReversalSQL, m.Merchant, m.OrderID, m.attemptID, sentAt, earlierSentAt).Scan(new(bool))
		if err != nil {
			s.log.WarnContext(ctx, "could not record that a reversal was refused", "charge_id", m.ID, "error", err)
		}
	}
	return result
}
