package recovery

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	claimReferenceLookupSQL = `SELECT coalesce(payments.claim_reference_lookup(p_done => nullif($1::text, '')::jsonb)::text, '')`
	findReferenceOwnerSQL   = `SELECT payments.find_reference_owner(p_number => $1::text, p_prefix => $2::text, p_order_id => $3::text, p_attempts => $4::int)`
)

// referenceLookup is a payment or refund that appears in a provider's statement but is not recorded in the database.
type referenceLookup struct {
	Account, Provider, Number string
	TradeNo                   string `json:"trade_no"`
	RefundNumber              string `json:"refund_number"`
	RefundAmount              int64  `json:"refund_amount"`
	Charge                    *payments.MovementRow
}

// lookUpReferences asks the providers about each referenceLookup that is due.
func (r *Recovery) lookUpReferences(ctx context.Context) error {
	for done := ""; ; {
		var claimed string
		if err := r.service.PatientDatabase().QueryRow(ctx, claimReferenceLookupSQL, done).Scan(&claimed); err != nil {
			return fmt.Errorf("claim the look-up of a statement line: %w", err)
		}
		if claimed == "" {
			return nil
		}
		var line referenceLookup
		if err := json.Unmarshal([]byte(claimed), &line); err != nil {
			return fmt.Errorf("read the look-up of a statement line: %w", err)
		}
		answered, err := r.lookUpReference(ctx, line)
		if err != nil {
			return err
		}
		if done = ""; answered {
			done = claimed
		}
	}
}

// lookUpReference queries the provider about a statement line. It records what that query reports, not what the line
// says. It returns false if the provider gave no result.
func (r *Recovery) lookUpReference(ctx context.Context, line referenceLookup) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, r.service.Policy().Deadline)
	defer cancel()
	if _, configured := r.service.Provider(line.Account, line.Provider); !configured || !r.service.AwaitTurn(ctx, line.Account, line.Provider) {
		return false, nil
	}
	charge := line.Charge.Movement()
	if charge.Status != payments.Succeeded {
		named := payments.Movement{Kind: payments.Charge, Provider: line.Provider, Number: line.Number, TradeNo: line.TradeNo, Money: charge.Money, Account: line.Account}
		if list, _ := r.findEventList(line.Account, line.Provider); list.required && line.TradeNo == "" {
			return true, nil // only a search of the whole account could find it
		}
		found := r.service.QueryCharge(ctx, named)
		if found.Verdict != psp.Succeeded {
			return found.Verdict == psp.Pending || found.Verdict == psp.Terminal || found.Verdict == psp.NotFound, nil
		}
		if r.service.Adapter(line.Account, line.Provider).Numbers("").Max == 0 { // the reference is the charge ID, whatever the line says
			named.Number = found.Mark.ChargeID
		}
		var err error
		if charge.ID == "" && found.Mark.ChargeID == "" {
			if found.Mark, err = r.deriveMark(ctx, line); err != nil {
				return false, err
			}
		}
		if charge, err = r.service.AdoptPayment(ctx, named, found); err != nil {
			return false, err
		}
	}
	if charge.Status != payments.Succeeded || line.RefundNumber == "" {
		return true, nil
	}

	found := r.service.QueryRefund(ctx, payments.Movement{
		ID: line.RefundNumber, Kind: payments.Refund, OrderID: charge.OrderID, Provider: line.Provider, Number: line.RefundNumber,
		Money: money.Money{Amount: line.RefundAmount, Currency: charge.Money.Currency}, Account: line.Account, Parent: &charge,
	})
	if found.Verdict != psp.Succeeded {
		return found.Verdict == psp.Terminal || found.Verdict == psp.NotFound, nil
	}
	refund := psp.Notification{
		Event: psp.EventRefundPartial, Key: "lookup:" + charge.ID + ":" + payments.DeriveDigits(line.RefundNumber),
		Number: charge.Number, TradeNo: charge.TradeNo, RefundID: line.RefundNumber, Refunded: found.Paid,
		ReturnedAt: found.RefundedAt,
	}
	if charge.Held != "" { // Its query has stored a refunded total, which includes every earlier refund.
		refund.ReportedAt = found.RefundedAt
	}
	if found.TradeNo != charge.TradeNo {
		refund.RefundTradeNo = found.TradeNo
	}
	return true, r.applyFound(ctx, line.Account, line.Provider, refund)
}

// deriveMark builds a mark (proof that a payment is ours) for a payment that the provider reported without one. The
// payment is ours if this installation could have generated its reference, line.Number (see payments.DeriveReference).
// For any other payment, deriveMark returns the zero Mark.
func (r *Recovery) deriveMark(ctx context.Context, line referenceLookup) (psp.Mark, error) {
	prefix := r.service.NumberPrefixes()[line.Account]
	orderID := r.service.Adapter(line.Account, line.Provider).Numbers("").GuessOrderID(prefix, line.Number)
	if orderID == "" {
		return psp.Mark{}, nil
	}
	var merchant string
	if err := r.service.PatientDatabase().QueryRow(ctx, findReferenceOwnerSQL, line.Number, prefix, orderID, maxOrdinal).Scan(&merchant); err != nil {
		return psp.Mark{}, fmt.Errorf("find the owner of reference %s: %w", line.Number, err)
	}
	installation, err := r.service.InstallationID(ctx)
	if err != nil || merchant == "" {
		return psp.Mark{}, err
	}
	return psp.Mark{ChargeID: payments.NewChargeID(installation, prefix, merchant, orderID, ""), OrderID: orderID}, nil
}
