package psp

import (
	"cmp"
	"context"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/payonce/payonce/internal/clock"
)

// ListProgress lets ListEvents retry individual provider calls and run several at once. It also caches the event that
// ListEvents found for each list entry, so that a later call of ListEvents need not look that entry up again.
// Concurrent calls of ListEvents must not share a ListProgress.
//
// If the context has no ListProgress, ListEvents makes one provider call at a time and does not retry.
type ListProgress struct {
	// Retries is how many times a failed call is repeated before ListEvents gives up.
	Retries int
	// Concurrency is how many entries are looked up at a time. Zero means one.
	Concurrency int
	// AwaitTurn waits for the account's rate limit, and returns false if ctx ends first.
	AwaitTurn func(ctx context.Context) bool
	// IsRecorded reports whether the payment with this merchant reference is stored already.
	IsRecorded func(ctx context.Context, number string) bool

	mu          sync.Mutex
	pausedUntil time.Time
	entries     map[string]Notification
}

const (
	firstListPause = 100 * time.Millisecond
	// maxListPause is the longest Retry-After that ListEvents waits for. The caller of ListEvents handles longer
	// pauses.
	maxListPause = 10 * time.Second
)

type listProgressKey struct{}

// Attach returns the context for a call of ListEvents.
func (p *ListProgress) Attach(ctx context.Context) context.Context {
	return context.WithValue(ctx, listProgressKey{}, p)
}

// RetryAfter is what remains of the longest pause that the provider has asked for.
func (p *ListProgress) RetryAfter() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return max(p.pausedUntil.Sub(clock.Now()), 0)
}

// progressOf returns the context's ListProgress, or an empty one if the context has none.
func progressOf(ctx context.Context) *ListProgress {
	if progress, ok := ctx.Value(listProgressKey{}).(*ListProgress); ok {
		return progress
	}
	return new(ListProgress)
}

// RetryListCall makes one provider call for ListEvents, and retries it with backoff as often as the context's
// ListProgress allows.
func RetryListCall(ctx context.Context, call func() error) error {
	progress, err := progressOf(ctx), call()
	for n := 0; err != nil && n < progress.Retries && progress.RetryAfter() <= maxListPause; n++ {
		select {
		case <-ctx.Done():
			return err
		case <-time.After(max(firstListPause<<n, progress.RetryAfter())):
			err = call()
		}
	}
	return err
}

// ReadListEntry calls read to look up one list entry, and retries as RetryListCall does. It caches the result under
// key. A result of EventOther (nothing to apply) is not cached, because a later look-up may find an event that the
// provider does not show yet.
func ReadListEntry(ctx context.Context, key string, read func() (Notification, error)) (n Notification, err error) {
	progress := progressOf(ctx)
	progress.mu.Lock()
	n, known := progress.entries[key]
	progress.mu.Unlock()
	if known {
		return n, nil
	}
	err = RetryListCall(ctx, func() (err error) {
		n, err = read()
		return err
	})
	if err == nil && n.Event != EventOther {
		progress.mu.Lock()
		defer progress.mu.Unlock()
		if progress.entries == nil {
			progress.entries = map[string]Notification{}
		}
		progress.entries[key] = n
	}
	return n, err
}

// LookUpEach calls lookUp for the entries of a list, as many at a time as the context's ListProgress allows, and
// returns the results in the list's order. After an error it starts no further call.
func LookUpEach[Entry, Found any](ctx context.Context, entries []Entry, lookUp func(Entry) (Found, error)) ([]Found, error) {
	var group errgroup.Group
	group.SetLimit(cmp.Or(progressOf(ctx).Concurrency, 1))
	var failed atomic.Bool
	found := make([]Found, len(entries))
	for i, entry := range entries {
		group.Go(func() (err error) {
			if failed.Load() {
				return nil
			}
			if found[i], err = lookUp(entry); err != nil {
				failed.Store(true)
			}
			return err
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return found, nil
}

// AwaitListTurn waits until the account's rate limit allows another look-up. It is for adapters that have no rate
// limiter of their own. It returns false if ctx ends first.
func AwaitListTurn(ctx context.Context) bool {
	progress := progressOf(ctx)
	return progress.AwaitTurn == nil || progress.AwaitTurn(ctx)
}

// IsRecorded reports whether the caller of ListEvents has already stored this payment. It is false if the context has
// no ListProgress.
func IsRecorded(ctx context.Context, number string) bool {
	progress := progressOf(ctx)
	return progress.IsRecorded != nil && progress.IsRecorded(ctx, number)
}

func reportRetryAfter(ctx context.Context, response *http.Response) {
	pause := RetryAfter(response.Header)
	if pause == 0 {
		return
	}
	progress, until := progressOf(ctx), clock.Now().Add(pause)
	progress.mu.Lock()
	defer progress.mu.Unlock()
	if until.After(progress.pausedUntil) {
		progress.pausedUntil = until
	}
}
