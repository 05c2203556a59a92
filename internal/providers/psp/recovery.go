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
	// in the form and under the Key of its webhook. It stops at the first error. Its calls go
	// through RetryListCall or ReadListEntry.
	ListEvents(ctx context.Context, since time.Time, apply func(Notification) error) error
}

// RefundLister is a Provider that can list the refunds of one payment.
type RefundLister interface {
	// ListRefunds returns the payment's refunds, also the pending ones, in the form of their webhooks.
	ListRefunds(ctx context.Context, trade Trade) ([]Notification, error)
}

// ListProgress lets ListEvents retry single calls, and spares a later call of ListEvents the entries that an
// earlier one has read. Without one in its context, ListEvents tries each call once. It serves one call at a time.
type ListProgress struct {
	// Retries is how often a failed call is repeated before ListEvents gives up.
	Retries int
	// IsRecorded reports whether the payment with this merchant reference is stored already.
	IsRecorded func(ctx context.Context, number string) bool

	retryAfter time.Duration
	entries    map[string]Notification
}

const (
	firstListPause = 100 * time.Millisecond
	// maxListPause is the longest Retry-After that ListEvents waits for. A longer one is left to its caller.
	maxListPause = 10 * time.Second
)

type listProgressKey struct{}

// Attach returns the context for a call of ListEvents.
func (p *ListProgress) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, listProgressKey{}, p)
}

// RetryAfter is the pause that the provider's latest response asked for.
func (p *ListProgress) RetryAfter() time.Duration { return p.retryAfter }

func progressOf(ctx context.Context) *ListProgress {
	progress, _ := ctx.Value(listProgressKey{}).(*ListProgress)
	return progress
}

// RetryListCall makes one call of a list, and repeats it with backoff as the context's ListProgress allows.
func RetryListCall(ctx context.Context, call func() error) error {
	progress, err := progressOf(ctx), call()
	for n := 0; err != nil && progress != nil && n < progress.Retries && progress.retryAfter <= maxListPause; n++ {
		select {
		case <-ctx.Done():
			return err
		case <-time.After(max(firstListPause<<n, progress.retryAfter)):
			err = call()
		}
	}
	return err
}

// ReadListEntry is RetryListCall for the look-ups of one entry, whose result is kept under key. An entry
// without an event is read again, because a provider may not have known it yet.
func ReadListEntry(ctx context.Context, key string, read func() (Notification, error)) (n Notification, err error) {
	progress := progressOf(ctx)
	if progress == nil {
		return read()
	}
	if n, known := progress.entries[key]; known {
		return n, nil
	}
	err = RetryListCall(ctx, func() (err error) {
		n, err = read()
		return err
	})
	if err == nil && n.Event != EventOther {
		if progress.entries == nil {
			progress.entries = map[string]Notification{}
		}
		progress.entries[key] = n
	}
	return n, err
}

// IsRecorded reports whether the reader of a list has this payment already. Outside a list it is false.
func IsRecorded(ctx context.Context, number string) bool {
	progress := progressOf(ctx)
	return progress != nil && progress.IsRecorded != nil && progress.IsRecorded(ctx, number)
}

func reportRetryAfter(ctx context.Context, response *http.Response) {
	if progress := progressOf(ctx); progress != nil {
		progress.retryAfter = RetryAfter(response.Header)
	}
}
