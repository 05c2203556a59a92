package recovery

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/payonce/payonce/internal/clock"
	"github.com/payonce/payonce/internal/money"
	"github.com/payonce/payonce/internal/payments"
	"github.com/payonce/payonce/internal/providers/psp"
)

const (
	// verdictWait is how long after a database crash a request waits before it queries the providers about its order.
	// If every server confirms in that time that its commits survived (see Witness), no query is needed.
	verdictWait = 3 * time.Second
	// dueLookupTime is the timeout of LookUpForDueWork.
	dueLookupTime = 10 * time.Second

	planLookupSQL = `SELECT payments.plan_lookup(p_merchant => $1::text, p_order_id => $2::text, p_hold => nullif($3::interval, '0'),
       p_prefixes => $4::jsonb)`
	recordLookupSQL = `SELECT payments.record_lookup(p_merchant => $1::text, p_order_id => $2::text, p_detected_at => $3::timestamptz,
       p_unchecked => $4::text[], p_error => nullif($5::text, ''), p_listed => $6::boolean, p_missed => $7::boolean)`
)

// Lookup is what the providers know about an order.
type Lookup struct {
	// Payments are the payments that the providers reported and that the database had not recorded as paid.
	Payments []FoundPayment
	// Unchecked lists the providers that have given no reliable answer yet. They are queried again in the background.
	Unchecked []string
}

// FoundPayment is a payment under one of an order's references.
type FoundPayment struct {
	Provider, Number, TradeNo string
	Money                     money.Money
	// Verified means that the payment's mark or reference proves that it is ours. An unverified payment gets a case.
	Verified bool

	charge payments.Movement
	report psp.ChargeResult
}

// lookupCause says who needs a look-up.
type lookupCause int

const (
	forOperator lookupCause = iota
	forSweep
	forRequest
	forDueWork
)

type orderLookup struct {
	merchant, orderID string
	cause             lookupCause
	price             money.Money // zero: unknown
	within            time.Duration
	again, dryRun     bool
	except            string // a provider that is left unchecked
}

func (o orderLookup) isAwaited() bool { return o.cause == forRequest || o.cause == forDueWork }

// lookupPlan is the result of payments.plan_lookup.
type lookupPlan struct {
	Window    lossWindow
	Now       time.Time // the database's
	Money     money.Money
	Unchecked []string // nil: all
	Listed    bool     // by an operator, as paid
	Explained bool     // the database has a payment from before the loss
	Charges   []*payments.MovementRow
	Refunds   []retriableRefund
}

// LookUp queries the providers about an order, which need not exist in the database, and records the payments and
// refunds that they report. With dryRun it records nothing, and does not read the providers' event lists.
func (r *Recovery) LookUp(ctx context.Context, merchant, orderID string, dryRun bool) (Lookup, error) {
	return r.lookUp(ctx, orderLookup{merchant: merchant, orderID: orderID, within: r.service.Policy().Deadline, again: true, dryRun: dryRun})
}

// LookUpForRequest implements payments.Config.LookUp.
func (r *Recovery) LookUpForRequest(ctx context.Context, merchant, orderID string, price money.Money) error {
	_, err := r.lookUp(ctx, orderLookup{merchant: merchant, orderID: orderID, cause: forRequest, price: price, within: r.lookupTime})
	return err
}

// LookUpForDueWork queries the providers about an order that the reconciler is about to work on. That saves the
// reconciler from waiting until the background look-ups reach the order. It does nothing if no recovery window is
// open, or if the order has already been looked up.
func (r *Recovery) LookUpForDueWork(ctx context.Context, merchant, orderID string) error {
	if !r.isActive() {
		return nil
	}
	_, err := r.lookUp(ctx, orderLookup{merchant: merchant, orderID: orderID, cause: forDueWork, within: dueLookupTime})
	return err
}

