package operator

import (
	"cmp"
	"context"
	"maps"
)

// StateDisputed selects the orders or payments that have a dispute, whatever its outcome.
const StateDisputed = "disputed"

// Purchase says what a row of a list was for.
type Purchase struct {
	Subject string `json:"subject,omitempty"`
	// Dispute is open, lost, won, or reported if only a statement has it. It is empty without a dispute.
	Dispute string `json:"dispute,omitempty"`
	// Metadata is that of the order, overlaid with that of the charge and then of the refund.
	Metadata map[string]string `json:"metadata,omitempty"`
	// ChargeRefunded is how much of the row's charge has been refunded.
	ChargeRefunded int64 `json:"-"`
}

// buyerKeys are the metadata keys that name a buyer, in order of preference.
var buyerKeys = []string{"buyer", "email", "customer", "name", "phone"}

// Buyer names the buyer, if the shop's metadata does. payonce stores nothing else about a buyer.
func (p Purchase) Buyer() string {
	for _, wanted := range buyerKeys {
		for _, key := range []string{wanted, "buyer_" + wanted, "customer_" + wanted} {
			if value := p.Metadata[key]; value != "" {
				return value
			}
		}
	}
	return ""
}

// PurchaseKey names a charge, or without a ChargeID its whole order.
type PurchaseKey struct {
	Merchant string `json:"merchant"`
	OrderID  string `json:"order_id"`
	ChargeID string `json:"charge_id"`
}

// readPurchases describes the orders of the keys, and each of their charges.
func (d *Desk) readPurchases(ctx context.Context, keys []PurchaseKey) (map[PurchaseKey]Purchase, error) {
	found := map[PurchaseKey]Purchase{}
	if len(keys) == 0 {
		return found, nil
	}
	merchants, orders := make([]string, len(keys)), make([]string, len(keys))
	for i, key := range keys {
		merchants[i], orders[i] = key.Merchant, key.OrderID
	}
	var charges []struct {
		PurchaseKey
		Purchase

		Refunded int64 `json:"refunded"`
	}
	err := d.queryJSON(ctx, &charges, `SELECT payments.operator_purchases(p_merchants => $1::text[], p_order_ids => $2::text[])`, merchants, orders)
	for _, charge := range charges {
		key := PurchaseKey{Merchant: charge.Merchant, OrderID: charge.OrderID}
		earlier := found[key]
		charge.ChargeRefunded = charge.Refunded
		found[charge.PurchaseKey] = charge.Purchase
		found[key] = earlier.overlay(charge.Purchase)
	}
	return found, wrapError("read what was bought", err)
}

// overlay returns p with the non-empty values of other in place of its own.
func (p Purchase) overlay(other Purchase) Purchase {
	metadata := map[string]string{}
	maps.Copy(metadata, p.Metadata)
	maps.Copy(metadata, other.Metadata)
	return Purchase{
		Subject: cmp.Or(other.Subject, p.Subject), Dispute: cmp.Or(other.Dispute, p.Dispute), Metadata: metadata,
		ChargeRefunded: cmp.Or(other.ChargeRefunded, p.ChargeRefunded),
	}
}

// addPurchases completes the rows of a page. locate returns a row's key and its own Purchase.
func addPurchases[T any](ctx context.Context, d *Desk, rows []T, locate func(*T) (PurchaseKey, *Purchase)) error {
	keys := make([]PurchaseKey, len(rows))
	for i := range rows {
		keys[i], _ = locate(&rows[i])
	}
	found, err := d.readPurchases(ctx, keys)
	for i, key := range keys {
		_, own := locate(&rows[i])
		*own = found[key].overlay(*own)
	}
	return err
}

// OrderKey names the order of a search result.
func (f Found) OrderKey() PurchaseKey {
	return PurchaseKey{Merchant: orEmpty(f.Scope), OrderID: f.OrderID}
}

// ReadFoundPurchases describes the orders of search results, by their OrderKey.
func (d *Desk) ReadFoundPurchases(ctx context.Context, results []Found) (map[PurchaseKey]Purchase, error) {
	keys := make([]PurchaseKey, len(results))
	for i, found := range results {
		keys[i] = found.OrderKey()
	}
	return d.readPurchases(ctx, keys)
}
