package outbox_test

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// shops is a test fixture with a database and a Sender. It is also the Sender's HTTP transport, and so plays the
// endpoints of all merchants.
type shops struct {
	t          *testing.T
	db         *pgtest.DB
	owner, app *pgxpool.Pool
	sender     *outbox.Sender
	respond    func(outbox.Event) int

	mu       sync.Mutex
	accepted []string
}

func newShops(t *testing.T) *shops {
	t.Helper()
	db := pgtest.New(t)
	app, err := pgxpool.New(t.Context(), db.AppURL)
	require.NoError(t, err)
	t.Cleanup(app.Close)
	s := &shops{t: t, db: db, owner: db.Pool(t), app: app, respond: func(outbox.Event) int { return http.StatusOK }}
	s.sender = outbox.NewSender(app, outbox.Endpoints{
		"": to(t, "http://shared.test", newSecret), "tea": to(t, "http://tea.test", newSecret), "polls": {},
	}, s, slog.New(slog.DiscardHandler))
	return s
}

func (s *shops) RoundTrip(r *http.Request) (*http.Response, error) {
	var event outbox.Event
	if err := json.NewDecoder(r.Body).Decode(&event); err != nil {
		return nil, err
	}
	status := s.respond(event)
	s.mu.Lock()
	defer s.mu.Unlock()
	if status == http.StatusOK {
		s.accepted = append(s.accepted, strings.TrimSuffix(r.URL.Host, ".test")+" "+event.ID)
	}
	return &http.Response{StatusCode: status, Body: http.NoBody}, nil
}

func (s *shops) exec(sql string, args ...any) {
	s.t.Helper()
	_, err := s.owner.Exec(s.t.Context(), sql, args...)
	require.NoError(s.t, err)
}

// paySQL stores a paid order $2 of merchant $1, and its event. Every merchant except "shop" counts as listed in the
// merchants file.
const paySQL = `
WITH o AS (
    INSERT INTO payments.orders (merchant, order_id, listed, amount, currency, status, paid_charge_id, metadata, created_at, updated_at)
    VALUES ($1, $2, $1 <> 'shop', 1000, 'CNY', 'paid', 'ch_1', '{"cart": "7"}', now(), now()) RETURNING *
) SELECT payments.emit_event(o.merchant, o.order_id, 'order_confirmation') FROM o`

// addMovement stores a failed refund or a won dispute of order 1001.
func (s *shops) addMovement(kind, id, retryOf string, attempt int) {
	s.t.Helper()
	s.exec(`INSERT INTO payments.movements (merchant, order_id, kind, movement_id, retry_of, attempt, of_id, idempotency_key, fence, provider,
		    amount, currency, status, failure_kind, failure_code, created_at, updated_at)
		VALUES ('shop', '1001', $1, $2, nullif($3, ''), $4, 'ch_1', '', 0, 'alipay', 300, 'CNY', 'failed', 'refused', 'LOW_BALANCE', now(), now())`,
		kind, id, retryOf, attempt)
}

func (s *shops) emit(kind, reference string) {
	s.t.Helper()
	s.exec("SELECT payments.emit_event('shop', '1001', $1, $2)", kind, reference)
}

// deliver sends all due events, and returns those that the endpoints accepted.
func (s *shops) deliver() []string {
	s.t.Helper()
	s.accepted = nil
	require.NoError(s.t, s.sender.DeliverDue(s.t.Context()))
	return s.accepted
}

func (s *shops) read(cursor string) outbox.Page {
	s.t.Helper()
	page, err := outbox.ReadFeed(s.t.Context(), s.app, "shop", cursor, 100)
	require.NoError(s.t, err)
	return page
}

func orderIDs(page outbox.Page) (ids []string) {
	for _, event := range page.Events {
		ids = append(ids, event.OrderID)
	}
	return ids
}

func TestEventsReachOnlyTheirMerchant(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	for _, merchant := range []string{"shop", "tea", "polls", "removed-from-the-file"} {
		s.exec(paySQL, merchant, "1001")
	}
	require.Equal(t, []string{"shared order_confirmation:1001", "tea order_confirmation:tea/1001"}, s.deliver())
	page := s.read("")
	require.Len(t, page.Events, 1)
	for _, cursor := range []string{page.Next, "x", "_", "-1_0"} {
		_, err := outbox.ReadFeed(t.Context(), s.app, "tea", cursor, 10)
		require.ErrorIs(t, err, outbox.ErrCursor, cursor)
	}
}

func TestSupersededEventIsWithdrawnButListedUnchanged(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	s.exec(paySQL, "shop", "1001")
	s.addMovement("refund", "R1", "", 1)
	s.emit("refund_failed", "R1")
	s.addMovement("refund", "internal", "R1", 2)
	s.exec("UPDATE payments.movements SET failure_code = NULL; UPDATE payments.orders SET status = 'partially_refunded', refunded = 300")
	s.emit("refund_notice", "internal")
	require.Equal(t, []string{"shared order_confirmation:1001", "shared refund_notice:R1#2"}, s.deliver())

	events := s.read("").Events
	require.Len(t, events, 3)
	failed, notice := events[1], events[2]
	require.JSONEq(t, `{"order_id":"1001","refund_id":"R1","amount":300,"currency":"CNY","failure_code":"LOW_BALANCE"}`, string(failed.Payload))
	require.Equal(t, []string{"paid", "partially_refunded", "R1"}, []string{failed.OrderStatus, notice.OrderStatus, notice.Reference})
	require.Equal(t, map[string]string{"cart": "7"}, notice.Metadata)
	require.NotZero(t, failed.WithdrawnAt)
	require.Less(t, failed.Sequence, notice.Sequence)
	require.ErrorIs(t, outbox.Resend(t.Context(), s.owner, outbox.Filter{OrderID: "1001"}, failed.ID, "ann"), outbox.ErrWithdrawn)
}