// prepare reads what a look-up needs from the database. After a database crash, the look-up is unnecessary if every
// server confirms that its commits survived. So if the look-up is for a request or the reconciler, prepare waits up to
// verdictWait for these confirmations.
func (r *Recovery) prepare(ctx context.Context, order orderLookup) (lookupPlan, error) {
	var hold time.Duration
	if order.isAwaited() {
		hold = order.within + time.Second
	}
	for checkedIn := false; ; checkedIn = true {
		var plan lookupPlan
		err := r.service.PatientDatabase().QueryRow(ctx, planLookupSQL, order.merchant, order.orderID, hold, r.service.EncodedNumberPrefixes()).Scan(&plan)
		if err != nil {
			return plan, err
		}
		window := plan.Window
		r.noteWindow(window.DetectedAt != nil && window.NarrowedAt == nil)
		if window.Awaited == nil || !order.isAwaited() {
			return plan, nil
		}
		if !checkedIn {
			if err := r.CheckIn(ctx); err != nil {
				return plan, err
			}
			continue
		}
		if clock.Simulated || plan.Now.Sub(*window.DetectedAt).Abs() > verdictWait {
			return plan, nil
		}
		select {
		case <-ctx.Done():
			return plan, ctx.Err()
		case <-time.After(100 * time.Millisecond):
		}
	}
}

func (r *Recovery) lookUp(ctx context.Context, order orderLookup) (Lookup, error) {
	plan, err := r.prepare(ctx, order)
	if err != nil {
		return Lookup{}, fmt.Errorf("prepare the look-up of order %s: %w", order.orderID, err)
	}
	if order.isAwaited() && plan.Window.DetectedAt == nil || order.cause == forDueWork && plan.Unchecked != nil {
		return Lookup{}, nil
	}
	search := orderSearch{Recovery: r, orderLookup: order, plan: plan, Lookup: Lookup{Unchecked: []string{}}}
	search.plan.Window.node = order.merchant
	search.plan.Listed = plan.Listed || order.dryRun // A dry run previews the listed orders without queuing them.
	installation, err := r.service.InstallationID(ctx)
	if err != nil {
		return Lookup{}, err
	}
	asking, cancel := limitWait(ctx, order.within)
	defer cancel()
	search.run(asking, installation)
	if order.dryRun {
		return search.Lookup, nil
	}

	// If the buyer paid several times, the payment that is recorded first pays the order. Sort the refunded payments
	// last, so that a payment that the merchant has kept is preferred.
	slices.SortFunc(search.Payments, func(a, b FoundPayment) int {
		rank := map[bool]int{true: 1}
		return cmp.Or(rank[a.report.Refunded]-rank[b.report.Refunded], a.report.PaidAt.Compare(b.report.PaidAt), cmp.Compare(a.Provider, b.Provider))
	})
	for _, found := range search.Payments {
		// Before recording a refunded payment, wait until the provider's event list has been read. The list has the
		// refund IDs that the merchant already knows, while the status query gave only the refunded total. If the
		// total were recorded first, payonce would report the refund to the merchant under a newly generated ID.
		//
		// The goroutine that reads a provider's event list also starts look-ups, and sets order.except to that
		// provider's name. Such a look-up must not wait, or the readers of two lists could wait for each other.
		if list, ok := r.findEventList(found.charge.Account, found.Provider); ok && found.report.Refunded && order.except == "" {
			r.awaitList(asking, search.plan.Window, list)
		}
		if _, err := r.service.AdoptPayment(ctx, found.charge, found.report); err != nil {
			return Lookup{}, err
		}
	}
	for _, refund := range search.refunds {
		if err := r.applyFound(ctx, refund.account, refund.provider, refund.Notification); err != nil {
			return Lookup{}, err
		}
	}
	slices.Sort(search.Unchecked)
	err = r.service.PatientDatabase().QueryRow(ctx, recordLookupSQL,
		order.merchant, order.orderID, plan.Window.DetectedAt, search.Unchecked, search.failure, plan.Listed,
		search.mayHaveMissed()).Scan(new(bool))
	if err != nil {
		return Lookup{}, fmt.Errorf("record the look-up of order %s: %w", order.orderID, err)
	}
	return search.Lookup, nil
}
