package stripe

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	sdk "github.com/stripe/stripe-go/v85"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

var (
	_ psp.EventLister   = (*Provider)(nil)
	_ psp.DisputeReader = (*Provider)(nil)
	_ psp.ReturnLister  = (*Provider)(nil)
	_ psp.RefundLister  = (*Provider)(nil)
)

const (
	listCallTime = 30 * time.Second
	// listRate limits the calls per second while a list is read. Stripe allows 25 per API endpoint, so 10 remain for
	// charges.
	listRate = 15
	// listLag is how long a new event or object may take to appear in Stripe's lists. The value is an assumption:
	// Stripe states no limit, and integrators report some seconds.
	listLag = 30 * time.Second
)

// returnEvents are the events that report a refund or a dispute, or warn of one.
var returnEvents = []sdk.EventType{
	sdk.EventTypeRefundCreated, sdk.EventTypeRefundUpdated, sdk.EventTypeRefundFailed, sdk.EventTypeChargeRefunded,
	sdk.EventTypeChargeRefundUpdated, sdk.EventTypeChargeDisputeCreated, sdk.EventTypeChargeDisputeClosed,
	sdk.EventTypeChargeDisputeFundsWithdrawn, sdk.EventTypeChargeDisputeFundsReinstated,
	sdk.EventTypeChargeDisputeUpdated, sdk.EventTypeRadarEarlyFraudWarningCreated, sdk.EventTypeReviewOpened,
}

// moneyEvents are the events that report a payment, a refund or a dispute.
var moneyEvents = append([]sdk.EventType{sdk.EventTypePaymentIntentSucceeded}, returnEvents...)

// ListEvents implements psp.EventLister. Stripe keeps events for only 30 days, and a restricted key may lack the
// permission to read them. In either case, ListEvents falls back to listing the payments and refunds themselves.
func (p *Provider) ListEvents(ctx context.Context, since time.Time, apply func(psp.Notification) error) error {
	ctx = startReading(ctx)
	created := &sdk.RangeQueryParams{GreaterThanOrEqual: max(1, since.Unix())}
	err := applyOldestFirst(ctx, p, apply, p.pageEvents(moneyEvents, created),
		func(event *sdk.Event) (string, *sdk.Event) { return event.ID, event })
	if hasStatus(err, http.StatusForbidden) || (err == nil && since.Before(clock.Now().AddDate(0, 0, -30))) {
		return p.listObjects(ctx, created, apply)
	}
	return err
}

// pageEvents returns the call that fetches one page of events.
func (p *Provider) pageEvents(
	kinds []sdk.EventType, created *sdk.RangeQueryParams,
) func(context.Context, sdk.ListParams) *sdk.V1List[*sdk.Event] {
	var types []*string
	for _, kind := range kinds {
		types = append(types, sdk.String(kind))
	}
	return func(ctx context.Context, page sdk.ListParams) *sdk.V1List[*sdk.Event] {
		return p.client.V1Events.List(ctx, &sdk.EventListParams{ListParams: page, CreatedRange: created, Types: types})
	}
}

// ListLag implements psp.EventLister.
func (p *Provider) ListLag() time.Duration { return listLag }

// listObjects reports the present state of each payment and refund as an event.
func (p *Provider) listObjects(ctx context.Context, created *sdk.RangeQueryParams, apply func(psp.Notification) error) error {
	asEvent := func(kind sdk.EventType, key string, object *sdk.APIResponse) *sdk.Event {
		return &sdk.Event{ID: key, Type: kind, Livemode: p.live, Data: &sdk.EventData{Raw: object.RawJSON}}
	}
	err := applyOldestFirst(ctx, p, apply, func(ctx context.Context, page sdk.ListParams) *sdk.V1List[*sdk.PaymentIntent] {
		return p.client.V1PaymentIntents.List(ctx, &sdk.PaymentIntentListParams{ListParams: page, CreatedRange: created})
	}, func(intent *sdk.PaymentIntent) (string, *sdk.Event) {
		if intent.Status != sdk.PaymentIntentStatusSucceeded {
			return intent.ID, nil
		}
		return intent.ID, asEvent(sdk.EventTypePaymentIntentSucceeded, intent.ID, intent.LastResponse)
	})
	if err != nil {
		return err
	}
	return applyOldestFirst(ctx, p, apply, func(ctx context.Context, page sdk.ListParams) *sdk.V1List[*sdk.Refund] {
		return p.client.V1Refunds.List(ctx, &sdk.RefundListParams{ListParams: page, CreatedRange: created})
	}, func(refund *sdk.Refund) (string, *sdk.Event) {
		return refund.ID, asEvent(sdk.EventTypeRefundUpdated, refund.ID+":"+string(refund.Status), refund.LastResponse)
	})
}