func TestFailingEventHoldsBackItsOrderForAMinute(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	s.exec(paySQL, "shop", "1001")
	s.addMovement("dispute", "dp", "", 1)
	for _, kind := range []string{"dispute_opened", "dispute_lost", "dispute_lost", "dispute_won", "dispute_lost"} {
		s.emit(kind, "dp")
	}
	s.exec(paySQL, "shop", "1002")
	failing := "order_confirmation:1001"
	s.respond = func(e outbox.Event) int {
		if e.ID == failing {
			return http.StatusServiceUnavailable
		}
		return http.StatusOK
	}
	require.Equal(t, []string{"shared order_confirmation:1002"}, s.deliver())
	s.exec("UPDATE payments.outbox SET first_attempt_at = (first_attempt_at AT TIME ZONE 'UTC' - interval '1 minute') AT TIME ZONE 'UTC'")
	require.Equal(t, []string{"shared dispute_opened:dp", "shared dispute_lost:dp", "shared dispute_won:dp", "shared dispute_lost:dp#1-2"}, s.deliver())

	waiting, err := outbox.List(t.Context(), s.owner, outbox.Filter{}, 10)
	require.NoError(t, err)
	require.Len(t, waiting, 1)
	require.Equal(t, "HTTP 503", waiting[0].LastResult)
	failing = ""
	for range 2 { // a delivered event can be resent too
		require.NoError(t, outbox.Resend(t.Context(), s.owner, outbox.Filter{OrderID: "1001"}, waiting[0].ID, "ann"))
		require.Equal(t, []string{"shared order_confirmation:1001"}, s.deliver())
	}
}

// The endpoint hangs on the events of 25 orders, which is more than the sender's initial number of workers. The events
// of other orders must still arrive.
func TestHangingEndpointDelaysNoOtherOrder(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	for n := range 25 {
		s.exec(paySQL, "tea", fmt.Sprint("hangs-", n))
	}
	s.exec(paySQL, "tea", "1001")
	s.exec(paySQL, "shop", "1001")
	ctx, cancel := context.WithCancel(t.Context())
	s.respond = func(e outbox.Event) int {
		if e.OrderID != "1001" {
			<-ctx.Done()
		}
		return http.StatusOK
	}
	var running sync.WaitGroup
	running.Go(func() { s.sender.Run(ctx) })
	defer running.Wait()
	defer cancel()
	require.Eventually(t, func() bool {
		s.mu.Lock()
		defer s.mu.Unlock()
		return len(s.accepted) >= 2
	}, time.Minute, 10*time.Millisecond)
}

func TestFeedKeepsAnEventThatCommitsLate(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	late, err := s.db.Conn(t).Begin(t.Context())
	require.NoError(t, err)
	_, err = late.Exec(t.Context(), paySQL, "shop", "late")
	require.NoError(t, err)
	s.exec(paySQL, "shop", "early")
	page := s.read("")
	require.Equal(t, []string{"early"}, orderIDs(page))
	require.NoError(t, late.Commit(t.Context()))
	page = s.read(page.Next)
	require.Equal(t, []string{"late"}, orderIDs(page))
	require.Equal(t, outbox.Page{Events: []outbox.Event{}, Next: page.Next}, s.read(page.Next))
}

func TestCursorFromBeforeARestoreSkipsNothing(t *testing.T) {
	t.Parallel()
	s := newShops(t)
	s.exec(paySQL, "shop", "kept")
	s.read("")
	s.exec("CREATE TABLE public.backup AS TABLE payments.outbox")
	// Feed positions are timestamps. Move them an hour ahead, as if the database's clock was fast before the restore.
	// The cursor before.Next is then greater than any position that is assigned after the restore.
	s.exec("UPDATE payments.outbox SET feed_position = feed_position + 3600e6")
	s.exec(paySQL, "shop", "lost")
	before := s.read("")
	s.exec("DELETE FROM payments.outbox; INSERT INTO payments.outbox TABLE public.backup")
	s.exec(paySQL, "shop", "new")
	s.exec("SELECT payments.emit_event('shop', 'lost', 'order_confirmation')")
	s.read("") // another reader assigns their feed positions first
	after := s.read(before.Next)
	require.Equal(t, []string{"kept", "new", "lost"}, orderIDs(after))
	require.Equal(t, before.Events[1].ID, after.Events[2].ID)
	require.Greater(t, after.Events[2].Sequence, before.Events[1].Sequence)
	assert.Empty(t, s.read(after.Next).Events)
}
