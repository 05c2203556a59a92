package psp

import (
	"context"
	"time"
)

// EventLister is a Provider that can list what happened on its account, for recovery after
// the database lost commits.
type EventLister interface {
	// ListEvents calls the apply function for each payment, refund and dispute since a time, oldest first, and stops
	// at the first error. Each event has the same form as its webhook, and normally the same Key. An implementation
	// must make its provider calls through RetryListCall or ReadListEntry.
	ListEvents(ctx context.Context, since time.Time, apply func(Notification) error) error
	// ListLag is how long an event may take to appear in the list.
	ListLag() time.Duration
}

// DebitLister is a Provider that makes a direct debit in two calls: the first creates an object, such as Stripe's
// PaymentIntent, and the second moves the money. Closing the object stops a debit whose second call is still in
// flight.
type DebitLister interface {
	// ListDebits returns the direct debits created since a time, oldest first. It includes only those that carry
	// payonce's Mark and are paid or can still be paid. A new debit must appear in this list at once, whereas
	// EventLister.ListEvents may lag.
	ListDebits(ctx context.Context, since time.Time) ([]Trade, error)
}

// RefundLister is a Provider that can list the refunds of one payment.
type RefundLister interface {
	// ListRefunds returns the payment's refunds, also the pending ones, in the form of their webhooks.
	ListRefunds(ctx context.Context, trade Trade) ([]Notification, error)
}
