package stripe

import (
	"encoding/json"
	"fmt"
	"slices"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

// chargeIDs returns the IDs by which a person may search for a Stripe charge: those that the dashboard, a receipt and
// a payout report show. A receipt has no number until it has been sent (docs.stripe.com/api/charges/object).
func chargeIDs(charge *sdk.Charge) []string {
	if charge == nil {
		return nil
	}
	ids := []string{charge.ID, charge.ReceiptNumber}
	if charge.BalanceTransaction != nil {
		ids = append(ids, charge.BalanceTransaction.ID)
	}
	return ids
}

// pageIDs returns the searchable IDs of a Checkout Session on which the buyer has tried to pay.
func pageIDs(page *sdk.CheckoutSession) []string {
	if page.PaymentIntent == nil {
		return nil
	}
	return append(chargeIDs(page.PaymentIntent.LatestCharge), page.ID, page.PaymentIntent.ID)
}

// eventIDs returns the searchable IDs in an event's object, except tradeNo. The ID of a refund or dispute is left out,
// because it is stored in that movement's own row.
func eventIDs(event sdk.Event, tradeNo string) (ids []string) {
	names := []string{"payment_intent", "latest_charge", "charge", "receipt_number", "balance_transaction"}
	if kind, _ := event.Data.Object["object"].(string); !slices.Contains([]string{"refund", "dispute"}, kind) {
		names = append(names, "id")
	}
	for _, name := range names {
		if id, ok := event.Data.Object[name].(string); ok && id != tradeNo {
			ids = append(ids, id)
		}
	}
	return ids
}

// identifyCharge handles an event about a Stripe charge object. It reads our order ID and charge ID from the object's
// metadata, which Stripe copies from the PaymentIntent (docs.stripe.com/metadata). It does not report a payment,
// because the PaymentIntent's own events do that.
func identifyCharge(n psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var charge sdk.Charge
	if err := json.Unmarshal(object, &charge); err != nil {
		return n, fmt.Errorf("read the charge: %w", err)
	}
	if number, mark, ours := readOwner(charge.Metadata); ours {
		n.Event, n.Number, n.Mark = psp.EventIdentified, number, mark
	} else if charge.PaymentIntent != nil {
		n.Event, n.TradeNo = psp.EventIdentified, charge.PaymentIntent.ID
	}
	return n, nil
}
