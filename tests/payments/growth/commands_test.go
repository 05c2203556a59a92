//go:build slow

package growth

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/operator"
)

func (s *shop) openDesk() *operator.Desk {
	desk, err := operator.New(s.t.Context(), s.owner, api.Stored)
	require.NoError(s.t, err)
	return desk
}

// listOrders reads pages until it has `most` orders or the list ends, as `orders list` does.
func (s *shop) listOrders(desk *operator.Desk, query operator.Query, most int) (found []string) {
	for {
		page, err := desk.Orders(s.t.Context(), query)
		require.NoError(s.t, err)
		for _, row := range page.Rows {
			found = append(found, row.ID)
		}
		if query.After = page.Next; page.Next == "" || len(found) >= most {
			return found
		}
	}
}

// measureEach returns the buffers that `do` reads with each state of the statistics.
func (s *shop) measureEach(do func()) (buffers []int) {
	for _, state := range statistics {
		s.exec(state.sql)
		before := s.countBuffers()
		do()
		buffers = append(buffers, s.countBuffers()-before)
	}
	return buffers
}

func requireFlat(t *testing.T, small, large []int) {
	t.Helper()
	t.Logf("buffers: %v, and at ten times the size %v", small, large)
	for i, state := range statistics {
		assert.LessOrEqual(t, large[i], 2*small[i], "with %s statistics", state.name)
	}
}

// copyOrders multiplies the shop's orders without the unfinished work that grow adds.
func (s *shop) copyOrders(times int) {
	s.exec(multiplySQL)
	s.exec("SELECT pg_temp.multiply($1, '1 minute')", times-1)
}

func TestOrdersOfARareProviderCostTheSameAtAnySize(t *testing.T) {
	t.Parallel()
	measureAt := func(orders int) []int {
		s := openShop(t)
		s.pay()
		s.charge("plain", s.name(), card)
		s.exec("ANALYZE")
		s.copyOrders(orders / 2)
		want, desk := s.charge("shop", s.name(), `"provider":"wechat"`), s.openDesk()
		return s.measureEach(func() {
			for _, merchant := range []string{"", "shop"} {
				query := operator.Query{Merchant: merchant, Provider: "wechat", Limit: 20}
				require.Equal(t, []string{want}, s.listOrders(desk, query, 20))
				query.Provider = "stripe"
				require.Len(t, s.listOrders(desk, query, 20), 20)
			}
		})
	}
	requireFlat(t, measureAt(600), measureAt(6_000))
}

// The pages have each match once: across merchants, among orders of one microsecond, and before an upgrade has filled
// in the lanes.
func TestOrdersOfAProviderHaveEveryMatch(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.pay()
	s.refund(s.pay(), 1000)
	s.charge("plain", s.name(), card)
	s.charge("small", s.name(), code)
	s.report(s.charge("shop", s.name(), code))
	s.copyOrders(12)
	desk := s.openDesk()
	for _, change := range []string{
		"SELECT",
		"UPDATE payments.orders SET fast_path = false, created_at = date_trunc('hour', created_at)",
		"UPDATE payments.orders SET lane = '?' WHERE merchant = 'shop' AND order_id LIKE '%1'",
	} {
		s.exec(change)
		for _, query := range []operator.Query{
			{Provider: "stripe"},
			{Provider: "alipay"},
			{Provider: "wechat"},
			{Provider: "stripe", Merchant: "shop"},
			{Provider: "stripe", State: "refunded"},
			{Provider: "alipay", State: "processing"},
			{Provider: "alipay", State: "paid"},
		} {
			want := s.read(fmt.Sprintf(`
				SELECT coalesce(string_agg(order_id, ' ' ORDER BY created_at DESC, order_id DESC), '')
				  FROM payments.orders
				 WHERE '%s' IN ('', merchant) AND '%s' IN ('', status)
				   AND order_id IN (SELECT order_id FROM payments.movements WHERE provider = '%s')`,
				query.Merchant, query.State, query.Provider))
			query.Limit = 5
			require.Equal(t, want, strings.Join(s.listOrders(desk, query, 1000), " "), "%+v after %s", query, change)
		}
	}
}

