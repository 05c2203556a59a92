package operator

import (
	"cmp"
	"context"
	"maps"
)

// StateDisputed selects the orders or payments that have a dispute, whatever its outcome.
const StateDisputed = "disputed"

// Purchase describes what was bought. It is shown next to an order, charge or refund in a list.
type Purchase struct {
	Subject string `json:"subject,omitempty"`
	// Dispute is "open", "lost" or "won", or "reported" if the dispute is known only from a statement. It is empty if
	// there is no dispute.
	Dispute string `json:"dispute,omitempty"`
	// Metadata merges the metadata of the order, the charge and the refund. A refund's value overrides the charge's,
	// and a charge's value overrides the order's.
	Metadata map[string]string `json:"metadata,omitempty"`
	// ChargeRefunded is how much of the row's charge has been refunded.
	ChargeRefunded int64 `json:"-"`
}

// buyerKeys are the metadata keys that name a buyer, in order of preference.
var buyerKeys = []string{"buyer", "email", "customer", "name", "phone"}

// Buyer returns the buyer's name or contact from the shop's metadata, or "". payonce stores nothing else about a
// buyer.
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

// PurchaseKey identifies a charge, or a whole order if ChargeID is empty.
type PurchaseKey struct {
	Merchant string `json:"merchant"`
	OrderID  string `json:"order_id"`
	ChargeID string `json:"charge_id"`
}

// readPurchases reads the orders that the keys name. The result has a Purchase for each order, and one for each of its
// charges. If the keys name charges, it leaves out the other charges.
func (d *Desk) readPurchases(ctx context.Context, keys []PurchaseKey) (map[PurchaseKey]Purchase, error) {
	found := map[PurchaseKey]Purchase{}
	if len(keys) == 0 {
		return found, nil
	}
	merchants, orders := make([]string, len(keys)), make([]string, len(keys))
	var chargeIDs []string
	for i, key := range keys {
		merchants[i], orders[i] = key.Merchant, key.OrderID
		if key.ChargeID != "" {
			chargeIDs = append(chargeIDs, key.ChargeID)
		}
	}
	var charges []struct {
		PurchaseKey
		Purchase

		Refunded int64 `json:"refunded"`
	}
	err := d.queryJSON(ctx, &charges, `SELECT payments.operator_purchases(p_merchants => $1::text[],
		p_order_ids => $2::text[], p_charge_ids => $3::text[])`, merchants, orders, chargeIDs)
	for _, charge := range charges {
		key := PurchaseKey{Merchant: charge.Merchant, OrderID: charge.OrderID}
		earlier := found[key]
		charge.ChargeRefunded = charge.Refunded
		found[charge.PurchaseKey] = charge.Purchase
		found[key] = earlier.overlay(charge.Purchase)
	}
	return found, wrapError("read what was bought", err)
}

// overlay returns p with the non-empty values of the other Purchase in place of its own.
func (p Purchase) overlay(other Purchase) Purchase {
	metadata := map[string]string{}
	maps.Copy(metadata, p.Metadata)
	maps.Copy(metadata, other.Metadata)
	return Purchase{
		Subject: cmp.Or(other.Subject, p.Subject), Dispute: cmp.Or(other.Dispute, p.Dispute), Metadata: metadata,
		ChargeRefunded: cmp.Or(other.ChargeRefunded, p.ChargeRefunded),
	}
}

// addPurchases fills in the Purchase of each row of a page. The locate function returns a row's key and a pointer to
// the row's Purchase.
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

// OrderKey returns the key of the order that a search result belongs to.
func (f Found) OrderKey() PurchaseKey {
	return PurchaseKey{Merchant: orEmpty(f.Scope), OrderID: f.OrderID}
}

// ReadFoundPurchases returns what was bought in the orders of search results. Use Found.OrderKey to look a result up
// in the map.
func (d *Desk) ReadFoundPurchases(ctx context.Context, results []Found) (map[PurchaseKey]Purchase, error) {
	keys := make([]PurchaseKey, len(results))
	for i, found := range results {
		keys[i] = found.OrderKey()
	}
	return d.readPurchases(ctx, keys)
}
