package guard

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"time"

	"github.com/payonce/payonce/clients/go/internal/testmode"
)

// Purge deletes the expired keys in short transactions, and returns their number. Several processes may run it at once.
// It also logs a warning if keys with a note are overdue for reconciling.
func (g *Guard) Purge(ctx context.Context) (deleted int, err error) {
	// Each batch resumes where the last one ended. While a snapshot is open, deleted keys stay in the index.
	from, resumes := "-infinity", true
	for !testmode.IsStandingIn() {
		var count int
		var last string
		batch := statement{text: g.statements["purge_batch"], args: []any{from}, into: []any{&count, &last}}
		if !resumes {
			batch = statement{text: g.statements["purge"], into: []any{&count}}
		}
		if _, err = g.call(ctx, time.Minute, batch); resumes && hasState(err, insufficientPrivilege) {
			resumes = false // The role may have been granted only purge_expired.
			continue
		}
		if from = cmp.Or(last, from); err != nil {
			return deleted, fmt.Errorf("purge expired keys: %w", err)
		}
		if deleted == 0 { // After the last batch, this check could read all the deleted keys again.
			g.logOverdue(ctx)
		}
		if deleted += count; count == 0 {
			break
		}
	}
	return deleted, nil
}

func (g *Guard) logOverdue(ctx context.Context) {
	var warning string
	_, err := g.call(ctx, time.Minute, statement{text: g.statements["overdue"], into: []any{&warning}})
	if err != nil && ctx.Err() == nil {
		slog.WarnContext(ctx, "payonce: "+contract.Messages["overdue_unknown"], "error", err)
	} else if warning != "" {
		slog.WarnContext(ctx, "payonce: "+warning)
	}
}

// PurgeEvery calls Purge now and after each interval, until ctx ends. It logs any error. Run it in a goroutine.
// It panics unless the interval is positive.
func (g *Guard) PurgeEvery(ctx context.Context, interval time.Duration) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for ctx.Err() == nil {
		if _, err := g.Purge(ctx); err != nil && ctx.Err() == nil {
			slog.ErrorContext(ctx, "payonce: the purge failed", "error", err)
		}
		select {
		case <-ctx.Done():
		case <-ticker.C:
		}
	}
}