// Every order of the sale has an open charge that reserves tea. One more order reserves a cup.
func TestReservationsCostTheSameInALargerSale(t *testing.T) {
	t.Parallel()
	measureAt := func(orders int) []int {
		s := openShop(t)
		s.exec("SELECT payments.set_stock('tea', 1), payments.set_stock('cup', 1)")
		s.charge("shop", s.create(), code)
		s.exec("ANALYZE")
		s.copyOrders(orders)
		s.post("/v1/orders", `{"order_id":"cup","amount":1000,"currency":"CNY","items":[{"sku":"cup","quantity":1}]}`)
		s.charge("shop", "cup", code)
		list := func(sku string, want int) {
			found, err := s.served.Service.ListReservations(t.Context(), "", sku, 1000)
			require.NoError(t, err)
			require.Len(t, found, want)
		}
		return s.measureEach(func() {
			before := s.countBuffers()
			list("cup", 1)
			require.Less(t, s.countBuffers()-before, fewBuffers)
			list("tea", 1000)
		})
	}
	requireFlat(t, measureAt(1_000), measureAt(10_000))
}

// The items of 1,200 orders lack their time, as after an upgrade. The rows are stored with the newest first.
func TestTheOldestReservationsAreListedInALargeSale(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.exec("SELECT payments.set_stock('tea', 1)")
	s.charge("shop", s.create(), code)
	s.copyOrders(2500)
	s.exec(`UPDATE payments.order_items SET ordered_at = NULL WHERE ordered_at < now() - interval '1300 minutes'`)
	s.exec(`WITH old AS (DELETE FROM payments.order_items RETURNING *)
		INSERT INTO payments.order_items
		SELECT old.* FROM old JOIN payments.orders USING (merchant, order_id) ORDER BY created_at DESC`)
	for _, limit := range []int{3, 1500} {
		found, err := s.served.Service.ListReservations(t.Context(), "", "tea", limit)
		require.NoError(t, err)
		var got []string
		for _, r := range found {
			got = append(got, r.OrderID)
		}
		want := s.read(fmt.Sprintf(`SELECT string_agg(order_id, ' ' ORDER BY created_at)
			FROM (SELECT * FROM payments.orders ORDER BY created_at LIMIT %d) AS oldest`, limit))
		require.Equal(t, want, strings.Join(got, " "))
	}
}

// The file needs a case's row, and those of its charge and its order. Each look-up reads an index and a table.
func TestTheFileOfCasesReadsOnlyWhatItShows(t *testing.T) {
	t.Parallel()
	const debts, mostPerCase = 1_200, 5
	s := openShop(t)
	order := s.pay()
	s.exec("SELECT payments.operator_record_repayment('shop', $1, 'bank', 300, 'ann', 'asked')", order)
	s.exec("SELECT payments.operator_reverse_repayment('shop', $1, 'bank', 'ann', 'a mistake')", order)
	s.copyOrders(debts)
	desk := s.openDesk()
	buffers := s.measureEach(func() {
		var file strings.Builder
		require.NoError(t, desk.WriteCSV(t.Context(), &file, operator.ListCases, operator.Query{State: "open"}, time.UTC))
		require.Equal(t, debts, strings.Count(file.String(), ",shop,"+order))
		require.Equal(t, debts, strings.Count(file.String(), ",stripe,"))
	})
	t.Logf("buffers for %d cases: %v", debts, buffers)
	for _, read := range buffers {
		assert.LessOrEqual(t, read, mostPerCase*debts)
	}
	page, err := desk.CaseList(t.Context(), operator.Query{State: "open", Limit: 1})
	require.NoError(t, err)
	require.NotNil(t, page.Rows[0].State, "a page still describes its cases")
}
