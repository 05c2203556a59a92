package chaos

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/payonce/payonce/internal/testkit/testenv"
)

const (
	// settleWithin is above what a key takes that the last dead holder left: its
	// lease, and the inquiries after it.
	settleWithin = 5 * lease
	// askers bounds the requests of askAgain at a time.
	askers = 16
)

// makeDueSQL spares the run the reconciler's and the outbox's growing waits. It
// leaves alone what a holder is at work on.
var makeDueSQL = []string{
	testenv.UpdateUnlockedSQL("payments.movements", "due_at = now()", "due_at > now() AND status <> 'processing'"),
	testenv.UpdateUnlockedSQL("payments.movements", "updated_at = updated_at - interval '1 minute'", `kind = 'refund' AND status IN ('pending', 'succeeded')
	    AND (merchant, of_id) IN (SELECT merchant, of_id FROM payments.movements WHERE status = 'pending' AND request_state = 'unsent')`),
	testenv.UpdateUnlockedSQL("payments.orders", "reserved_until = now(), due_at = now()", "due_at = reserved_until"),
	testenv.UpdateUnlockedSQL("payments.outbox", "due_at = now()", "due_at > now() AND delivered_at IS NULL AND withdrawn_at IS NULL"),
}

// endWindowsSQL ends an in-flight window after 20 seconds instead of up to a day. That is
// still several times the longest delay of a provider in a run.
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

// shortenWindows runs until ctx ends. It ignores errors, since the database is often down.
func (w *world) shortenWindows(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(2 * time.Second):
		}
		w.database.mu.Lock()
		url := w.database.ownerURL()
		w.database.mu.Unlock()
		if conn, err := pgx.Connect(ctx, url); err == nil {
			_, _ = conn.Exec(ctx, "SET synchronous_commit = off; "+endWindowsSQL)
			_ = conn.Close(ctx)
		}
	}
}

// openSQL counts what has no end yet. A provisional recovery window is still to be dismissed or announced.
const openSQL = `SELECT (SELECT count(*) FROM payments.movements WHERE kind = 'charge' AND due_at IS NOT NULL)
       + (SELECT count(*) FROM payments.orders WHERE due_at = reserved_until),
       (SELECT count(*) FROM payments.movements WHERE kind = 'refund' AND due_at IS NOT NULL),
       (SELECT count(*) FROM payments.outbox WHERE delivered_at IS NULL AND withdrawn_at IS NULL),
       (SELECT count(*) FROM guard.idempotency_keys WHERE completed_at IS NULL),
       (SELECT count(*) FROM payments.recoveries WHERE ended_at IS NULL AND awaited IS NOT NULL)`

// unended is what openSQL counts.
type unended struct{ charges, refunds, mails, keys, windows int }

func (u *unended) read(ctx context.Context, conn *pgx.Conn) error {
	return conn.QueryRow(ctx, openSQL).Scan(&u.charges, &u.refunds, &u.mails, &u.keys, &u.windows)
}

func (w *world) unended(ctx context.Context) (u unended, err error) {
	err = w.database.owner(ctx, func(conn *pgx.Conn) error { return u.read(ctx, conn) })
	if err != nil {
		return u, fmt.Errorf("count what has no end: %w", err)
	}
	return u, nil
}

// settle waits until the servers have ended everything by themselves, or the
// time in which they have to is over.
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
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(500 * time.Millisecond):
		}
		left, err := w.unended(ctx)
		if err != nil {
			return err
		}
		if left == (unended{}) || time.Since(began) > settleWithin {
			w.say("without an end after %.1f s: %d charges, %d refunds, %d mails, %d keys, %d provisional windows",
				time.Since(began).Seconds(), left.charges, left.refunds, left.mails, left.keys, left.windows)
			return nil
		}
	}
}

// askAgain repeats every request that was ever made until it has an end, as a
// client who was left without one may.
func (w *world) askAgain(ctx context.Context) {
	waiting := make(chan *testenv.Story)
	var running sync.WaitGroup
	for range askers {
		running.Go(func() {
			for s := range waiting {
				s.Until(ctx, requestTimeout, finishWithin)
			}
		})
	}
	for _, s := range w.stories {
		waiting <- s
	}
	close(waiting)
	running.Wait()
}
