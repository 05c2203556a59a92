package stripe

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	sdk "github.com/stripe/stripe-go/v85"
	"github.com/stripe/stripe-go/v85/webhook"

	"github.com/payonce/payonce/internal/providers/psp"
)

const signatureHeader = "Stripe-Signature"

// ParseNotification implements psp.Provider: an event, signed over its time
// and its bytes (docs.stripe.com/webhooks#verify-manually). Stripe numbers its
// events, and joins them with the order by the metadata that an intent, its
// charge and its refunds were made with.
//
// An event of an intent that waits, was refused or was cancelled changes
// nothing: it may be of an earlier attempt than the present one, and what
// became of this one our own call is told, or the inquiry asks.
func (p *Provider) ParseNotification(ctx context.Context, header http.Header, body []byte) (psp.Notification, error) {
	if err := p.verify(header, body, time.Now()); err != nil {
		return psp.Notification{}, err
	}
	var event sdk.Event
	if err := json.Unmarshal(body, &event); err != nil {
		return psp.Notification{}, errors.New("stripe: the event cannot be read")
	}
	switch {
	case event.ID == "" || event.Data == nil:
		return psp.Notification{}, errors.New("stripe: the event has no id or no data")
	case event.Livemode != p.live:
		return psp.Notification{}, fmt.Errorf("stripe: event %s has livemode %t, unlike the secret key", event.ID, event.Livemode)
	case event.Account != "":
		return psp.Notification{}, fmt.Errorf("stripe: event %s is of the connected account %q", event.ID, event.Account)
	}
	n := psp.Notification{Event: psp.EventOther, Key: "webhook:stripe:" + event.ID, Code: string(event.Type)}
	var err error
	switch event.Type {
	case sdk.EventTypePaymentIntentSucceeded:
		n, err = paidEvent(n, event.Data.Raw)
	case sdk.EventTypeRefundCreated, sdk.EventTypeRefundUpdated, sdk.EventTypeRefundFailed, sdk.EventTypeChargeRefundUpdated:
		n, err = p.refundEvent(ctx, n, event.Data.Raw)
	case sdk.EventTypeCheckoutSessionExpired, sdk.EventTypeCheckoutSessionAsyncPaymentFailed:
		n, err = closedPage(n, event.Data.Raw)
	case sdk.EventTypeChargeDisputeCreated, sdk.EventTypeChargeDisputeFundsWithdrawn, sdk.EventTypeChargeDisputeClosed:
		n, err = p.disputeEvent(ctx, n, event.Data.Raw)
	case sdk.EventTypeRadarEarlyFraudWarningCreated:
		n, err = p.warningEvent(ctx, n, event.Data.Raw)
	case sdk.EventTypeChargeRefunded:
		if event.APIVersion != "" && event.APIVersion < eachRefundSince {
			n, err = refundedTotal(n, event.Data.Raw)
		}
	default: // has no effect
	}
	if err != nil {
		return psp.Notification{}, fmt.Errorf("stripe: event %s: %w", event.ID, err)
	}
	return n, nil
}

// verify wants one of the signatures to be by one of the secrets, and the time
// that is signed to be within the tolerance of now, in the past or the future.
func (p *Provider) verify(header http.Header, body []byte, now time.Time) error {
	values := header.Values(signatureHeader)
	if len(values) != 1 {
		return fmt.Errorf("stripe: the event has %d %s headers, not one", len(values), signatureHeader)
	}
	signed, err := signedAt(values[0])
	if err != nil {
		return err
	}
	if !slices.ContainsFunc(p.webhookSecrets, func(secret string) bool {
		return webhook.ValidatePayloadIgnoringTolerance(body, values[0], secret) == nil
	}) {
		return errors.New("stripe: the event's signature does not verify")
	}
	if age := now.Sub(signed); age.Abs() > webhook.DefaultTolerance {
		return fmt.Errorf("stripe: the event was signed %s before now, which is too far off", age.Round(time.Second))
	}
	return nil
}

// signedAt is the one time in the header.
func signedAt(header string) (time.Time, error) {
	var found []string
	for part := range strings.SplitSeq(header, ",") {
		if value, ok := strings.CutPrefix(part, "t="); ok {
			found = append(found, value)
		}
	}
	if len(found) != 1 {
		return time.Time{}, fmt.Errorf("stripe: the %s header has %d times, not one", signatureHeader, len(found))
	}
	seconds, err := strconv.ParseInt(found[0], 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("stripe: the time in the %s header is no number", signatureHeader)
	}
	return time.Unix(seconds, 0), nil
}