// parseListed parses an event from Stripe's list. An invalid event is skipped, because an error would keep recovery
// from finishing the list, and card payments are blocked until it finishes. Any money that a skipped event moved still
// appears in the statement.
func (p *Provider) parseListed(ctx context.Context, event *sdk.Event) (psp.Notification, error) {
	if event == nil {
		return psp.Notification{Event: psp.EventOther}, nil
	}
	return psp.ReadListEntry(ctx, event.ID, func() (psp.Notification, error) {
		ctx, cancel := context.WithTimeout(ctx, listCallTime)
		defer cancel()
		n, err := p.parseEvent(ctx, *event)
		if err == nil || errors.Is(err, psp.ErrLookupFailed) {
			return n, err
		}
		return psp.Notification{Event: psp.EventOther}, nil
	})
}

// applyOldestFirst applies the events of a Stripe list, oldest first. Stripe lists the newest first, so all pages must
// be read before any event is applied. To save memory, only the parsed notifications are kept, not the pages.
//
// The describe callback returns a list item's ID and its event. The event may be nil.
func applyOldestFirst[T any](
	ctx context.Context, p *Provider, apply func(psp.Notification) error,
	list func(context.Context, sdk.ListParams) *sdk.V1List[T], describe func(T) (string, *sdk.Event),
) error {
	var found []psp.Notification
	err := readPages(ctx, list, func(page []T) (string, error) {
		parsed, err := psp.LookUpEach(ctx, page, func(item T) (psp.Notification, error) {
			_, event := describe(item)
			return p.parseListed(ctx, event)
		})
		found = append(found, slices.DeleteFunc(parsed, func(n psp.Notification) bool { return n.Event == psp.EventOther })...)
		lastID, _ := describe(page[len(page)-1])
		return lastID, err
	})
	if err != nil {
		return err
	}
	for _, n := range slices.Backward(found) {
		if err := apply(n); err != nil {
			return err
		}
	}
	return nil
}

// readPages calls the given function for each non-empty page of a list, newest first. The function must return the ID
// of the page's last item.
func readPages[T any](ctx context.Context, list func(context.Context, sdk.ListParams) *sdk.V1List[T], read func([]T) (string, error)) error {
	for next, more := (sdk.ListParams{Limit: sdk.Int64(pageSize)}), true; more; {
		var page *sdk.V1List[T]
		_ = psp.RetryListCall(ctx, func() error { // the error is returned through the page
			ctx, cancel := context.WithTimeout(ctx, listCallTime)
			defer cancel()
			if page = list(ctx, next); isLasting(page.Err()) {
				return nil
			}
			return page.Err()
		})
		if errors.Is(page.Err(), psp.ErrAnswerTooLarge) && *next.Limit > 1 {
			next.Limit = sdk.Int64(*next.Limit / 2)
			continue
		}
		if page.Err() != nil {
			return fmt.Errorf("stripe: read a list: %w", concealed{page.Err()})
		}
		if len(page.Data()) == 0 {
			break
		}
		lastID, err := read(page.Data())
		if err != nil {
			return err
		}
		next.StartingAfter, more = sdk.String(lastID), page.Meta().HasMore
	}
	return nil
}

// isLasting reports whether an error is permanent, so that a retry would fail too.
func isLasting(err error) bool {
	return errors.Is(err, psp.ErrAnswerTooLarge) || hasStatus(err, http.StatusUnauthorized) || hasStatus(err, http.StatusForbidden)
}
