package outbox_test

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/stretchr/testify/require"

	"github.com/payonce/payonce/internal/outbox"
	"github.com/payonce/payonce/internal/testkit/pgtest"
)

// told is the body of a case's webhook, as the merchant's program decodes it.
type told struct {
	ID      string `json:"id"`
	Kind    string `json:"kind"`
	OrderID string `json:"order_id"`
	Payload struct {
		Kind     string    `json:"kind"`
		Currency string    `json:"currency"`
		Due      time.Time `json:"due"`
		Detail   struct {
			Amount json.Number `json:"amount"`
		} `json:"detail"`
		English struct {
			Happened string `json:"happened"`
			ToDo     string `json:"to_do"`
		} `json:"en"`
		Chinese struct {
			ToDo string `json:"to_do"`
		} `json:"zh"`
	} `json:"payload"`
}

// Opening the same case twice causes one webhook, and a case about an unknown order causes one too. A receiver that
// rejects case_opened events still gets the other kinds. If the webhook is delivered after the case was resolved, it
// says that nothing has to be done.
func TestCasesAreDelivered(t *testing.T) {
	t.Parallel()
	db := pgtest.New(t)
	owner := db.Conn(t)
	open := func(kind, orderID, event, detail string) {
		_, err := owner.Exec(t.Context(), "SELECT payments.open_case(CASE $1 WHEN 'dispute' THEN 'shop' ELSE '' END, $1, $2, NULL, $3, $4)", kind, orderID, event, detail)
		require.NoError(t, err)
	}
	write(t, owner, "order-1")
	for range 2 {
		open("dispute", "order-1", "dp_1", `{"provider":"stripe","amount":9007199254740993,"respond_by":"2031-02-03T04:05:00+00:00"}`)
		open("unknown_order", "of another shop", "t1", `{"provider":"alipay","amount":500,"currency":"CNY","trade_no":"t1"}`)
	}

	var mu sync.Mutex
	released, got := true, map[string]told{}
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		defer mu.Unlock()
		var message told
		body, err := io.ReadAll(r.Body)
		if err != nil || !signed(r.Header, body) || json.Unmarshal(body, &message) != nil ||
			message.ID != r.Header.Get("Idempotency-Key") || released && message.Kind != "order_confirmation" {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		got[message.OrderID+" "+message.Kind] = message
	}))
	t.Cleanup(receiver.Close)
	pool, err := pgxpool.New(t.Context(), db.AppURL)
	require.NoError(t, err)
	t.Cleanup(pool.Close)
	count := func(what string) (n int) {
		require.NoError(t, owner.QueryRow(t.Context(), "SELECT count(*) FILTER (WHERE "+what+") FROM payments.outbox").Scan(&n))
		return n
	}

	ctx, cancel := context.WithCancel(t.Context())
	var delivering sync.WaitGroup
	delivering.Go(func() {
		outbox.NewSender(pool, outbox.Endpoints{"": to(t, receiver.URL, oldSecret+" "+newSecret)}, nil, slog.New(slog.DiscardHandler)).Run(ctx)
	})
	defer delivering.Wait()
	defer cancel()
	require.Eventually(t, func() bool { return count("delivered_at IS NOT NULL") == 1 && count("attempts >= 1") == 3 },
		time.Minute, 5*time.Millisecond)

	var caseID int64
	require.NoError(t, owner.QueryRow(t.Context(), "SELECT case_id FROM payments.cases WHERE kind = 'unknown_order'").Scan(&caseID))
	_, err = owner.Exec(t.Context(), `SELECT payments.operator_resolve_case($1, 'ann', 'another shop''s')`, caseID)
	require.NoError(t, err)
	// Wait for the deliveries that are in flight. They began before the case was resolved, so they carry the old
	// advice.
	require.Eventually(t, func() bool { return count("last_result IS NULL") == 0 }, time.Minute, 5*time.Millisecond)
	mu.Lock()
	released = false
	mu.Unlock()
	_, err = owner.Exec(t.Context(), "UPDATE payments.outbox SET due_at = now()")
	require.NoError(t, err)
	require.Eventually(t, func() bool { return count("delivered_at IS NOT NULL") == 3 }, time.Minute, 5*time.Millisecond)

	mu.Lock()
	defer mu.Unlock()
	require.Len(t, got, 3)
	dispute, unknown := got["order-1 case_opened"], got["of another shop case_opened"]
	require.Regexp(t, "^case_opened:dispute:[0-9a-f]{32}$", dispute.ID)
	require.Equal(t, time.Date(2031, 2, 3, 4, 5, 0, 0, time.UTC), dispute.Payload.Due.UTC())
	require.Equal(t, json.Number("9007199254740993"), dispute.Payload.Detail.Amount)
	require.Equal(t, "CNY", dispute.Payload.Currency, "the order's")
	require.Contains(t, dispute.Payload.English.ToDo, "Stripe's dashboard by 3 February 2031")
	require.Contains(t, dispute.Payload.Chinese.ToDo, "2031年2月3日")
	require.Contains(t, unknown.Payload.English.Happened, "of another shop")
	require.Equal(t, "Nothing. This case is closed already.", unknown.Payload.English.ToDo)
}