func paidEvent(n psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var intent sdk.PaymentIntent
	if err := json.Unmarshal(object, &intent); err != nil {
		return n, fmt.Errorf("read the payment intent: %w", err)
	}
	number, mark, ours := joined(intent.Metadata)
	if !ours {
		return n, nil
	}
	if intent.Status != sdk.PaymentIntentStatusSucceeded {
		return n, fmt.Errorf("payment intent %s succeeded and has status %q", intent.ID, intent.Status)
	}
	received, err := minor(intent.AmountReceived, string(intent.Currency))
	if err != nil {
		return n, err
	}
	n.Event, n.Number, n.Mark, n.TradeNo, n.Money = psp.EventPaid, number, mark, intent.ID, received
	return n, nil
}

// eachRefundSince is the API version of an endpoint from which on each refund has
// events of its own (docs.stripe.com/changelog/acacia/2024-10-28/refund-webhook-update).
// An older one is told of a refund that failed later by charge.refund.updated.
const eachRefundSince = "2024-10-28"

// refundedTotal tells how much was given back in all, which is the only word of a
// refund made in the dashboard that an older endpoint gets.
func refundedTotal(n psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var charge sdk.Charge
	if err := json.Unmarshal(object, &charge); err != nil {
		return n, fmt.Errorf("read the charge: %w", err)
	}
	number, mark, ours := joined(charge.Metadata)
	if !ours || charge.PaymentIntent == nil {
		return n, nil
	}
	told := n
	told.Event, told.Number, told.Mark, told.TradeNo = psp.EventRefundPartial, number, mark, charge.PaymentIntent.ID
	var err error
	told.RefundedTotal, err = minor(charge.AmountRefunded, string(charge.Currency))
	return told, err
}

// refundEvent tells the end of a refund. One that was made past us, in Stripe's
// dashboard, has no number of ours: its payment intent tells whose it is.
func (p *Provider) refundEvent(ctx context.Context, n psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var refund sdk.Refund
	if err := json.Unmarshal(object, &refund); err != nil {
		return n, fmt.Errorf("read the refund: %w", err)
	}
	told := n
	switch refund.Status {
	case sdk.RefundStatusSucceeded:
		told.Event = psp.EventRefundPartial
	case sdk.RefundStatusFailed, sdk.RefundStatusCanceled:
		told.Event, told.Code = psp.EventRefundFailed, string(refund.FailureReason)
	case sdk.RefundStatusPending, sdk.RefundStatusRequiresAction:
		return n, nil
	default:
		return n, fmt.Errorf("refund %s has an unknown status %q", refund.ID, refund.Status)
	}
	if refund.PaymentIntent == nil {
		return n, nil
	}
	told.TradeNo = refund.PaymentIntent.ID
	told.Mark.OrderID, told.RefundID = refund.Metadata[metaOrder], refund.Metadata[metaRefund]
	if told.Mark.OrderID == "" || told.RefundID == "" {
		ours, err := p.ownerOf(ctx, refund.PaymentIntent, &told)
		if err != nil || !ours {
			return n, err
		}
		told.RefundID = refund.ID
	}
	var err error
	if told.Refunded, err = minor(refund.Amount, string(refund.Currency)); err != nil {
		return n, err
	}
	return told, nil
}

// ownerOf finds the charge that a payment is of, by reading its intent. Without ours it is
// another program's.
func (p *Provider) ownerOf(ctx context.Context, of *sdk.PaymentIntent, told *psp.Notification) (ours bool, err error) {
	if of == nil {
		return false, nil
	}
	intent, err := p.retrieve(ctx, of.ID)
	if err != nil {
		answer := failed(asking, err)
		return false, fmt.Errorf("read payment intent %s: %w", of.ID, cmp.Or(answer.Err, errors.New(answer.Code)))
	}
	told.TradeNo = intent.ID
	told.Number, told.Mark, ours = joined(intent.Metadata)
	return ours, nil
}

// closedPage is a page that its buyer cannot pay on any more.
func closedPage(n psp.Notification, object json.RawMessage) (psp.Notification, error) {
	var page sdk.CheckoutSession
	if err := json.Unmarshal(object, &page); err != nil {
		return n, fmt.Errorf("read the checkout session: %w", err)
	}
	number, mark, ours := joined(page.Metadata)
	if !ours {
		return n, nil
	}
	amount, err := minor(page.AmountTotal, string(page.Currency))
	if err != nil {
		return n, err
	}
	n.Event, n.Number, n.Mark, n.TradeNo, n.Money = psp.EventClosed, number, mark, page.ID, amount
	return n, nil
}

// Acknowledge implements psp.Provider: any 2xx status will do
// (docs.stripe.com/webhooks#acknowledge-events-immediately).
func (p *Provider) Acknowledge() psp.Acknowledgement {
	return psp.Acknowledgement{Status: http.StatusOK, ContentType: "application/json", Body: []byte("{}")}
}
