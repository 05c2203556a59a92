//go:build citus

package sharding

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/tests/upgrade"
)

// The newest release distributes the database and takes orders. Today's program migrates it, and refunds them.
func TestClusterOfTheLastReleaseIsUpgraded(t *testing.T) {
	p := newPlatform(t, 4)
	current := p.program
	folder, err := upgrade.Releases[len(upgrade.Releases)-1].Build(t.Context())
	require.NoError(t, err)
	p.program = folder + "/payonce"
	old := p.distribute().serve(0)
	for _, s := range p.shops {
		s.buy(old, "before")
	}
	// A case withholds each order, and another is the only record of a payment.
	const openCase = `SELECT payments.open_case(merchant, 'oversold', order_id, paid_charge_id, '', '{}'),
		payments.settle_payments(merchant, order_id),
		payments.open_case(merchant, 'unknown_order', 'stray', NULL, merchant, jsonb_build_object(
			'provider', 'alipay', 'trade_no', merchant, 'number', 'stray', 'amount', 700, 'currency', 'CNY'))
		FROM (SELECT * FROM payments.orders OFFSET 0) AS o`
	p.query(0, openCase)

	require.NoError(t, old.Stop())
	p.program = current
	p.run("migrate")
	require.Equal(t, "t,t", p.query(0, "SELECT withheld FROM payments.orders"))
	require.Equal(t, "700,700", p.query(0, "SELECT amount FROM payments.movements WHERE held = 'unknown_order'"))
	upgraded := p.serve(0)
	for _, s := range p.shops {
		s.buy(upgraded, "after")
		for _, order := range []string{"before", "after"} {
			status, body := s.send(upgraded, request{Path: fmt.Sprintf("/v1/orders/%s/refuse", order)})
			require.Equal(t, http.StatusOK, status, body)
		}
	}
	p.await("the refunds of the refused orders", func() bool {
		return p.query(0, "SELECT count(*) FROM payments.orders WHERE status = 'refunded'") == "4"
	})
	for _, s := range p.shops {
		require.Len(t, s.simulator.Ledger(), 6, "each order has a charge, a partial refund and the remainder")
	}
}
