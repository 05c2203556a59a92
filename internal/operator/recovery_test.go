package operator_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// A refund event may lack the amount and currency of the payment, so FindUnrecorded must use those of the refund.
func TestUnrecordedRefundHasItsAmountAndCurrency(t *testing.T) {
	t.Parallel()
	event := psp.Notification{
		Event: psp.EventRefundPartial, Number: "order-1", RefundID: "refund-1", Refunded: money.Money{Amount: 300, Currency: "JPY"},
	}
	found, _, err := deskOf(t, pgtest.New(t)).FindUnrecorded(t.Context(), "", "stripe", "", event)
	require.NoError(t, err)
	require.Equal(t, "refund", found.Kind)
	require.EqualValues(t, 300, found.Amount)
	require.EqualValues(t, "JPY", found.Currency)
}
