package stripe

import (
	"context"
	"encoding/json"
	"fmt"
	"time"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/providers/psp"
)

// disputeEvent tells of a dispute (docs.stripe.com/api/disputes/object). Its metadata is its
// own: the payment intent says whose it is. A bank that only inquires has taken nothing,
// and a refund ends that; where it takes the money later, funds_withdrawn tells. A closed
// one that was neither won nor lost changes nothing: a person looks.
func (p *Provider) disputeEvent(ctx context.Context, n psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var dispute sdk.Dispute
	if err := json.Unmarshal(object, &dispute); err != nil {
		return n, fmt.Errorf("read the dispute: %w", err)
	}
	told := n
	switch dispute.Status {
	case sdk.DisputeStatusNeedsResponse, sdk.DisputeStatusUnderReview:
		told.Event = psp.EventDisputeOpened
	case sdk.DisputeStatusWarningNeedsResponse, sdk.DisputeStatusWarningUnderReview:
		told.Event = psp.EventFraudWarning
	case sdk.DisputeStatusWon:
		told.Event = psp.EventDisputeWon
	case sdk.DisputeStatusLost:
		told.Event = psp.EventDisputeLost
	case sdk.DisputeStatusWarningClosed, sdk.DisputeStatusPrevented:
		return n, nil
	default:
		return n, fmt.Errorf("dispute %s has an unknown status %q", dispute.ID, dispute.Status)
	}
	ours, err := p.ownerOf(ctx, dispute.PaymentIntent, &told)
	if err != nil || !ours {
		return n, err
	}
	if told.Event != psp.EventFraudWarning {
		if told.Disputed, err = minor(dispute.Amount, string(dispute.Currency)); err != nil {
			return n, err
		}
	}
	told.DisputeID, told.Reason = dispute.ID, string(dispute.Reason)
	if evidence := dispute.EvidenceDetails; evidence != nil && evidence.DueBy > 0 {
		told.RespondBy = time.Unix(evidence.DueBy, 0).UTC()
	}
	return told, nil
}

// warningEvent tells of a payment that its issuer calls fraudulent
// (docs.stripe.com/api/radar/early_fraud_warnings/object).
func (p *Provider) warningEvent(ctx context.Context, n psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var warning sdk.RadarEarlyFraudWarning
	if err := json.Unmarshal(object, &warning); err != nil {
		return n, fmt.Errorf("read the early fraud warning: %w", err)
	}
	if !warning.Actionable { // refunded or disputed by now
		return n, nil
	}
	told := n
	ours, err := p.ownerOf(ctx, warning.PaymentIntent, &told)
	if err != nil || !ours {
		return n, err
	}
	told.Event, told.DisputeID, told.Reason = psp.EventFraudWarning, warning.ID, string(warning.FraudType)
	return told, nil
}
