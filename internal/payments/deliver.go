package payments

import (
	"context"
	"errors"
	"fmt"

	"github.com/payonce/payonce/internal/providers/psp"
)

// ErrNoOtherAccount means that a refund's provider cannot redirect it to another account.
var ErrNoOtherAccount = errors.New("this provider cannot send a refund to another account")

// Deliver asks the provider to send a refund that could not reach the buyer to another account. The argument fields
// identifies that account, in the provider's own parameters. The provider reports the result later.
func (s *Service) Deliver(
	ctx context.Context, merchant, refundID string, fields map[string]string,
) (psp.RefundResult, error) {
	refund, err := s.Movement(ctx, merchant, Refund, refundID)
	if err != nil {
		return psp.RefundResult{}, err
	}
	provider, configured := s.providerOf(ctx, refund).(instrumented)
	deliverer, can := provider.Provider.(psp.Deliverer)
	if !configured || !can {
		return psp.RefundResult{}, fmt.Errorf("refund %s at %s: %w", refundID, refund.Provider, ErrNoOtherAccount)
	}
	var result psp.RefundResult
	provider.call(ctx, "deliver", &result.Response, func(ctx context.Context) {
		result = deliverer.Deliver(ctx, refund.refund(""), fields)
	})
	s.logReport(ctx, refund, "deliver", reportRefund(result, sendCall))
	return result, nil
}
