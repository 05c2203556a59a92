package stripe

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	sdk "github.com/stripe/stripe-go/v85"
	"golang.org/x/time/rate"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/providers/psp"
)

var _ psp.EventLister = (*Provider)(nil)

const (
	listCallTime = 30 * time.Second
	// listRate leaves charges some of the 25 calls a second that one endpoint allows.
	listRate = 15
)

// moneyEvents are the events that report a payment, a refund or a dispute.
var moneyEvents = []sdk.EventType{
	sdk.EventTypePaymentIntentSucceeded, sdk.EventTypeRefundCreated, sdk.EventTypeRefundUpdated, sdk.EventTypeRefundFailed,
	sdk.EventTypeChargeRefunded, sdk.EventTypeChargeRefundUpdated, sdk.EventTypeChargeDisputeCreated, sdk.EventTypeChargeDisputeClosed,
	sdk.EventTypeChargeDisputeFundsWithdrawn, sdk.EventTypeChargeDisputeFundsReinstated, sdk.EventTypeRadarEarlyFraudWarningCreated,
}

// ListEvents implements psp.EventLister. Stripe keeps events for 30 days, and a restricted
// key may not read them. Without events, it lists the payments and refunds themselves.
func (p *Provider) ListEvents(ctx context.Context, since time.Time, apply func(psp.Notification) error) error {
	ctx = context.WithValue(ctx, limiterKey{}, rate.NewLimiter(listRate, listRate))
	created := &sdk.RangeQueryParams{GreaterThanOrEqual: max(1, since.Unix())}
	report := func(event *sdk.Event) error { return p.reportListed(ctx, *event, apply) }
	var types []*string
	for _, kind := range moneyEvents {
		types = append(types, sdk.String(kind))
	}
	err := visitOldestFirst(ctx, func(ctx context.Context, page sdk.ListParams) *sdk.V1List[*sdk.Event] {
		return p.client.V1Events.List(ctx, &sdk.EventListParams{ListParams: page, CreatedRange: created, Types: types})
	}, func(event *sdk.Event) string { return event.ID }, report)
	if hasStatus(err, http.StatusForbidden) || (err == nil && since.Before(clock.Now().AddDate(0, 0, -30))) {
		return p.listObjects(ctx, created, report)
	}
	return err
}

// listObjects reports the present state of each payment and refund as an event.
func (p *Provider) listObjects(ctx context.Context, created *sdk.RangeQueryParams, report func(*sdk.Event) error) error {
	reportAs := func(kind sdk.EventType, key string, object *sdk.APIResponse) error {
		return report(&sdk.Event{ID: key, Type: kind, Livemode: p.live, Data: &sdk.EventData{Raw: object.RawJSON}})
	}
	err := visitOldestFirst(ctx, func(ctx context.Context, page sdk.ListParams) *sdk.V1List[*sdk.PaymentIntent] {
		return p.client.V1PaymentIntents.List(ctx, &sdk.PaymentIntentListParams{ListParams: page, CreatedRange: created})
	}, func(intent *sdk.PaymentIntent) string { return intent.ID }, func(intent *sdk.PaymentIntent) error {
		if intent.Status != sdk.PaymentIntentStatusSucceeded {
			return nil
		}
		return reportAs(sdk.EventTypePaymentIntentSucceeded, intent.ID, intent.LastResponse)
	})
	if err != nil {
		return err
	}
	return visitOldestFirst(ctx, func(ctx context.Context, page sdk.ListParams) *sdk.V1List[*sdk.Refund] {
		return p.client.V1Refunds.List(ctx, &sdk.RefundListParams{ListParams: page, CreatedRange: created})
	}, func(refund *sdk.Refund) string { return refund.ID }, func(refund *sdk.Refund) error {
		return reportAs(sdk.EventTypeRefundUpdated, refund.ID+":"+string(refund.Status), refund.LastResponse)
	})
}

// reportListed skips an event whose webhook would get 400. Card payments wait for the
// list, so one unreadable event must not stop it; the statement still shows its money.
func (p *Provider) reportListed(ctx context.Context, event sdk.Event, apply func(psp.Notification) error) error {
	ctx, cancel := context.WithTimeout(ctx, listCallTime)
	defer cancel()
	n, err := p.parseEvent(ctx, event)
	if errors.Is(err, psp.ErrLookupFailed) {
		return err
	}
	if err == nil && n.Event != psp.EventOther {
		return apply(n)
	}
	return nil
}

// visitOldestFirst reverses one of Stripe's lists without holding it in memory: it pages to
// the end, then reads the middle pages again. The first page is kept, since new items shift it.
func visitOldestFirst[T any](
	ctx context.Context, list func(context.Context, sdk.ListParams) *sdk.V1List[T], id func(T) string, visit func(T) error,
) error {
	read := func(params sdk.ListParams) *sdk.V1List[T] {
		ctx, cancel := context.WithTimeout(ctx, listCallTime)
		defer cancel()
		return list(ctx, params)
	}
	var cursors []sdk.ListParams
	var first, page *sdk.V1List[T]
	for next := (sdk.ListParams{Limit: sdk.Int64(pageSize)}); ; {
		if page = read(next); errors.Is(page.Err(), psp.ErrAnswerTooLarge) && *next.Limit > 1 {
			next.Limit = sdk.Int64(*next.Limit / 2)
			continue
		}
		cursors, first = append(cursors, next), cmp.Or(first, page)
		if page.Err() != nil || !page.Meta().HasMore || len(page.Data()) == 0 {
			break
		}
		next.StartingAfter = sdk.String(id(page.Data()[len(page.Data())-1]))
	}
	for n, cursor := range slices.Backward(cursors) {
		if n == 0 {
			page = first
		} else if n < len(cursors)-1 {
			page = read(cursor)
		}
		if page.Err() != nil {
			return fmt.Errorf("stripe: read a list: %w", page.Err())
		}
		for _, item := range slices.Backward(page.Data()) {
			if err := visit(item); err != nil {
				return err
			}
		}
	}
	return nil
}

type limiterKey struct{}

// waitForRateLimit limits the rate of the calls that ListEvents makes, including the look-ups for its events.
func waitForRateLimit(ctx context.Context) error {
	if limiter, ok := ctx.Value(limiterKey{}).(*rate.Limiter); ok {
		return limiter.Wait(ctx)
	}
	return nil
}
