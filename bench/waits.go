package main

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/payonce/payonce/bench/internal/report"
)

// waits measures waits that may not have ended when the measurement does.
type waits struct {
	mu     sync.Mutex
	open   map[*time.Time]bool
	ended  []time.Duration
	latest time.Time
}

// begin adds a wait, which may begin in the future, and returns the function that ends it.
func (w *waits) begin(at time.Time) func() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.open == nil {
		w.open = map[*time.Time]bool{}
	}
	if w.open[&at] = true; at.After(w.latest) {
		w.latest = at
	}
	return sync.OnceFunc(func() {
		w.mu.Lock()
		defer w.mu.Unlock()
		delete(w.open, &at)
		w.ended = append(w.ended, max(time.Since(at), 0))
	})
}

// await returns when every wait has ended, or when the last one has lasted for the given time.
func (w *waits) await(ctx context.Context, patience time.Duration) {
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		w.mu.Lock()
		isOver := len(w.open) == 0 || time.Since(w.latest) > patience
		w.mu.Unlock()
		if isOver {
			return
		}
	}
}

// listFigures counts an open wait with its length so far. A percentile is therefore a lower bound if any is open.
func (w *waits) listFigures(name string) []report.Figure {
	w.mu.Lock()
	defer w.mu.Unlock()
	all := slices.Clone(w.ended)
	for began := range w.open {
		all = append(all, time.Since(*began))
	}
	if len(all) == 0 {
		return nil
	}
	slices.Sort(all)
	return []report.Figure{
		{Name: name + ", p50", Value: all[len(all)/2].Seconds(), Unit: "s"},
		{Name: name + ", p99", Value: all[len(all)*99/100].Seconds(), Unit: "s"},
		{Name: name + ", not reached", Value: 100 * float64(len(w.open)) / float64(len(all)), Unit: "%"},
	}
}
