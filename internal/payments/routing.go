package payments

import (
	"context"
	"fmt"
)

const findMerchantSQL = `SELECT coalesce(payments.find_merchant(p_evidence => $1::jsonb, p_prefix => $2::text), '')`

// routeEvidence returns the merchant whose Citus worker must apply a provider's report. It returns "" if the database
// is not distributed, or if the payment is on the shared provider account and matches no merchant.
func (s *Service) routeEvidence(ctx context.Context, account, evidence string) (string, error) {
	if distributed, err := s.layout.IsByMerchant(ctx); !distributed {
		return "", err
	}
	if account != "" {
		return account, nil
	}
	var merchant string
	if err := s.db.QueryRow(ctx, findMerchantSQL, evidence, s.shared.NumberPrefix).Scan(&merchant); err != nil {
		return "", fmt.Errorf("find the merchant of a payment: %w", err)
	}
	return merchant, nil
}

// MayCharge reports whether a merchant may start charges. Once the merchants file lists anybody, only listed merchants
// may, because a misspelled one would be paid through the shared accounts.
func (s *Service) MayCharge(merchant string) bool {
	return s.AccountOf(merchant) != "" || !s.config.ListedOnly && len(s.accounts.Load().byName) == 1
}
