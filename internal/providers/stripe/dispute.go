package stripe

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"time"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

// disputeEvents maps each dispute status to an event (docs.stripe.com/api/disputes/object). The warning_* statuses
// belong to a bank's inquiry, which withdraws no money.
var disputeEvents = map[sdk.DisputeStatus]psp.Event{
	sdk.DisputeStatusWarningNeedsResponse: psp.EventBankInquiry,
	sdk.DisputeStatusWarningUnderReview:   psp.EventBankInquiry,
	sdk.DisputeStatusWarningClosed:        psp.EventWarningClosed,
	sdk.DisputeStatusNeedsResponse:        psp.EventDisputeOpened,
	sdk.DisputeStatusUnderReview:          psp.EventDisputeOpened,
	sdk.DisputeStatusWon:                  psp.EventDisputeWon,
	sdk.DisputeStatusLost:                 psp.EventDisputeLost,
}

// parseDispute fetches a dispute and reports its present state, because events arrive in any order. If the API key
// lacks the permission to read disputes, it reports the state in the event, with the event's time.
func (p *Provider) parseDispute(ctx context.Context, ignored psp.Notification, event sdk.Event) (psp.Notification, error) {
	dispute := &sdk.Dispute{}
	if err := json.Unmarshal(event.Data.Raw, dispute); err != nil {
		return ignored, fmt.Errorf("read the dispute: %w", err)
	}
	n := ignored
	if ours, err := p.ownerOf(ctx, dispute.PaymentIntent, &n); err != nil || !ours {
		return ignored, err
	}
	n.ReportedAt = clock.Now()
	current, err := p.client.V1Disputes.Retrieve(ctx, dispute.ID, nil)
	switch {
	case err == nil:
		dispute = current
	case hasStatus(err, http.StatusForbidden, http.StatusNotFound):
		n.ReportedAt = eventTime(event)
	default:
		return ignored, lookupError("dispute "+dispute.ID, err)
	}
	n.Event, n.DisputeID, n.Reason = classifyDispute(dispute), dispute.ID, string(dispute.Reason)
	if n.Event == "" {
		return ignored, fmt.Errorf("dispute %s has an unknown status %q", dispute.ID, dispute.Status)
	}
	if evidence := dispute.EvidenceDetails; evidence != nil && evidence.DueBy > 0 {
		n.RespondBy = time.Unix(evidence.DueBy, 0).UTC()
	}
	if n.Event == psp.EventBankInquiry || n.Event == psp.EventWarningClosed {
		return n, nil
	}
	n.Disputed, err = minor(dispute.Amount, string(dispute.Currency))
	return n, err
}

// classifyDispute maps a dispute to an event. The status "prevented" can mean that Stripe blocked the dispute or that
// it repaid the buyer. For that status, the dispute's balance transactions decide.
func classifyDispute(dispute *sdk.Dispute) psp.Event {
	moved := func(sign int) bool {
		return slices.ContainsFunc(dispute.BalanceTransactions, func(t *sdk.BalanceTransaction) bool {
			return t != nil && cmp.Compare(t.Amount, 0) == sign
		})
	}
	switch {
	case dispute.Status != sdk.DisputeStatusPrevented:
		return disputeEvents[dispute.Status]
	case moved(+1):
		return psp.EventDisputeWon
	case moved(-1):
		return psp.EventDisputeLost
	default:
		return psp.EventWarningClosed
	}
}

// warningEvent reports a payment that the issuer has flagged as fraudulent
// (docs.stripe.com/api/radar/early_fraud_warnings/object).
func (p *Provider) warningEvent(ctx context.Context, n psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var warning sdk.RadarEarlyFraudWarning
	if err := json.Unmarshal(object, &warning); err != nil {
		return n, fmt.Errorf("read the early fraud warning: %w", err)
	}
	if !warning.Actionable { // the payment has since been refunded or disputed
		return n, nil
	}
	reported := n
	ours, err := p.ownerOf(ctx, warning.PaymentIntent, &reported)
	if err != nil || !ours {
		return n, err
	}
	reported.Event, reported.DisputeID, reported.Reason = psp.EventFraudWarning, warning.ID, string(warning.FraudType)
	return reported, nil
}
