//go:build slow

package upgrade

import (
	"flag"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/testkit/pgtest"
	"github.com/payonce/payonce/migrations"
)

var listedOrders = flag.Int("orders", 6000, "the size of the larger shop in TestFilteredListsOfAnUpgradedShop")

// Nearly all orders were paid at WeChat Pay, before orders had lanes.
func TestFilteredListsOfAnUpgradedShop(t *testing.T) {
	t.Parallel()
	filters := []string{"p_provider => 'stripe'", "p_status => 'refunded'", "p_status => 'paid'"}
	measure := func(orders int) (buffers []int) {
		conn := restoreWithOrders(t, orders).Conn(t)
		began := time.Now()
		require.NoError(t, migrations.Apply(t.Context(), conn))
		t.Logf("%d orders were migrated in %s", orders, time.Since(began))
		for _, filter := range filters {
			list := "SELECT order_id FROM payments.list_orders('shop', " + filter + ")"
			require.NotEmpty(t, queryStrings(t, conn, list))
			buffers = append(buffers, pgtest.Pages(t, conn, list))
		}
		return buffers
	}
	small, large := measure(*listedOrders/10), measure(*listedOrders)
	for i, filter := range filters {
		t.Logf("%s reads %d and then %d buffers", filter, small[i], large[i])
		require.Positive(t, small[i], filter)
		require.LessOrEqual(t, large[i], 2*small[i], filter)
	}
}
