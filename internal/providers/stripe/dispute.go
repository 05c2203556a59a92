package stripe

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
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
	"appeal_needs_response":               psp.EventDisputeOpened,
	"appeal_under_review":                 psp.EventDisputeOpened,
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
	intent, ours, err := p.identifyOwner(ctx, dispute.PaymentIntent, &n)
	if err != nil || !ours {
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
	if returned := sumReinstated(dispute, intent.refunded); n.Event == psp.EventDisputeLost && returned > 0 {
		if returned >= dispute.Amount {
			n.Event = psp.EventDisputeWon
		} else if n.Reinstated, err = minor(returned, string(dispute.Currency)); err != nil {
			return ignored, err
		}
	}
	n.Disputed, err = minor(dispute.Amount, string(dispute.Currency))
	return n, err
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
	ctx = startReading(ctx)
	var found []psp.Notification
	var unread error
	list := p.pageEvents(disputeEventTypes, &sdk.RangeQueryParams{GreaterThanOrEqual: since.Unix()})
	listErr := readPages(ctx, list, func(page []*sdk.Event) (string, error) {
		for _, event := range page {
			bounded, cancel := context.WithTimeout(ctx, listCallTime)
			n, err := p.parseEvent(bounded, *event)
			cancel()
			if err != nil {
				unread = fmt.Errorf("stripe: event %s: %w", event.ID, err)
			} else if n.Event != psp.EventOther {
				found = append(found, n)
			}
		}
		return page[len(page)-1].ID, ctx.Err()
	})
	for _, n := range slices.Backward(found) {
		if err := apply(n); err != nil {
			return err
		}
	}
	return errors.Join(listErr, unread)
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
