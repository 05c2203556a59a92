package chaos

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/rig/apiclient"
	"github.com/payonce/payonce/internal/testkit/ledger"
	"github.com/payonce/payonce/internal/testkit/testenv"
)

const (
	// settleWithin is the time allowed for all work to finish. It covers the lease of a key that a dead server held,
	// and the status queries after that.
	settleWithin = 5 * lease
	// askers is the number of concurrent requests in askAgain.
	askers = 16
)

// makeDueSQL makes all pending work due now, so that the run need not wait for the backoff of the reconciler and the
// outbox. It skips rows that a server is working on.
var makeDueSQL = []string{
	testenv.UpdateUnlockedSQL("payments.movements", "due_at = now()", "due_at > now() AND status <> 'processing'"),
	testenv.UpdateUnlockedSQL("payments.movements", "updated_at = updated_at - interval '1 minute'", `kind = 'refund' AND status IN ('pending', 'succeeded')
	    AND (merchant, of_id) IN (SELECT merchant, of_id FROM payments.movements WHERE status = 'pending' AND request_state = 'unsent')`),
	testenv.UpdateUnlockedSQL("payments.orders", "reserved_until = now(), due_at = now()", "due_at = reserved_until"),
	testenv.UpdateUnlockedSQL("payments.outbox", "due_at = now()", "due_at > now() AND delivered_at IS NULL AND withdrawn_at IS NULL"),
}

// endWindowsSQL ends an attempt's in-flight window early. If the attempt is still in doubt 20 seconds after it was
// sent, its send time moves back by 25 hours, because a window can last a day. This is safe because no injected
// provider delay comes close to 20 seconds.
var endWindowsSQL = testenv.UpdateUnlockedSQL("payments.movements", "sent_at = sent_at - interval '25 hours'",
	"status = 'in_doubt' AND sent_at BETWEEN now() - interval '1 hour' AND now() - interval '20 seconds'")

func (w *world) shortenLostRefundWait(ctx context.Context) error {
	return w.database.owner(ctx, func(conn *pgx.Conn) error {
		if _, err := conn.Exec(ctx, testenv.ShortenLostRefundWaitSQL); err != nil {
			return fmt.Errorf("shorten the wait for lost refunds: %w", err)
		}
		return nil
	})
}

// shortenWindows runs endWindowsSQL repeatedly until ctx ends. It ignores errors, since the database is often down.
func (w *world) shortenWindows(ctx context.Context) {
	for apiclient.Sleep(ctx, 2*time.Second) {
		w.database.mu.Lock()
		url := w.database.ownerURL()
		w.database.mu.Unlock()
		if conn, err := pgx.Connect(ctx, url); err == nil {
			_, _ = conn.Exec(ctx, "SET synchronous_commit = local; "+endWindowsSQL)
			_ = conn.Close(ctx)
		}
	}
}

// settle waits until the servers have finished all pending work by themselves, for at most settleWithin.
func (w *world) settle(ctx context.Context) error {
	for _, server := range w.Servers {
		server.Continue()
		if err := server.Start(ctx); err != nil {
			return err
		}
	}
	for began := time.Now(); ; {
		err := w.database.owner(ctx, func(conn *pgx.Conn) error {
			for _, sql := range makeDueSQL {
				if _, err := conn.Exec(ctx, sql); err != nil {
					return fmt.Errorf("make due what is open: %w", err)
				}
			}
			return nil
		})
		if err != nil {
			return err
		}
		if !apiclient.Sleep(ctx, 500*time.Millisecond) {
			return ctx.Err()
		}
		var left ledger.Unfinished
		if err := w.database.owner(ctx, func(conn *pgx.Conn) error { return left.Read(ctx, conn) }); err != nil {
			return fmt.Errorf("count the unfinished work: %w", err)
		}
		if left == (ledger.Unfinished{}) || time.Since(began) > settleWithin {
			w.say("unfinished after %.1f s: %+v", time.Since(began).Seconds(), left)
			return nil
		}
	}
}

// askAgain resends every request that had an idempotency key, until it gets a final response. A client that missed its
// response might do the same.
func (w *world) askAgain(ctx context.Context) {
	waiting := make(chan *apiclient.Call)
	var running sync.WaitGroup
	for range askers {
		running.Go(func() {
			for s := range waiting {
				// A refund that was in doubt cannot be queued, so at WeChat Pay it waits a minute after another.
				s.SendUntilFinal(ctx, requestTimeout, finishWithin+time.Minute)
			}
		})
	}
	for _, s := range w.listKeyedCalls() {
		waiting <- s
	}
	close(waiting)
	running.Wait()
}
