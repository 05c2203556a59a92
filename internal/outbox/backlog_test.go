package outbox_test

import (
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// outageSQL puts the events into the state that 85 minutes of 503 responses would leave.
const outageSQL = `UPDATE payments.outbox
   SET attempts = 10, last_result = 'HTTP 503', first_attempt_at = now() - interval '85 minutes',
       last_attempt_at = now() - interval '1 minute', due_at = now() + interval '59 minutes'`

// passSQL simulates that five minutes have passed, by moving the times of the undelivered events back.
var passSQL = "UPDATE payments.outbox SET " + pgtest.Backdate("5 minutes", "due_at", "last_attempt_at") + " WHERE delivered_at IS NULL"

// delaySQL adds the interval expression %s to each due_at. It calculates without a time zone, because Citus refuses
// timestamptz arithmetic on a column in an UPDATE.
const delaySQL = "UPDATE payments.outbox SET due_at = (due_at AT TIME ZONE 'UTC' + %s) AT TIME ZONE 'UTC'"

func (s *shops) count(sql string) (n int) {
	s.t.Helper()
	require.NoError(s.t, s.owner.QueryRow(s.t.Context(), sql).Scan(&n))
	return n
}

func TestOneSuccessDeliversThatMerchantsBacklog(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	s.exec(paySQL, "shop", "1001")
	s.exec(paySQL, "tea", "1001")
	s.exec(outageSQL)
	s.respond = func(outbox.Event) int { return http.StatusServiceUnavailable }
	s.exec(paySQL, "shop", "while down")
	require.Empty(t, s.deliver())
	require.Zero(t, s.count("SELECT count(early_retries) FROM payments.outbox"))

	s.exec("DELETE FROM payments.outbox WHERE order_id = 'while down'")
	s.respond = func(outbox.Event) int { return http.StatusOK }
	s.exec(paySQL, "shop", "1002")
	require.Equal(t, []string{"shared order_confirmation:1002", "shared order_confirmation:1001"}, s.deliver())
}

// An order's events must arrive in sequence, even if advance_backlog finds its newest event first. The backlog has
// three pages, and each order's newest event is on the first page.
func TestBacklogKeepsEachOrderInSequence(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	const orders = 400
	s.exec(`INSERT INTO payments.outbox (merchant, order_id, kind, occurrence, snapshot, created_at, due_at)
		SELECT 'tea', o::text, 'order_closed', n, '{}', now() + make_interval(secs => n), now()
		  FROM generate_series(1, $1::int) AS o, generate_series(1, 3) AS n`, orders)
	s.exec(outageSQL)
	s.exec(fmt.Sprintf(delaySQL, "-make_interval(mins => occurrence, secs => order_id::int / 100)"))
	var mu sync.Mutex
	last, overtaken := map[string]int64{}, 0
	s.respond = func(e outbox.Event) int {
		mu.Lock()
		defer mu.Unlock()
		if e.Sequence <= last[e.OrderID] {
			overtaken++
		}
		last[e.OrderID] = e.Sequence
		return http.StatusOK
	}
	s.exec(paySQL, "tea", "new")
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() { s.sender.Run(t.Context()) })
	require.Eventually(t, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.accepted) > 3*orders
	}, 2*time.Minute, 10*time.Millisecond)
	mu.Lock()
	defer mu.Unlock()
	require.Zero(t, overtaken)
}

// The backlog is processed in pages, with due_at as the cursor. Events that were claimed together have the same due_at,
// so the cursor cannot point between them. A page must therefore include all of them, even if it then exceeds its
// limit.
func TestBacklogIsAdvancedByPages(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	for n := range 10 {
		s.exec(paySQL, "shop", fmt.Sprint(n))
	}
	s.exec(outageSQL)
	s.exec(fmt.Sprintf(delaySQL, "make_interval(secs => order_id::int / 2)"))
	s.exec("UPDATE payments.outbox SET last_result = NULL, last_attempt_at = now() + interval '1 minute' WHERE order_id = '9'") // in flight
	var pages []int
	for after := (*time.Time)(nil); after != nil || pages == nil; {
		var page struct {
			Advanced int
			Next     *time.Time
		}
		require.NoError(t, s.app.QueryRow(t.Context(), "SELECT payments.advance_backlog('shop', $1::timestamptz, 3)", after).Scan(&page))
		pages, after = append(pages, page.Advanced), page.Next
	}
	require.Equal(t, []int{4, 4, 1}, pages)
}

// For five hours, the endpoint keeps rejecting one event, while it accepts a new event every five minutes. A success
// can trigger an early retry of the rejected event, but the early retries must stop after the ninth. From then on, the
// event gets only its regular hourly retry.
func TestRejectedEventIsNotRetriedAtEverySuccess(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	s.exec(paySQL, "shop", "rejected")
	s.exec(outageSQL)
	var attempts atomic.Int64
	s.respond = func(e outbox.Event) int {
		if e.OrderID != "rejected" {
			return http.StatusOK
		}
		attempts.Add(1)
		return http.StatusBadRequest
	}
	for n := range 60 {
		if n == 36 {
			attempts.Store(0)
		}
		s.exec(paySQL, "shop", fmt.Sprint(n))
		s.sender.EndBacklogRest()
		require.Len(t, s.deliver(), 1)
		s.exec(passSQL)
	}
	require.Equal(t, 9, s.count("SELECT max(early_retries) FROM payments.outbox"))
	require.EqualValues(t, 2, attempts.Load(), "in the last two hours")
}
