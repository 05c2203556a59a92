package stripe

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"math"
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
	if returned := sumReinstated(dispute); n.Event == psp.EventDisputeLost && returned > 0 {
		if returned >= dispute.Amount {
			n.Event = psp.EventDisputeWon
		} else if n.Reinstated, err = minor(returned, string(dispute.Currency)); err != nil {
			return ignored, err
		}
	}
	n.Disputed, err = minor(dispute.Amount, string(dispute.Currency))
	return n, err
}

// sumReinstated returns how much of a dispute's amount the merchant has got back. A partly won dispute has the status
// "lost", so only its balance transactions show that. They are in the currency of the merchant's balance.
func sumReinstated(dispute *sdk.Dispute) int64 {
	var withdrawn, returned int64
	var rate float64
	for _, moved := range dispute.BalanceTransactions {
		switch {
		case moved == nil:
		case moved.Amount < 0 && withdrawn == 0:
			withdrawn = -moved.Amount
		default: // A second withdrawal cancels a return.
			returned, rate = returned+moved.Amount, moved.ExchangeRate
		}
	}
	switch {
	case withdrawn == 0 || returned <= 0:
		return 0
	case rate > 0 && returned != withdrawn:
		return int64(math.Round(float64(returned) / rate))
	}
	return int64(math.Round(float64(dispute.Amount) * float64(returned) / float64(withdrawn)))
}

// QueryDispute implements psp.DisputeReader.
func (p *Provider) QueryDispute(ctx context.Context, _, disputeID string) (psp.Notification, error) {
	ignored := psp.Notification{Event: psp.EventOther}
	dispute, err := p.client.V1Disputes.Retrieve(ctx, disputeID, nil)
	switch {
	case err != nil:
		return ignored, lookupError("dispute "+disputeID, err)
	case classifyDispute(dispute) == psp.EventDisputeOpened:
		return ignored, nil
	}
	ignored.Key = "webhook:stripe:" + disputeID + ":" + string(dispute.Status)
	return p.parseDispute(ctx, ignored, sdk.Event{Data: &sdk.EventData{Raw: dispute.LastResponse.RawJSON}})
}

// ListDisputeEvents implements psp.DisputeLister.
func (p *Provider) ListDisputeEvents(ctx context.Context, since time.Time, apply func(psp.Notification) error) error {
	created := &sdk.RangeQueryParams{GreaterThanOrEqual: since.Unix()}
	return p.listEventsOf(startReading(ctx), disputeEventTypes, created, apply)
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
