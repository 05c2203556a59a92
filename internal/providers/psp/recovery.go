package psp

import (
	"context"
	"time"
)

// EventLister is a Provider that can list what happened on its account, for recovery after
// the database lost commits.
type EventLister interface {
	// ListEvents calls apply for each payment, refund and dispute since a time, oldest first,
	// in the form and under the Key of its webhook. It stops at the first error.
	ListEvents(ctx context.Context, since time.Time, apply func(Notification) error) error
}

// RefundLister is a Provider that can list the refunds of one payment.
type RefundLister interface {
	// ListRefunds returns the refunds that have ended, in the form of their webhooks.
	ListRefunds(ctx context.Context, trade Trade) ([]Notification, error)
}
