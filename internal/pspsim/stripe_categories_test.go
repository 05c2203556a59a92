//go:build slow

package pspsim_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/go-openapi/jsonpointer"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers"
	"github.com/payonce/payonce/internal/statements"
)

// otherNames are Stripe's categories and types that are no payment, refund, dispute, fee or payout of a shop.
const otherNames = `adjustment advance advance_funding anticipation_repayment application_fee application_fee_refund
climate_order_purchase climate_order_refund connect_collection_transfer connect_reserved_funds contribution
fee_credit_funding financing_paydown financing_paydown_reversal financing_payout financing_payout_reversal
inbound_transfer inbound_transfer_reversal issuing_authorization_hold issuing_authorization_release issuing_dispute
issuing_transaction obligation_outbound obligation_reversal_inbound other_adjustment partial_capture_reversal
payment_network_reserve_hold payment_network_reserve_release payment_reversal payment_unreconciled
payout_minimum_balance_hold payout_minimum_balance_release platform_earning platform_earning_refund reserve_hold
reserve_release reserve_transaction reserved_funds risk_reserved_funds stripe_balance_payment_debit
stripe_balance_payment_debit_reversal tax_fund topup topup_reversal transfer transfer_cancel transfer_failure
transfer_refund transfer_reversal unreconciled_customer_funds`

// When Stripe adds a name, this test fails until somebody has classified it.
func TestEveryCategoryOfStripeIsClassified(t *testing.T) {
	t.Parallel()
	document := readStripeDescription(t)
	var others []string
	for _, path := range []string{
		"/components/schemas/balance_transaction/properties/type/enum",
		"/paths/~1v1~1reporting~1report_runs/post/requestBody/content/application~1x-www-form-urlencoded/schema" +
			"/properties/parameters/properties/reporting_category/enum",
	} {
		pointer, err := jsonpointer.New(path)
		require.NoError(t, err)
		names, _, err := pointer.Get(document)
		require.NoError(t, err)
		for _, name := range names.([]any) {
			file := strings.NewReader("created_utc,currency,gross,fee,reporting_category\n" +
				"2026-12-02 11:00:00,usd,0.00,0.00," + name.(string) + "\n")
			_, err := providers.StatementReader().Read(file, file.Size(), func(e statements.Entry) error {
				if e.Kind == statements.Other {
					others = append(others, name.(string))
				}
				return nil
			})
			require.NoError(t, err)
		}
	}
	slices.Sort(others)
	require.Equal(t, strings.Fields(otherNames), slices.Compact(others))
}
