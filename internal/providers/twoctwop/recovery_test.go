package twoctwop_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/providers/psp"
	"github.com/payonce/payonce/internal/providers/twoctwop"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestListRefundsReportsEachState(t *testing.T) {
	t.Parallel()
	provider, simulator, _ := setup(t, nil)
	provider.Charge(t.Context(), order("order1", 1000))
	provider.Refund(t.Context(), refundOf("done", 100))
	require.NoError(t, simulator.Arm(pspsim.Fault{Provider: "2c2p", Op: "refund", Fault: "pending", Times: 2}))
	provider.Refund(t.Context(), refundOf("open", 200))
	provider.Refund(t.Context(), refundOf("failed", 300))
	require.NoError(t, simulator.Act("2c2p", "order1", "refund_fails"))
	refunds, err := provider.ListRefunds(t.Context(), trade("order1", 1000))
	require.NoError(t, err)
	var found []string
	for _, n := range refunds {
		found = append(found, fmt.Sprintf("%s %s %d", n.RefundID, n.Event, n.Refunded.Amount))
	}
	require.Equal(t, []string{"done refund_partial 100", "open refund_pending 200", "failed refund_failed 300"}, found)

	payment := provider.Query(t.Context(), psp.Trade{Number: "order1"})
	require.Equal(t, ours, payment.Mark)
	require.Equal(t, sgd(1000), payment.Paid)
}

func TestListRefundsReportsAVoid(t *testing.T) {
	t.Parallel()
	provider, _, _ := setup(t, func(_ *twoctwop.Config, o *pspsim.Options) { o.Unsettled = true })
	provider.Charge(t.Context(), order("order1", 1000))
	provider.Refund(t.Context(), refundOf("r1", 1000))
	refunds, err := provider.ListRefunds(t.Context(), trade("order1", 1000))
	require.NoError(t, err)
	require.Len(t, refunds, 1)
	require.Equal(t, sgd(1000), refunds[0].RefundedTotal)
}
