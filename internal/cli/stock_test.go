package cli

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/pspsim"
)

func TestStockShowNamesTheOrdersThatReserve(t *testing.T) {
	t.Parallel()
	s := newShop(t, pspsim.BuyerWaits)
	_, err := s.serve()
	require.NoError(t, err)
	stock := func(line string) string { return runForOutput(t, s.db.AppURL, "stock "+line) }
	stock("set tea 10")
	stock("set cup 10")
	for _, order := range []struct {
		id, sku  string
		quantity int
	}{{"abandoned", "tea", 1}, {"switching", "tea", 2}, {"uncharged", "tea", 3}, {"another", "cup", 4}} {
		s.expect(201, "/v1/orders", "create-"+order.id,
			fmt.Sprintf(`{"order_id":%q,"amount":1000,"currency":"CNY","items":[{"sku":%q,"quantity":%d}]}`, order.id, order.sku, order.quantity))
		if order.id != "uncharged" {
			s.expect(201, "/v1/charges", "pay-"+order.id, qrCharge(order.id))
		}
	}
	// The buyer of the order "switching" changes from the QR code to Alipay, which declines the charge. The order must
	// keep its reserved units, so that the buyer can try another method.
	require.NoError(t, s.simulator.Arm(pspsim.Fault{Provider: "alipay", Op: "charge", Fault: "decline"}))
	s.expect(402, "/v1/charges", "switch", `{"order_id":"switching","provider":"alipay","amount":1000,"currency":"CNY","subject":"Tea"}`)

	require.Regexp(t, `tea +10 +3 +7 .*\n\nORDER .*\nabandoned +1 +shop .*\nswitching +2 +shop .*\n$`, stock("show tea"))
	var shown struct {
		Reserved int
		Orders   []payments.Reservation
	}
	require.NoError(t, json.Unmarshal([]byte(stock("show cup --json")), &shown))
	require.Equal(t, 4, shown.Reserved)
	require.Len(t, shown.Orders, 1)
	require.Equal(t, "another", shown.Orders[0].OrderID)
	require.Equal(t, "[]", one(t, s.db.Conn(t), "SELECT payments.list_reservations('tea', 'shop', 10)::text"), "the shop has no stock of its own")

	text, code := command(t, "", "stock", "set", "tea", "0", "--database-url", s.db.AppURL)
	require.Equal(t, exitRefused, code)
	require.Contains(t, text, "below the 3 reserved units")
}
