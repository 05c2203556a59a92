package psp

import (
	"context"
	"time"
)

// DisputeReader is a Provider that can be asked about a dispute whose webhook may have been missed.
type DisputeReader interface {
	// QueryDispute returns the result of a payment's dispute in the form of its webhook, or EventOther if there is no
	// result yet. number is the payment's merchant reference.
	QueryDispute(ctx context.Context, number, disputeID string) (Notification, error)
}

// ReturnLister is a Provider that can also list the disputes and refunds whose webhooks payonce has missed.
type ReturnLister interface {
	// ListReturnEvents is like EventLister.ListEvents, but only for refunds, disputes, inquiries and fraud warnings.
	// An event that cannot be read does not keep the others from being applied, but it does cause an error.
	ListReturnEvents(ctx context.Context, since time.Time, apply func(Notification) error) error
}
