package stripe

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

// parseRefund reports the state of a refund. Whether the refund is ours is decided by its intent's metadata. The
// refund's own metadata proves nothing, because other systems on the account may use the same keys.
func (p *Provider) parseRefund(ctx context.Context, ignored psp.Notification, object json.RawMessage) (psp.Notification, error) {
	refund := &sdk.Refund{}
	if err := json.Unmarshal(object, refund); err != nil {
		return ignored, fmt.Errorf("read the refund: %w", err)
	}
	n := ignored
	if ours, err := p.ownerOf(ctx, refund.PaymentIntent, &n); err != nil || !ours {
		return ignored, err
	}
	// A failed refund is final, but a successful one may have failed since the event was
	// written, so it is read again.
	if refund.Status == sdk.RefundStatusSucceeded {
		current, err := readOnce(ctx, "refund "+refund.ID, func() (*sdk.Refund, error) { return p.client.V1Refunds.Retrieve(ctx, refund.ID, nil) })
		switch {
		case err == nil && !isOpenRefund(current):
			refund = current
		case err != nil && !hasStatus(err, http.StatusNotFound):
			return ignored, lookupError("refund "+refund.ID, err)
		}
	}
	return reportRefund(n, refund)
}

// parseRefundedCharge handles charge.refunded by listing the charge's refunds. That event
// has only the refunded total, and an endpoint with an older API version gets no other
// event for a new refund.
func (p *Provider) parseRefundedCharge(ctx context.Context, ignored psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var charge sdk.Charge
	if err := json.Unmarshal(object, &charge); err != nil {
		return ignored, fmt.Errorf("read the charge: %w", err)
	}
	number, mark, ours := readOwner(charge.Metadata)
	if !ours || charge.PaymentIntent == nil {
		return ignored, nil
	}
	reports, err := p.reportRefunds(ctx, psp.Notification{
		Code: ignored.Code, Number: number, Mark: mark, TradeNo: charge.PaymentIntent.ID, PaidAt: addChargeDetails(psp.Result{}, &charge).PaidAt,
	})
	if err != nil || len(reports) == 0 {
		return ignored, err
	}
	reports[0].More = reports[1:]
	return reports[0], nil
}

// ListRefunds implements psp.RefundLister.
func (p *Provider) ListRefunds(ctx context.Context, trade psp.Trade) ([]psp.Notification, error) {
	intentID, failure := p.findPaidIntent(ctx, trade)
	if failure != nil {
		return nil, failure.Err
	}
	return p.reportRefunds(ctx, psp.Notification{Number: trade.Number, Mark: trade.Mark, TradeNo: intentID})
}

// reportRefunds returns one event for each refund of a payment.
func (p *Provider) reportRefunds(ctx context.Context, payment psp.Notification) ([]psp.Notification, error) {
	refunds, err := readOnce(ctx, "refunds of "+payment.TradeNo, func() ([]*sdk.Refund, error) { return p.listRefunds(ctx, payment.TradeNo) })
	if err != nil {
		return nil, lookupError("the refunds of "+payment.TradeNo, err)
	}
	var reports []psp.Notification
	for _, refund := range refunds {
		payment.Key = "webhook:stripe:" + refund.ID + ":" + string(refund.Status)
		report, err := reportRefund(payment, refund)
		if err != nil {
			return nil, err
		}
		reports = append(reports, report)
	}
	return reports, nil
}

func isOpenRefund(refund *sdk.Refund) bool {
	return refund.Status == sdk.RefundStatusPending || refund.Status == sdk.RefundStatusRequiresAction
}

// reportRefund fills in n, which already identifies the charge, with a refund's details. A refund made in the
// dashboard has no merchant reference, so Stripe's ID identifies it.
func reportRefund(n psp.Notification, refund *sdk.Refund) (psp.Notification, error) {
	switch refund.Status {
	case sdk.RefundStatusSucceeded:
		n.Event = psp.EventRefundPartial
	case sdk.RefundStatusFailed, sdk.RefundStatusCanceled:
		n.Event, n.Code = psp.EventRefundFailed, cmp.Or(string(refund.FailureReason), string(refund.Status))
	default:
		// A status that Stripe adds later counts as pending too. Its amount then cannot be refunded again, the
		// payment's other refunds are still reported, and refund_stuck opens if the status lasts.
		//
		// Add ":pending" to the de-duplication key. An earlier version of payonce ignored pending refunds, but may have
		// recorded their events as seen under the key without this suffix. Under that key, this event would be dropped
		// as a duplicate.
		n.Event, n.Key = psp.EventRefundPending, "webhook:stripe:"+refund.ID+":pending"
	}
	n.RefundID, n.RefundTradeNo = refund.ID, refund.ID
	if refund.Metadata[metaOrder] == n.Mark.OrderID {
		n.RefundID = cmp.Or(refund.Metadata[metaRefund], refund.ID)
	}
	if n.RefundID == refund.ID && refund.Created > 0 {
		n.ReportedAt = time.Unix(refund.Created, 0)
	}
	var err error
	n.Refunded, err = minor(refund.Amount, string(refund.Currency))
	return n, err
}
