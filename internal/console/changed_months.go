package console

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/payonce/payonce/internal/reconciliation"
)

// monthsPatience is how long the start page waits for a check of the signed-off months.
const monthsPatience = 2 * time.Second

// monthWatch checks in the background which signed-off months have changed, because that reads all their lines. Like a
// snapshot, a result is reused for longer if it took longer.
type monthWatch struct {
	mu sync.Mutex
	// latest may still be running. ended is the newest check that has ended.
	latest, ended *monthCheck
}

// monthCheck is one run of ListChangedMonths. Its fields are set when done is closed.
type monthCheck struct {
	done      chan struct{}
	changed   []reconciliation.ChangedMonth
	hasFailed bool
	staleAt   time.Time
}

// forget discards the results, because a form has changed the books.
func (w *monthWatch) forget() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.latest, w.ended = nil, nil
}

// startMonthCheck returns a check that is running or fresh.
func (c *Console) startMonthCheck(ctx context.Context) *monthCheck {
	w := &c.months
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.latest != nil && (w.latest.staleAt.IsZero() || time.Now().Before(w.latest.staleAt)) {
		return w.latest
	}
	check := &monthCheck{done: make(chan struct{})}
	w.latest = check
	go func() {
		defer close(check.done)
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), transferTimeout)
		defer cancel()
		started := time.Now()
		changed, err := (&reconciliation.Books{DB: c.Pool}).ListChangedMonths(ctx)
		w.mu.Lock()
		defer w.mu.Unlock()
		check.changed, check.hasFailed = changed, err != nil
		check.staleAt = time.Now().Add(max(freshFor, costFactor*time.Since(started)))
		if err != nil {
			c.Log.WarnContext(ctx, "could not check the signed-off months", "error", err)
		}
		if w.latest == check {
			w.ended = check
		}
	}()
	return check
}

// listChangedMonths returns the newest result for a merchant's own and the shared accounts, or for all. isKnown is
// false if there is no result yet, or the newest check has failed.
func (v *visit) listChangedMonths(merchant string) (changed []reconciliation.ChangedMonth, isKnown bool) {
	select {
	case <-v.startMonthCheck(v.r.Context()).done:
	case <-time.After(monthsPatience):
	}
	v.months.mu.Lock()
	defer v.months.mu.Unlock()
	if v.months.ended == nil || v.months.ended.hasFailed {
		return nil, false
	}
	return slices.DeleteFunc(slices.Clone(v.months.ended.changed), func(m reconciliation.ChangedMonth) bool {
		return merchant != "" && m.Account != "" && m.Account != merchant
	}), true
}
