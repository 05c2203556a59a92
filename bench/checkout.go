package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"time"

	"github.com/payonce/payonce/bench/internal/benchdb"
)

const initialStock = 100_000_000

// checkout is a way to pay for an existing order, in which the provider reports the payment by webhook.
type checkout struct {
	providerName, method, currency string
	// omitsItems means that the orders reserve no stock.
	omitsItems bool
}

var (
	alipayCode    = checkout{providerName: "alipay", method: "precreate", currency: "CNY"}
	stripeElement = checkout{providerName: "stripe", method: "element", currency: "USD"}
)

// addStock stores the one SKU that the orders buy.
func addStock(ctx context.Context, db *benchdb.DB) error {
	return db.Exec(ctx, "INSERT INTO payments.inventory (sku, on_hand, updated_at) VALUES ('hot', $1, now())",
		initialStock)
}

func (c checkout) encodeOrder(orderID string, expiry time.Time) []byte {
	items := `"items":[{"sku":"hot","quantity":1}],`
	if c.omitsItems {
		items = ""
	}
	return fmt.Appendf(nil, `{"order_id":%q,"amount":1000,"currency":%q,%s"expires_at":%q}`,
		orderID, c.currency, items, expiry.Format(time.RFC3339Nano))
}

func (c checkout) encodeCharge(orderID string) []byte {
	return fmt.Appendf(nil, `{"order_id":%q,"provider":%q,"method":%q,"amount":1000,"currency":%q,"subject":"Tea"}`,
		orderID, c.providerName, c.method, c.currency)
}

// decodeTrade returns the ID by which the simulated provider knows a charge. Alipay assigns none before the scan.
func decodeTrade(response []byte) (string, error) {
	var charge struct {
		TradeNo string `json:"trade_no"`
		Number  string `json:"number"`
	}
	if err := json.Unmarshal(response, &charge); err != nil {
		return "", fmt.Errorf("decode a charge: %w", err)
	}
	return cmp.Or(charge.TradeNo, charge.Number), nil
}
