// Package housekeeping runs two periodic jobs that move no money: updating the console's figures, and erasing the
// personal data of old orders.
package housekeeping

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/payonce/payonce/internal/database/postgres"
)

const (
	summarizeEvery = 10 * time.Second
	eraseEvery     = time.Minute
	// batchTimeout is the timeout of one batch. Each batch is a separate transaction.
	batchTimeout = 30 * time.Second
	// Once a job has no work left, it pauses for restFactor times as long as its last batch took, up to maxRest. Under
	// heavy load the console's figures are therefore updated less often, which leaves more of the database's time for
	// payments.
	restFactor = 20
	maxRest    = 5 * time.Minute
)

// Run keeps the console's figures and search index up to date until ctx ends. Unless eraseAfter is zero, it also
// erases the personal data of orders older than that. Any number of servers may run it. The pool needs only the rights
// of payonce_app.
func Run(ctx context.Context, pool *pgxpool.Pool, eraseAfter time.Duration, log *slog.Logger) {
	var running sync.WaitGroup
	defer running.Wait()
	if eraseAfter > 0 {
		running.Go(func() {
			repeatBatches(ctx, eraseEvery, log, "could not erase old orders, will retry", func(ctx context.Context, _ time.Duration) (more bool, err error) {
				err = pool.QueryRow(ctx, `SELECT payments.erase_old_orders(p_age => $1::interval)`, eraseAfter).Scan(&more)
				return more, err
			})
		})
	}
	repeatBatches(ctx, summarizeEvery, log, "could not update the console's figures, will retry", func(ctx context.Context, rest time.Duration) (more bool, err error) {
		// The call does nothing if another server has just updated the figures, so more servers do not mean more work.
		err = pool.QueryRow(ctx, `SELECT payments.update_summaries(p_unless_within => $1::interval)`, rest/2).Scan(&more)
		return more, err
	})
}

// repeatBatches calls batch until ctx ends, passing it the length of the latest pause. While there is a backlog, it
// spends half of the time working and half pausing.
func repeatBatches(
	ctx context.Context, every time.Duration, log *slog.Logger, failure string, batch func(context.Context, time.Duration) (bool, error),
) {
	for rest := every; ; {
		began := time.Now()
		more, err := batch(postgres.WithCallTimeout(ctx, batchTimeout), rest)
		wait := time.Since(began)
		switch {
		case err != nil && ctx.Err() == nil:
			log.WarnContext(ctx, failure, "error", err)
			wait = max(every, wait)
		case !more:
			rest = min(max(every, restFactor*wait), maxRest)
			wait = rest
		}
		select {
		case <-ctx.Done():
			return
		case <-time.After(wait):
		}
	}
}
