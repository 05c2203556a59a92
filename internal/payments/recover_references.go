package payments

import (
	"context"
	"encoding/json"
	"fmt"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
)

const claimReferenceLookupSQL = `SELECT coalesce(payments.claim_reference_lookup(p_done => nullif($1::text, '')::jsonb)::text, '')`

// referenceLookup is a payment or refund that only a statement line names.
type referenceLookup struct {
	Account, Provider, Number string
	TradeNo                   string `json:"trade_no"`
	RefundNumber              string `json:"refund_number"`
	RefundAmount              int64  `json:"refund_amount"`
	Charge                    *movementRow
}

// lookUpReferences asks the providers about all such lines that are due.
func (s *Service) lookUpReferences(ctx context.Context) error {
	for done := ""; ; {
		var claimed string
		if err := s.settling.QueryRow(ctx, claimReferenceLookupSQL, done).Scan(&claimed); err != nil {
			return fmt.Errorf("claim the look-up of a statement line: %w", err)
		}
		if claimed == "" {
			return nil
		}
		var line referenceLookup
		if err := json.Unmarshal([]byte(claimed), &line); err != nil {
			return fmt.Errorf("read the look-up of a statement line: %w", err)
		}
		answered, err := s.lookUpReference(ctx, line)
		if err != nil {
			return err
		}
		if done = ""; answered {
			done = claimed
		}
	}
}

// lookUpReference records only what the provider itself reports. False: it did not say.
func (s *Service) lookUpReference(ctx context.Context, line referenceLookup) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, s.config.Deadline)
	defer cancel()
	if _, configured := s.Provider(line.Account, line.Provider); !configured || !s.awaitTurn(ctx, line.Account, line.Provider) {
		return false, nil
	}
	charge := line.Charge.movement()
	if charge.Status != Succeeded {
		named := Movement{Kind: Charge, Provider: line.Provider, Number: line.Number, TradeNo: line.TradeNo, Money: charge.Money, account: line.Account}
		if list, _ := s.findEventList(line.Account, line.Provider); list.required && line.TradeNo == "" {
			return true, nil // only a search of the whole account could find it
		}
		found := s.queryStatus(ctx, named)
		if found.Verdict != psp.Succeeded {
			return found.decisive() || found.Verdict == psp.NotFound, nil
		}
		if s.providerOf(ctx, named).Numbers("").Max == 0 { // the reference is the charge ID, whatever the line says
			named.Number = found.Mark.ChargeID
		}
		var err error
		if charge, err = s.adoptPayment(ctx, named, found); err != nil {
			return false, err
		}
	}
	if charge.Status != Succeeded || line.RefundNumber == "" {
		return true, nil
	}

	found := s.queryStatus(ctx, Movement{
		ID: line.RefundNumber, Kind: Refund, OrderID: charge.OrderID, Provider: line.Provider, Number: line.RefundNumber,
		Money: money.Money{Amount: line.RefundAmount, Currency: charge.Money.Currency}, account: line.Account, charge: &charge,
	})
	if found.Verdict != psp.Succeeded {
		return found.Verdict == psp.Terminal || found.Verdict == psp.NotFound, nil
	}
	refund := psp.Notification{
		Event: psp.EventRefundPartial, Key: "lookup:" + charge.ID + ":" + deriveDigits(line.RefundNumber),
		Number: charge.Number, TradeNo: charge.TradeNo, RefundID: line.RefundNumber, Refunded: found.Paid,
	}
	if found.TradeNo != charge.TradeNo {
		refund.RefundTradeNo = found.TradeNo
	}
	return true, s.applyFound(ctx, line.Account, line.Provider, refund)
}
