package payments

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/providers/psp"
)

const explainRejectionSQL = `SELECT payments.explain_rejection(p_merchant => $1::text, p_movement_id => $2::text,
       p_refunded => $3::boolean, p_total => nullif($4::bigint, 0), p_max_refunds => nullif($5::int, 0))`

// examineRejection asks the provider about the payment of a rejected refund, because a code can have several causes. If
// the buyer may have the money back already, the rejection gets a code that says so.
//
// Nobody may be told to repay the buyer in another way without that query. So if it fails, such a rejection becomes a
// failure that can be retried.
func (s *Service) examineRejection(ctx context.Context, refund Movement, rejection report) report {
	remedy := providers.Describe(refund.Provider).DecideRefundRemedy(rejection.Code)
	code, total, err := s.findRejectionCause(ctx, refund)
	switch {
	case err != nil && remedy == psp.RepayOtherwise:
		s.log.WarnContext(ctx, "could not query the payment of a rejected refund", "refund_id", refund.ID, "error", err)
		return report{Verdict: psp.Transient, Spent: rejection.Spent, RequestID: rejection.RequestID, Err: err}
	case code != "" && remedy != psp.FindEarlierRefund:
		rejection.Message = strings.TrimSpace(rejection.Code + " " + rejection.Message)
		rejection.Code, rejection.refund.Again = code, false
	}
	rejection.unknownTotal = total
	return rejection
}

// findRejectionCause returns one of payonce's own codes, or "" if the payment does not explain the rejection. total is
// the provider's refunded total, if that includes a refund which payonce has not recorded. It records a dispute.
func (s *Service) findRejectionCause(ctx context.Context, refund Movement) (code string, total int64, err error) {
	charge := *refund.Parent
	found := s.queryStatus(ctx, charge)
	payment := found.charge
	if !payment.Verdict.IsConclusive() {
		return "", 0, errors.Join(errors.New("the status query has no result"), payment.Err)
	}
	if payment.Dispute != nil {
		if _, err := s.recordEvidence(ctx, charge, found.evidence(charge), nil); err != nil {
			return "", 0, err
		} else if payment.Dispute.Event != psp.EventDisputeWon {
			return psp.CodeAlreadyReturned, 0, nil
		}
	}
	if total = payment.RefundedTotal.Amount; total == 0 {
		total, err = s.sumListedRefunds(ctx, charge)
	}
	// A payment that reads as cancelled has been voided or reversed.
	isRefunded := payment.Refunded || payment.Verdict == psp.Terminal
	var cause string
	err = cmp.Or(err, s.settling.QueryRow(ctx, explainRejectionSQL,
		refund.Merchant, refund.attemptID, isRefunded, total, s.policyOf(refund).MaxRefunds).Scan(&cause))
	switch cause {
	case "unknown_refund":
		return psp.CodeAlreadyReturned, total, nil
	case "too_many_refunds":
		return psp.CodeTooManyRefunds, 0, err
	}
	return "", 0, err
}

// sumListedRefunds adds up the refunds that have not failed. It returns 0 if the provider has no list of refunds.
func (s *Service) sumListedRefunds(ctx context.Context, charge Movement) (total int64, err error) {
	lister, ok := s.FindRefundLister(charge.Account, charge.Provider)
	if !ok {
		return 0, nil
	}
	refunds, err := lister.ListRefunds(ctx, charge.Trade())
	if err != nil {
		return 0, fmt.Errorf("list the payment's refunds: %w", err)
	}
	for _, refund := range refunds {
		if refund.Event != psp.EventRefundFailed {
			total = max(total+refund.Refunded.Amount, refund.RefundedTotal.Amount)
		}
	}
	return total, nil
}
