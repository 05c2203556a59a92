package psp

import (
	"context"
	"net/http"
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

type retryAfterKey struct{}

// WithRetryAfter has adapters' HTTP clients report the Retry-After of each response under the
// returned context. It is for calls that return an error and no Result.
func WithRetryAfter(ctx context.Context, report func(time.Duration)) context.Context {
	return context.WithValue(ctx, retryAfterKey{}, report)
}

func reportRetryAfter(ctx context.Context, response *http.Response) {
	if report, ok := ctx.Value(retryAfterKey{}).(func(time.Duration)); ok && response != nil {
		report(RetryAfter(response.Header))
	}
}
