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

// parseRefund reports the end of a refund. Its own metadata proves nothing, since any
// program on the account may use the same names.
func (p *Provider) parseRefund(ctx context.Context, ignored psp.Notification, object json.RawMessage) (psp.Notification, error) {
	refund := &sdk.Refund{}
	if err := json.Unmarshal(object, refund); err != nil {
		return ignored, fmt.Errorf("read the refund: %w", err)
	}
	if !isReportable(ctx, refund) {
		return ignored, nil
	}
	n := ignored
	if ours, err := p.ownerOf(ctx, refund.PaymentIntent, &n); err != nil || !ours {
		return ignored, err
	}
	// A failure is final. A success may have turned into one since the event was written.
	if refund.Status == sdk.RefundStatusSucceeded {
		current, err := p.client.V1Refunds.Retrieve(ctx, refund.ID, nil)
		switch {
		case err == nil && !isOpenRefund(current):
			refund = current
		case err != nil && !hasStatus(err, http.StatusNotFound):
			return ignored, lookupError("refund "+refund.ID, err)
		}
	}
	return reportRefund(n, refund)
}

// parseRefundedCharge lists the charge's refunds. An older endpoint gets no other event
// for a new refund, and this one has only the total.
func (p *Provider) parseRefundedCharge(ctx context.Context, ignored psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var charge sdk.Charge
	if err := json.Unmarshal(object, &charge); err != nil {
		return ignored, fmt.Errorf("read the charge: %w", err)
	}
	number, mark, ours := readOwner(charge.Metadata)
	if !ours || charge.PaymentIntent == nil {
		return ignored, nil
	}
	refunds, err := p.listRefunds(ctx, charge.PaymentIntent.ID)
	if err != nil {
		return ignored, lookupError("the refunds of "+charge.PaymentIntent.ID, err)
	}
	var reports []psp.Notification
	for _, refund := range refunds {
		if !isReportable(ctx, refund) {
			continue
		}
		report, err := reportRefund(psp.Notification{
			Key: "webhook:stripe:" + refund.ID + ":" + string(refund.Status), Code: ignored.Code,
			Number: number, Mark: mark, TradeNo: charge.PaymentIntent.ID, PaidAt: addChargeDetails(psp.Result{}, &charge).PaidAt,
		}, refund)
		if err != nil {
			return ignored, err
		}
		if report.Event != psp.EventOther {
			reports = append(reports, report)
		}
	}
	if len(reports) == 0 {
		return ignored, nil
	}
	reports[0].More = reports[1:]
	return reports[0], nil
}

func isOpenRefund(refund *sdk.Refund) bool {
	return refund.Status == sdk.RefundStatusPending || refund.Status == sdk.RefundStatusRequiresAction
}

// isReportable leaves out an open refund, unless it has a reference of ours and is read after lost commits. It may then be
// the lost retry of a refund that would otherwise read failed.
func isReportable(ctx context.Context, refund *sdk.Refund) bool {
	return !isOpenRefund(refund) || isListing(ctx) && refund.Metadata[metaRefund] != ""
}

// reportRefund adds a refund to an event of its charge. A refund from the
// dashboard has no reference of ours and goes by Stripe's id.
func reportRefund(n psp.Notification, refund *sdk.Refund) (psp.Notification, error) {
	switch refund.Status {
	case sdk.RefundStatusSucceeded:
		n.Event = psp.EventRefundPartial
	case sdk.RefundStatusPending, sdk.RefundStatusRequiresAction:
		if refund.Metadata[metaOrder] != n.Mark.OrderID {
			return psp.Notification{Event: psp.EventOther, Key: n.Key}, nil
		}
		// The event's own key may be stored already, by a webhook that was ignored.
		n.Event, n.Key = psp.EventRefundPending, "webhook:stripe:"+refund.ID+":pending"
	case sdk.RefundStatusFailed, sdk.RefundStatusCanceled:
		n.Event, n.Code = psp.EventRefundFailed, cmp.Or(string(refund.FailureReason), string(refund.Status))
	default:
		return n, fmt.Errorf("refund %s has an unknown status %q", refund.ID, refund.Status)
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
