//go:build slow

package growth

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/api"
	"github.com/payonce/payonce/internal/operator"
	"github.com/payonce/payonce/internal/rig/apiclient"
)

// Every page of a filtered list but the last is full, and together they have each match once. That also holds if many
// orders were created in the same microsecond.
func TestFilteredPagesHaveEveryMatch(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.grow(200, time.Hour)
	client := apiclient.Client{URL: s.url, APIKey: "sk_test_shop", Header: apiclient.JSON}
	for _, order := range []string{"declined", "switched"} {
		require.Equal(t, http.StatusPaymentRequired, client.Post(t.Context(), "/v1/charges", order, `{"order_id":"`+order+
			`","provider":"stripe","payment_method":"pm_card_chargeDeclined","amount":1000,"currency":"CNY"}`).Status)
	}
	s.charge("shop", "switched", code)
	for _, change := range []string{
		"SELECT", "UPDATE payments.orders SET created_at = date_trunc('day', created_at)",
	} {
		s.exec(change)
		for _, status := range []string{"", "pending", "processing", "paid", "partially_refunded", "refunded", "closed"} {
			for _, provider := range []string{"", "alipay", "stripe", "wechat"} {
				want := s.read(fmt.Sprintf(`
					SELECT coalesce(string_agg(order_id, ' ' ORDER BY created_at DESC, order_id DESC), '')
					  FROM payments.orders AS o
					 WHERE merchant = 'shop' AND '%s' IN ('', status) AND ('%s' = '' OR order_id IN (
					       SELECT order_id FROM payments.movements WHERE kind = 'charge' AND provider = '%[2]s'))`,
					status, provider))
				filters := strings.NewReplacer("&status=&", "&", "&provider=&", "&")
				path := filters.Replace(filters.Replace("/v1/orders?limit=7&status=" + status + "&provider=" + provider + "&"))
				require.Equal(t, want, s.readAllOrders(path), "%s after %s", path, change)
			}
		}
	}
}

func (s *shop) readAllOrders(path string) string {
	var found []string
	for cursor := ""; ; {
		var page struct {
			Orders []struct {
				ID string `json:"order_id"`
			}
			Next string
		}
		require.NoError(s.t, json.Unmarshal([]byte(s.send("shop", http.MethodGet, path+"cursor="+cursor, "")), &page))
		for _, order := range page.Orders {
			found = append(found, order.ID)
		}
		if cursor = page.Next; cursor == "" {
			return strings.Join(found, " ")
		}
		require.Len(s.t, page.Orders, 7)
	}
}

// A page looks at a window of disputes. Paging must cross the windows without a gap or a repeat.
func TestPagesOfDisputesHaveEveryMatch(t *testing.T) {
	t.Parallel()
	s := openShop(t)
	s.grow(12_000, 15*time.Minute)
	desk, err := operator.New(t.Context(), s.owner, api.Stored)
	require.NoError(t, err)
	want := strings.Fields(s.read(`
		SELECT string_agg(order_id, ' ' ORDER BY of_id DESC) FROM payments.movements WHERE kind = 'dispute'`))
	for _, limit := range []int{300, 1000} {
		var orders, charges []string
		for query := (operator.Query{State: operator.StateDisputed, Limit: limit}); orders == nil || query.After != ""; {
			page, err := desk.Orders(t.Context(), query)
			require.NoError(t, err)
			for _, row := range page.Rows {
				orders = append(orders, row.ID)
			}
			query.After = page.Next
		}
		for query := (operator.Query{State: operator.StateDisputed, Limit: limit}); charges == nil || query.After != ""; {
			page, err := desk.Payments(t.Context(), query)
			require.NoError(t, err)
			for _, row := range page.Rows {
				charges = append(charges, row.OrderID)
			}
			query.After = page.Next
		}
		require.Equal(t, want, orders)
		require.Equal(t, want, charges)
	}
}
